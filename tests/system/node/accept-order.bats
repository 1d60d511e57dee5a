#!/usr/bin/env bats
# After a long turn, a Node.js worker reads each client before it accepts the next (src/brood-node/acceptorder.h).

load ../../lib/common
load ../../lib/slots

teardown() {
	rm -f "$T"/*.hold
	common_teardown
}

# start_worker COMMAND [KEY]
start_worker() {
	need node curl openssl
	cd "$T" || return
	cp "$TESTS_DIR/system/programs/accept-order.cjs" .
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 \
		-subj /CN=localhost -keyout key.pem -out cert.pem 2> /dev/null
	H2_PORT=$PORT
	free_port
	TLS_PORT=$PORT
	free_port
	write_conf << END
[app:web]
command = $1
directory = $T
workers = 1
stop_timeout = 1m
${2:-}
[env:web]
PORT = $PORT
H2_PORT = $H2_PORT
TLS_PORT = $TLS_PORT
END
	start_master
	retry_until 30 has_recorded listening
}

# Blocks the worker with a request until first.hold is removed.
block_worker() {
	touch first.hold slow.hold
	CLIENTS=()
	ask "http://127.0.0.1:$PORT/first"
	retry_until 20 has_recorded first
}

# start_blocked COMMAND [KEY]
start_blocked() {
	start_worker "$@"
	block_worker
}

has_recorded() {
	grep -qsx "$1" order
}

# ask CURL_ARGUMENT...: returns once the client has sent its first bytes
ask() {
	local trace=trace.${#CLIENTS[@]}

	curl -skv --max-time 120 "$@" >> answers 2> "$trace" 3>&- &
	CLIENTS+=("$!")
	PIDS+=("$!")
	retry_until 20 grep -qs '^> GET\|Client hello' "$trace"
}

has_accepted() {
	[ "$(grep -cx accept order)" -ge "$1" ]
}

ask_everywhere() {
	ask "http://127.0.0.1:$PORT/quick"
	ask --http2-prior-knowledge "http://127.0.0.1:$H2_PORT/quick"
	ask --http2 "https://127.0.0.1:$TLS_PORT/quick"
	ask --unix-socket web.sock http://localhost/quick
}

all_are_answered() {
	wait "${CLIENTS[@]}"
	[ "$(grep -cx ok answers)" = "${#CLIENTS[@]}" ]
}

# Lets the worker proceed to a request that blocks it again, in the turn after its listener was moved.
enter_slow_request() {
	rm first.hold
	retry_until 20 has_recorded slow
}

# leaves_next_client_queued [CURL_OPTION...] ORIGIN
leaves_next_client_queued() {
	ask "${@:1:$#-1}" "${!#}/slow"
	ask "${@:1:$#-1}" "${!#}/quick"
	enter_slow_request
	# Older versions of libuv accept all queued clients at once.
	if [ "$(node -p 'process.versions.uv.split(".")[1]')" -ge 45 ]; then
		[ "$(tail -n 3 order | xargs)" = "first accept slow" ]
	fi
	rm slow.hold
	all_are_answered
}

survives_reload_in_mid_turn() {
	local old

	old=$(worker 0)
	ask "http://127.0.0.1:$PORT/slow"
	ask_everywhere
	ask_everywhere
	enter_slow_request
	ctl reload --no-wait web
	retry_until 60 slot_is 0 '.leaving[0].pid' "$old"
	rm slow.hold
	retry_until 60 serves_anew 0 "$old"
	ask_everywhere
	all_are_answered
}

@test "the client behind a slow request stays in the queue" {
	start_blocked "node accept-order.cjs"
	leaves_next_client_queued "http://127.0.0.1:$PORT"
}

# These clients send nothing, so they cause no long turn, and use up ORDERED_MAX of addon.c.
@test "that client also stays queued after many others" {
	start_worker "node accept-order.cjs"
	for _ in {1..40}; do
		: <> "/dev/tcp/127.0.0.1/$PORT"
	done
	retry_until 20 has_accepted 40
	block_worker
	leaves_next_client_queued "http://127.0.0.1:$PORT"
}

# If the master saw a stall, it would queue a test connection at the first port, and the worker would record that too.
@test "that client also stays queued with HTTP/2 behind a wrapper" {
	start_blocked "sh -c 'node accept-order.cjs; exit'" 'stall_after = 10s'
	leaves_next_client_queued --http2-prior-knowledge "http://127.0.0.1:$H2_PORT"
}

@test "all listeners keep accepting after they were moved" {
	start_blocked "node accept-order.cjs"
	ask_everywhere
	ask_everywhere
	rm first.hold
	all_are_answered
	ask_everywhere
	all_are_answered
	app_is .starts 1
}

@test "a reload in mid-turn loses no client" {
	start_blocked "node accept-order.cjs"
	survives_reload_in_mid_turn
}

@test "a reload in mid-turn loses no client behind a wrapper" {
	start_blocked "sh -c 'node accept-order.cjs; exit'"
	survives_reload_in_mid_turn
}

@test "a stop in mid-turn answers the request, and the next client" {
	start_blocked "node accept-order.cjs"
	old=$(worker 0)
	ask "http://127.0.0.1:$PORT/slow"
	ask "http://127.0.0.1:$PORT/quick"
	enter_slow_request
	ctl stop --no-wait web
	retry_until 20 slot_is 0 '.leaving[0].pid' "$old"
	rm slow.hold
	all_are_answered
	retry_until 20 ended "$old"
}
