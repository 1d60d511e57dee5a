# drain and resume: workers go, sockets stay. What comes meanwhile is served by others, or waits and
# is served by whoever comes back; nothing is refused and nothing is lost.

load ../../lib/common
load ../../lib/state

# web_conf WORKERS [TEXT]: an app on $PORT that serves with brood-hello
web_conf() {
	write_conf "${NAME:-brood}" << END
[app:web]
command = $top_builddir/brood-hello
workers = $1
listen = 127.0.0.1:$PORT
${2:-}
END
}

slot() {
	app_field ".slots[$1]$2" "${3:-}"
}

slot_is() {
	[ "$(slot "$1" "$2")" = "$3" ]
}

# Connections that wait to be accepted at the port, at all of its sockets. Without eBPF there may also be a
# hold-off socket, whose backlog is 0 and which the master fills with its own connection.
waiting() {
	ss -Hltn "sport = :$PORT" | awk '$3 > 0 { n += $2 } END { print n + 0 }'
}

waiting_is() {
	[ "$(waiting)" = "$1" ]
}

# ask_in_background N: N clients, each with a connection of its own; codes of answers in $T/codes
ask_in_background() {
	local i

	: > "$T/codes"
	CLIENTS=()
	for ((i = 0; i < $1; i++)); do
		curl -s -o /dev/null --max-time 60 -w '%{http_code}\n' \
			"http://127.0.0.1:$PORT/healthz" >> "$T/codes" 3>&- &
		CLIENTS+=("$!")
		PIDS+=("$!")
	done
}

# Each of them got its answer.
all_answered() {
	wait "${CLIENTS[@]}"
	[ "$(sort "$T/codes" | uniq -c | tr -s ' ')" = " ${#CLIENTS[@]} 200" ]
}

# events_of KIND: how many the master knows
events_of() {
	json_of .event events -n 1000 | grep -cx -- "$1" || true
}

@test "a slot that is drained has no worker, and the others serve" {
	web_conf 2
	start_master
	old=$(slot_pid 1)
	run -0 ctl drain web.1
	[ "${lines[-1]}" = "web: 1/2 ready, 1 drained" ]
	ended "$old"
	[ "$(slot 1 '|[.state, .drained, .worker]|tostring')" = '["resting",true,null]' ]
	[ "$(slot 0 '|[.state, .drained]|tostring')" = '["serving",false]' ]
	# an operator wanted it so: that is no failure
	app_is drained
	run -0 ctl status
	[[ $output == *" drained "* ]]
	for _ in {1..20}; do
		[ "$(get /healthz)" = ok ]
	done
	run -0 ctl why web.1
	[[ $output == *"web.1 is drained"*"brood resume web.1"* ]]
	# a second time changes nothing
	run -0 ctl drain web.1
	[ "$(events_of drained)" = 1 ]
	run -0 ctl resume web.1
	[ "${lines[-1]}" = "web: 2/2 ready" ]
	app_is ready
	[ "$(slot 1 .drained)" = false ]
	[ "$(slot_pid 1)" != "$old" ]
	[ "$(events_of resumed)" = 1 ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "a slot that is drained under load loses no request" {
	need jq
	# A client that seems idle may send just as the worker closes its connection.
	web_conf 3 "[env:web]
BROOD_HELLO_IDLE_MS = 20000"
	start_master
	begin_load -d 0 -k 4 -q 50 -r 200
	for slot in 1 0 2; do
		run -0 ctl drain "web.$slot"
		run -0 ctl resume "web.$slot"
	done
	kill -TERM "$LOAD"
	nothing_lost
}

@test "connections made while all is drained wait, and are served after resume" {
	need ss
	web_conf 2
	start_master
	run -0 ctl drain web
	[ "${lines[-1]}" = "web: 0/2 ready, 2 drained" ]
	app_is drained
	ask_in_background 20
	retry_until 20 waiting_is 20
	[ ! -s "$T/codes" ]
	run -0 ctl resume web
	[ "${lines[-1]}" = "web: 2/2 ready" ]
	all_answered
	stop_master
}

# What waits at the other slots waits for them, unless it can be taken over; new clients do not.
@test "one slot that is resumed serves whoever comes from then on" {
	need ss
	web_conf 3
	start_master
	run -0 ctl drain web
	ask_in_background 30
	retry_until 20 waiting_is 30
	run -0 ctl resume web.2
	[ "${lines[-1]}" = "web: 1/3 ready, 2 drained" ]
	[ "$(slot 0 .drained) $(slot 1 .drained) $(slot 2 .drained)" = "true true false" ]
	app_is drained
	for _ in {1..20}; do
		[ "$(get /healthz)" = ok ]
	done
	run -0 ctl resume web
	all_answered
}

@test "a UNIX socket that is drained keeps its clients waiting as well" {
	need ss
	write_conf << END
[app:web]
command = $top_builddir/brood-hello
workers = 2
listen = unix:$T/web.sock
END
	start_master
	run -0 ctl drain web
	curl -s --max-time 60 --unix-socket "$T/web.sock" http://x/healthz > "$T/answer" 3>&- &
	client=$!
	PIDS+=("$client")
	waits() { ss -Hlx "src = $T/web.sock" | awk '{ exit $3 != 1 }'; }
	retry_until 20 waits
	[ ! -s "$T/answer" ]
	run -0 ctl resume web
	wait "$client"
	[ "$(cat "$T/answer")" = ok ]
}

@test "drain waits for what is inside" {
	web_conf 1
	start_master
	old=$(slot_pid 0)
	# The connection outlives the response, so is_asked cannot come too late.
	exec {client}<> "/dev/tcp/127.0.0.1/$PORT"
	printf 'GET /io?ms=3000 HTTP/1.1\r\nHost: x\r\n\r\n' >&"$client"
	need ss
	retry_until 20 is_asked
	run -0 ctl drain web.0
	ended "$old"
	read -r -t 20 -u "$client" answer
	[[ $answer == *" 200 "* ]]
	exec {client}>&-
}

@test "WINCH drains everything and keeps sockets and master" {
	need ss
	web=$PORT
	free_port
	write_conf << END
[app:web]
command = $top_builddir/brood-hello
workers = 2
listen = 127.0.0.1:$web
[app:api]
command = $top_builddir/brood-hello
workers = 1
listen = 127.0.0.1:$PORT
END
	start_master
	kill -WINCH "$MASTER"
	# A worker that leaves still takes what waits at its socket.
	empty() { [ "$(app_field .leaving "$1")" = 0 ]; }
	for name in web api; do
		retry_until 20 app_is drained "$name"
		retry_until 20 empty "$name"
	done
	[ "$(app | jq '[.slots[].worker] | all(. == null)')" = true ]
	[ "$(events_of drained)" = 3 ]
	ctl ping
	ask_in_background 5
	retry_until 20 waiting_is 5
	# again: nothing more to be done
	kill -WINCH "$MASTER"
	run -0 ctl resume api
	all_answered
	app_is drained
	PORT=$web
	ask_in_background 5
	retry_until 20 waiting_is 5
	run -0 ctl resume web
	all_answered
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "a terminal that changes its size drains nothing" {
	need script
	NAME=term
	script -qec "exec brood run -i term -n 1 -l 127.0.0.1:$PORT -- $top_builddir/brood-hello" \
		/dev/null >> "$LOG" 2>&1 < /dev/null 3>&- &
	PIDS+=("$!")
	retry_until 20 all_ready
	master=$(json_of .pid status)
	kill -WINCH "$master"
	run -0 ctl status
	[ "$(events_of drained)" = 0 ]
	[ "$(get /healthz)" = ok ]
	kill -TERM "$master"
	retry_until 20 ended "$master"
}

@test "a reload, a restart and a start end it" {
	need ss
	web_conf 2
	start_master
	for verb in reload restart start; do
		run -0 ctl drain web
		app_is drained
		ask_in_background 5
		retry_until 20 waiting_is 5
		run -0 ctl "$verb" web
		app_is ready
		all_answered
	done
	[ "$(events_of resumed)" = 6 ]
}

@test "one slot is drained while the others are reloaded" {
	web_conf 3
	start_master
	run -0 ctl drain web.0
	run -0 ctl reload web
	# the reload was of the whole app
	app_is ready
	[ "$(app | jq -c '[.slots[].worker.generation]')" = '[2,2,2]' ]
	[ "$(slot 0 .drained)" = false ]
}

@test "a worker that ends while it is drained is not replaced" {
	web_conf 2 "restart = always"
	start_master
	old=$(slot_pid 1)
	run -0 ctl drain web.1 --no-wait
	[ "$output" = "drain accepted" ]
	kill -KILL "$old" 2> /dev/null || true
	retry_until 20 slot_is 1 .state resting
	retry_until 20 left_all
	ready_is 1
}

@test "what cannot be drained is refused with what there is" {
	web_conf 2
	start_master
	before=$(pids)
	refused 1 'no slot 2 in "web": it has 0 to 1' ctl drain web.2
	refused 1 'no app "wbe": did you mean "web"' ctl drain wbe
	refused 64 'drain requires APP\[.SLOT\]' ctl drain
	run -0 ctl resume web
	unchanged "$before"
}

@test "a stop while it is drained ends, and takes no client along" {
	web_conf 2
	start_master
	run -0 ctl drain web
	run -0 ctl stop web
	app_is resting
	run -0 ctl start web
	app_is ready
	[ "$(get /healthz)" = ok ]
	run -0 ctl drain web
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}
