#!/usr/bin/env bats
# The real error is shown: by a failed command, in a slot's exit records, and by `brood logs`.

load ../lib/common
load ../lib/slots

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
	expect_in_log 'exit 1'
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
