# brood logs: lines that the master has forgotten, and those of programs that have ended, come from files.

load ../lib/common

setup() {
	common_setup
	need jq
	export NO_COLOR=1
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

last_is() {
	[[ $(ctl logs -n 1 "$1") == *"$2" ]]
}

# The numbers at the ends of the lines.
numbers() {
	sed 's/.* //'
}

@test "logs goes back over full and compressed files, without a gap and without a double" {
	write_conf << END
[app:web]
command = sh -c 'seq 30000; echo ERROR no stock; exec sleep 1000'
workers = 1
ready = delay:10ms
log = file:$T/web.log
log_rotate = 100K
log_keep = 50
END
	start_master
	retry_until 20 last_is web 'no stock'
	# The writer may be behind the master.
	retry_until 20 grep -q 'no stock' "$T/web.log"
	diff <(ctl logs -n 20001 web.0 | numbers) <(seq 10001 30000; echo stock)
	diff <(ctl logs -n 100000 | numbers) <(seq 30000; echo stock)
	diff <(ctl logs --since 1h | numbers) <(seq 30000; echo stock)
	[ "$(ctl logs | wc -l)" = 100 ]
	run -0 ctl logs --level error
	[ "$output" = "web.0 | ERROR no stock" ]
	run -0 ctl logs --grep '^12{3}$' web
	[ "$output" = "web.0 | 1222" ]
	run -0 timeout 60 brood -i "$NAME" logs -f --until 2001-01-01
	[ -z "$output" ]
	run -0 ctl logs --json -n 1 --grep '^1$'
	[ "$(jq -r '[.app, .slot, .stream, .line] | join(" ")' <<< "$output")" = "web 0 out 1" ]
	python3 "$TESTS_DIR/lib/shapes.py" log <<< "$output"
	run -64 ctl logs --since tomorrow
	run -64 ctl logs --level loud
	[ "$(ctl logs --level warning)" = "$(ctl logs --level warn)" ]
	run -64 ctl logs --grep '('
	stop_master
}

@test "logs has the lines of a program after its end, and after its next start" {
	cat > talk.sh << 'END'
echo "$WORD one"
echo "$WORD two"
exec sleep 1000
END
	export WORD=first
	run -0 brood start -l none -- sh talk.sh
	NAME='talk'
	retry_until 20 last_is talk two
	run -0 brood shutdown -i talk
	retry_until 20 logs_are_complete
	run -0 brood logs talk
	[ "$output" = $'talk.0 | first one\ntalk.0 | first two' ]
	run -0 brood logs -n 1 talk.0
	[ "$output" = 'talk.0 | first two' ]
	run -0 brood logs
	[ "${#lines[@]}" = 2 ]
	run -0 brood logs -i talk --grep one
	[ "$output" = 'talk.0 | first one' ]
	run -69 brood logs -f talk
	[[ $output == *"nothing to follow"* ]]
	run -69 brood logs nobody
	WORD=second run -0 brood start -l none -- sh talk.sh
	retry_until 20 last_is talk 'second two'
	run -0 brood logs talk
	[ "$(numbers <<< "$output" | tr '\n' ' ')" = 'one two one two ' ]
	run -0 brood shutdown -i talk
}

@test "logs says what to configure for a program without a log file" {
	run -0 brood start -a quiet -l none --set log=none -- sleep 1000
	run -0 brood shutdown -i quiet
	run -69 brood logs quiet
	[[ $output == *"log = file:PATH"* ]]
}

@test "colours of a program reach a terminal, and no pipe" {
	need script
	unset NO_COLOR
	write_conf << 'END'
[app:web]
command = sh -c 'printf "\033[32mgreen\033[0m\n"; exec sleep 1000'
workers = 1
ready = delay:10ms
END
	start_master
	retry_until 20 last_is web green
	[[ $(ctl logs --color=always) == *$'\e[32mgreen'* ]]
	[[ $(script -qec "brood -i $NAME logs" /dev/null < /dev/null) == *$'\e[32mgreen'* ]]
	[ "$(ctl logs)" = "web.0 | green" ]
	[ "$(ctl logs --json | jq -r .line)" = green ]
	stop_master
}

@test "log_lines: valid JSON whatever a program writes, or the bytes as they are" {
	cat > json.sh << 'END'
printf 'say "hi" \377\t\033[2J\033\n'
exec sleep 1000
END
	cat > raw.sh << 'END'
printf '\033[32mgreen\033[0m\n'
exec sleep 1000
END
	write_conf << END
[app:json]
command = sh $T/json.sh
workers = 1
ready = delay:10ms
log = file:$T/json.log
log_lines = json
[app:raw]
command = sh $T/raw.sh
workers = 1
ready = delay:10ms
log = file:$T/raw.log
log_lines = raw
END
	start_master
	retry_until 20 test -s "$T/json.log"
	retry_until 20 test -s "$T/raw.log"
	[ "$(jq -r '[.app, .slot, .stream, .message] | join(" ")' "$T/json.log")" = \
		$'json 0 out say "hi" \\xFF\t\\x1B' ]
	[ "$(jq .pid "$T/json.log")" = "$(ctl pid json.0)" ]
	[ "$(cat "$T/raw.log")" = $'\e[32mgreen\e[0m' ]
	run -0 ctl logs json --since 1h
	[ "$output" = $'json.0 | say "hi" \\xFF\t\\x1B' ]
	run -0 ctl logs raw
	[ "$output" = 'raw.0 | green' ]
	stop_master
	# Standard output can have this form, too: for a container.
	run -0 brood run -a j -n 1 -l none --set log_lines=json --set restart=never \
		--set master.exit_when=all-exited -- echo hello
	grep '^{' <<< "$output" | json_holds '.message == "hello"'
}

@test "log = syslog and journal send each line, and a missing daemon holds up nobody" {
	need python3
	export BROOD_LOG_SOCKET=$T/daemon.sock # never that of the machine
	cat > daemon.py << 'END'
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(repr(s.recv(65536)), flush=True)
END
	write_conf << END
[app:old]
command = sh -c 'seq 20000; while :; do echo ERROR old; sleep 0.1; done'
workers = 1
ready = delay:10ms
log = syslog
[app:new]
command = sh -c 'while :; do echo new; sleep 0.1; done'
workers = 1
ready = delay:10ms
log = journal
END
	start_master
	retry_until 20 last_is old old
	log_has 'syslog: .*daemon.sock: No such file'
	python3 daemon.py "$BROOD_LOG_SOCKET" > heard 2>> "$LOG" 3>&- &
	PIDS+=("$!")
	retry_until 20 grep -q "<27>.* old\[[0-9]*\]: ERROR old'" heard
	retry_until 20 grep -q 'PRIORITY=6.*SYSLOG_IDENTIFIER=new.*BROOD_SLOT=0.*MESSAGE.*new' heard
	retry_until 20 grep -q "old\[.* lines lost'" heard
	stop_master
}

@test "a storm: the file has each line, and logs shows the last ones without a gap" {
	write_conf << END
[app:web]
command = sh -c 'seq 2000000; exec sleep 1000'
workers = 1
ready = delay:10ms
log = file:$T/web.log
log_lines = raw
[app:named]
command = sh -c 'seq 2000000; exec sleep 1000'
workers = 1
ready = delay:10ms
log = file:$T/named.log
END
	start_master
	retry_until 300 ends_with web.log 2000000
	retry_until 300 ends_with named.log ' 2000000'
	cmp "$T/web.log" <(seq 2000000)
	cmp <(sed 's/.* //' "$T/named.log") <(seq 2000000)
	diff <(ctl logs -n 30000 named | numbers) <(seq 1970001 2000000)
	[ "$(json_of '.apps[1].slots[0].worker.log_lines' status)" = 2000000 ]
	stop_master
}

ends_with() {
	[[ $(tail -n 1 "$T/$1" 2> /dev/null) == *"$2" ]]
}

@test "a follower that was too slow sees the end of a burst, and how many lines it missed" {
	local follower lost

	write_conf << END
[app:web]
command = sh -c 'while [ ! -e go ]; do echo wait; sleep 0.05; done; seq 50000; echo the end; exec sleep 1000'
workers = 1
listen = none
END
	start_master
	spawn sh -c 'exec brood -i "$1" logs -f -n 0 web > out 2> missed' sh "$NAME"
	follower=$SPAWNED
	retry_until 20 grep -qs wait out
	kill -STOP "$follower"
	touch go
	retry_until 20 last_is web 'the end'
	kill -CONT "$follower"
	retry_until 20 grep -q 'the end' out
	lost=$(awk '/ lines lost$/ { n += $2 } END { print n + 0 }' missed)
	[ "$lost" -gt 0 ]
	[ $((lost + $(grep -vc wait out))) = 50001 ]
	[ "$(grep -v wait out | sort | uniq -d | wc -l)" = 0 ]
	kill "$follower"
	stop_master
}

# talker NAME: starts an app that says its name, and then nothing more.
talker() {
	brood start -l none -a "$1" -- sh -c "echo this is $1; exec sleep 1000" > /dev/null
}

is_connected() {
	ss -Hxp | grep -qF "(\"brood\",pid=$1,"
}

@test "a follower of all logs shows apps that start later, and says when the last master ends" {
	local follower

	talker first
	spawn sh -c 'exec brood logs -f > out 2> messages'
	follower=$SPAWNED
	retry_until 20 grep -qs 'this is first' out
	talker second
	retry_until 20 grep -q '^second.0 | this is second' out
	brood shutdown -i first
	brood events -f -n 0 > seen 2>&1 3>&- &
	PIDS+=("$!")
	retry_until 20 is_connected "$!"
	brood start first
	retry_until 20 eval '[ "$(grep -c "this is first" out)" = 2 ]'
	[ "$(grep -c 'this is second' out)" = 1 ]
	retry_until 20 grep -q 'first.0: ready' seen
	[ ! -s messages ]
	brood shutdown --all
	wait "$follower"
	grep -q 'nothing more to follow' messages
}

@test "on a terminal a follower of all logs waits for the next app after the last one" {
	talker first
	spawn script -qfec 'brood logs -f' out
	retry_until 20 grep -qs 'this is first' out
	brood shutdown --all
	retry_until 20 grep -q 'waiting for one' out
	talker second
	retry_until 20 grep -q 'this is second' out
	kill "$SPAWNED"
	wait "$SPAWNED" || true
}

@test "logs takes a level in capitals, and refuses a date that does not exist" {
	write_conf << END
[app:web]
command = sh -c 'echo "ERROR no stock"; echo "INFO fine"; exec sleep 1000'
workers = 1
ready = delay:10ms
END
	start_master
	log_has 'INFO fine'
	run -0 ctl logs --level ERROR --since 1h30m
	[[ $output == *"no stock"* && $output != *fine* ]]
	run -64 ctl logs --since 2026-02-30
	run -0 ctl logs --since 2024-02-29
	stop_master
}
