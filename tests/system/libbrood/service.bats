#!/usr/bin/env bats
# brood_serve() and brood_serve_threads() under a master: hangs, 5xx responses and the program's own
# port. The program is programs/service.c.
# shellcheck disable=SC2154

load ../../lib/common
load ../../lib/slots

SERVICE=$top_builddir/tests/system/service_worker

# web THREADS [LINE]
web() {
	write_conf << END
[app:web]
command = $SERVICE $1 0
workers = 1
directory = $T
listen = 127.0.0.1:$PORT
limit_core = 0
${2:-}
END
	start_master
}

# says REGEX VERB...
says() {
	[[ $(ctl "${@:2}" 2>&1) =~ $1 ]]
}

# ask FD PATH: one request on a connection that stays open
ask() {
	local line

	printf 'GET %s HTTP/1.1\r\nHost: t\r\n\r\n' "$2" >&"$1"
	while read -r -t 30 -u "$1" line; do
		[ "$line" != ok ] || return 0
	done
	false
}

# One handler waits with a mutex, and the others block on it until no thread is left.
use_up_threads() {
	local socket i

	touch "$T/hold"
	exec {socket}<> "/dev/tcp/127.0.0.1/$PORT"
	for ((i = 0; i < 131; i++)); do
		ask "$socket" /order
	done
	exec {socket}>&-
}

has_ended() {
	[ "$(death 0 .cause)" = "$1" ]
}

refuses() {
	! (exec 6<> "/dev/tcp/127.0.0.1/$1") 2> /dev/null
}

@test "threads: a worker whose threads are all stuck is shown, reported and replaced" {
	web 2 "watchdog = 6s"
	use_up_threads
	retry_until 60 has_ended watchdog
	says 'at place_order' why web --verbose
	retry_until 30 answers
}

@test "threads: one stuck handler is shown by brood stack, and the worker keeps serving" {
	web 1 $'stall_after = 10s\nstop_timeout = 200ms'
	touch "$T/hold"
	get /order
	get /order
	retry_until 60 says 'at place_order' stack web --verbose
	[ "$(get /)" = ok ]
	slot_is 0 .worker.state ready
}

@test "threads: a blocked callback stalls the worker until it returns" {
	web 2
	touch "$T/hold"
	get /callback
	retry_until 60 slot_is 0 .worker.state stalled
	retry_until 60 says 'at block_callback' stack web --verbose
	rm "$T/hold"
	retry_until 30 slot_is 0 .worker.state ready
	[ "$(get /)" = ok ]
}

@test "5xx responses are reported, also on a kept connection, and health checks are not counted" {
	local threads socket

	for threads in 0 2; do
		web "$threads" "ready = http:/"
		exec {socket}<> "/dev/tcp/127.0.0.1/$PORT"
		ask "$socket" /
		retry_until 20 slot_is 0 .worker.beat.requests 1
		slot_is 0 .worker.beat.errors 0
		ask "$socket" /fail
		retry_until 20 slot_is 0 .worker.beat.errors 1
		slot_is 0 .worker.beat.requests 2
		retry_until 20 app_is '.response_histogram.counts | add' 2
		exec {socket}>&-
		stop_master
	done
}

@test "a canary that answers 5xx fails" {
	web 2
	spawn "$top_builddir/tests/bench/load" -p "$PORT" -r 100 -d 0 -t 60000 > /dev/null
	retry_until 20 slot_is 0 '.worker.beat.requests >= 50' true
	touch "$T/broken"
	run -1 ctl reload --canary 1 --hold 1h web
	kill "$SPAWNED"
	[[ ${lines[-1]} == *" failed ("*"the 5xx rate rose from "*"% to "*"%); "* ]]
}

@test "the program's own port comes before the offered one" {
	local offered=$PORT

	free_port
	NAME=web
	brood start -a web -n 2 --set "offer=127.0.0.1:$offered" -- "$SERVICE" 0 "$PORT"
	[ "$(get /)" = ok ]
	retry_until 20 refuses "$offered"
	ctl reload web
	[ "$(get /)" = ok ]
	touch fatal
	run -1 ctl reload web
	[ "$(get /)" = ok ]
	ctl shutdown
}

@test "the offer is taken if it is the program's own address, or if any port will do" {
	local own

	for own in "$PORT" 0; do
		NAME=web$own
		brood start -a "$NAME" -n 1 --set "offer=127.0.0.1:$PORT" -- "$SERVICE" 0 "$own"
		[ "$(get /)" = ok ]
		ctl shutdown
	done
}
