# sockets = pairs: neighbours share a socket, so one of them takes what waits while the other is blocked.

load ../lib/common
load ../lib/slots

# web_conf N [TEXT]: N workers in pairs on $PORT
web_conf() {
	write_conf << END
[app:web]
command = ${COMMAND:-$top_builddir/tests/bench/plain_worker}
workers = $1
sockets = pairs
listen = 127.0.0.1:$PORT
stop_timeout = 1m
${2:-}
END
}

ask() {
	curl -s --max-time 20 "http://127.0.0.1:$PORT/"
}

# Which socket each slot uses: "0.1 0.1 2.0 2.0".
sockets() {
	app '|[.slots[]|"\(.home).\(.seat)"]|join(" ")'
}

sockets_are() {
	[ "$(sockets)" = "$1" ]
}

@test "nobody waits for a worker that is stopped, with an odd number of workers too" {
	for n in 2 3 4; do
		web_conf $n
		start_master
		for ((i = 0; i < n; i++)); do
			pid=$(worker $i)
			kill -STOP "$pid"
			for _ in {1..10}; do
				answer=$(ask)
				[ -n "$answer" ]
				[ "$answer" != "$pid" ]
			done
			kill -CONT "$pid"
		done
		[ "$(app .deaths)" = 0 ]
		stop_master
	done
}

@test "reloads and scaling lose no request of a program that ends at once" {
	COMMAND="$TOOLS_DIR/unaware" web_conf 4
	start_master
	retry_until 20 app_is .ready 4
	sockets_are "0.0 0.0 2.0 2.0"
	"$top_builddir/tests/bench/load" -p "$PORT" -r 200 -d 0 -t 60000 > "$T/load.json" 2>> "$LOG" 3>&- &
	load=$!
	PIDS+=("$load")
	retry_until 20 load_runs "$load"
	ctl reload web
	sockets_are "0.1 0.1 2.1 2.1"
	ctl reload web
	sockets_are "0.0 0.0 2.0 2.0"
	for n in 3 5 2 1 4; do
		ctl scale web $n
		ctl reload web
	done
	[ "$(app '|[.slots[]|.home]|tostring')" = "[0,0,2,2]" ]
	[ "$(app '|[.slots[]|[.home,.seat]]|unique|length|tostring')" = 2 ]
	kill -TERM "$load"
	wait "$load"
	[ "$(jq .new.failed "$T/load.json")" = 0 ]
	[ "$(jq .new.answered "$T/load.json")" -gt 0 ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "the neighbour serves the socket of a worker that has died" {
	web_conf 2 "crash_burst = 0
restart_delay = 1h
restart_delay_max = 1h"
	start_master
	pid=$(worker 0)
	kill -KILL "$(worker 1)"
	retry_until 20 slot_is 1 .state backoff
	for _ in {1..20}; do
		[ "$(ask)" = "$pid" ]
	done
	slot_is 1 .state backoff
	stop_master
}

@test "workers with wait sets have sockets of their own, and help each other" {
	COMMAND="$top_builddir/brood-hello" web_conf 3
	start_master
	retry_until 20 app_is .ready 3
	for _ in 1 2; do
		[ "$(app '|[.slots[].home]|tostring')" = "[0,1,2]" ]
		for i in 0 1 2; do
			kill -STOP "$(worker $i)"
			curl -s -o /dev/null --max-time 20 --interface "127.98.0.$i" "http://127.0.0.1:$PORT/healthz"
			kill -CONT "$(worker $i)"
		done
		ctl reload web
	done
	stop_master
}

# Whether the listening socket of that process is in non-blocking mode.
is_nonblocking() {
	(($(awk '/^flags/ { print $2 }' "/proc/$1/fdinfo/3") & 04000))
}

@test "event loops share a non-blocking socket, and accept loops a blocking one" {
	COMMAND="$TOOLS_DIR/unaware" web_conf 2
	start_master
	retry_until 20 is_nonblocking "$(worker 0)"
	ctl reload web
	retry_until 20 is_nonblocking "$(worker 1)"
	stop_master
	COMMAND="$TOOLS_DIR/unaware" web_conf 2 "[env:web]
BLOCKING = 1"
	start_master
	for _ in {1..10}; do
		[ -n "$(ask)" ]
		run ! is_nonblocking "$(worker 1)"
	done
	ctl reload web
	[ -n "$(ask)" ]
	run ! is_nonblocking "$(worker 1)"
	stop_master
}
