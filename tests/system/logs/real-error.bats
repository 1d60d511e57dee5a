#!/usr/bin/env bats
# The real error is shown: by a failed command, in a slot's exit records, and by `brood logs`.

load ../../lib/common
load ../../lib/slots

FATAL='echo "Warning: old module" >&2; echo "FATAL no database"; exit 1'

# configure [KEY...]: one worker, which runs app.sh and is then ready
configure() {
	cat > "$T/main.sh" << 'END'
. ./app.sh
echo '"ready"' >&"$BROOD_CHANNEL_FD"
exec sleep 600
END
	write_conf << END
[app:web]
command = bash main.sh
directory = $T
workers = 1
ready = channel
$(printf '%s\n' "$@")
END
}

@test "a failed reload shows the error on standard output, which outlives restarts and an upgrade" {
	: > "$T/app.sh"
	configure
	start_master
	echo "$FATAL" > "$T/app.sh"
	run -1 ctl reload web
	[[ $output == *"| Warning: old module"*"standard output:"*"| FATAL no database"* ]]
	run -1 --separate-stderr ctl reload web --json
	[ "$(jq -r .error.last_output <<< "$output")" = "FATAL no database" ]
	: > "$T/app.sh"
	for _ in 1 2 3 4; do
		ctl restart web
	done
	ctl upgrade
	[ "$(ctl why web --json | jq -r .last_crash.last_output)" = "FATAL no database" ]
	run -0 ctl describe web --json
	[[ $output == *"old module"* && $output != *"no database"* ]]
}

@test "a failed first start and a failed release command show it too" {
	echo "$FATAL" > "$T/app.sh"
	for key in "" "release = sh app.sh"; do
		configure "$key"
		run -1 --separate-stderr brood start -c "$CONF" --json
		[ "$(jq -r .error.last_output <<< "$output")" = "FATAL no database" ]
	done
}

# Both print the text of the lines, without their labels.
logs() {
	ctl logs "$@" | sed 's/^[^|]*| //'
}

logs_on_terminal() {
	NO_COLOR=1 script -qec "brood -i $NAME logs $* 2> /dev/null" /dev/null < /dev/null |
		sed 's/^[^|]*| //; s/\r$//'
}

# printed SCRIPT: those lines of what the app printed
printed() {
	sed -n "$1" "$T/text"
}

finds_errors() {
	[ "$(logs --level error)" = "$(printed '1,5p; 7p; 9,11p')" ]
	run -0 --separate-stderr logs --grep cart -n 3
	[[ $output == "$(printed '3,4p; 10p')" && -z $stderr ]]
	run -0 --separate-stderr logs --grep cart -n 2
	[[ $output == "$(printed '4p; 10p')" && $stderr == *"older matches are not shown"* ]]
	[ "$(logs_on_terminal --grep cart)" = "$(printed '1,5p; 10,11p')" ]
	[ "$(logs_on_terminal --grep cart -n 2)" = "$(printed '4,5p; 10,11p')" ]
	[ "$(logs_on_terminal --grep cart --json | wc -l)" = 3 ]
}

@test "logs finds exceptions, in memory and in the file, and --grep adds their stacks on a terminal" {
	need script
	cat > "$T/text" << 'END'
Traceback (most recent call last):
  File "shop.py", line 3, in total
KeyError: 'cart'
TypeError: the cart is empty
    at total (shop.js:3:9)
GET / 200
Error: Cannot find module 'pg'
Require stack:
    at load (shop.js:1:1)
RangeError: the cart is full
    at add (shop.js:7:9)
END
	echo "cat text" > "$T/app.sh"
	configure "log = file:$T/web.log"
	start_master
	retry_until 20 grep -q "at add" "$T/web.log"
	finds_errors
	# Log enough to evict the errors from the master's memory.
	echo "seq -f %0100g 3000" > "$T/app.sh"
	ctl restart web
	retry_until 20 grep -q "03000$" "$T/web.log"
	finds_errors
}
