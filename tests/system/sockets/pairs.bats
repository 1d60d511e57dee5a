# sockets = pairs: neighbours share a socket, so one of them takes what waits while the other is blocked.

load ../../lib/common
load ../../lib/slots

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
			freeze "$pid"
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

# Without an earlier sample, a slow response looks like a stream for a second, which outlasts this client's pauses.
# Without pidfd_getfd(), the master cannot close the connection instead.
@test "a keep-alive client does not hold a draining worker whose socket is back in service" {
	need python3
	mkdir "$T/bin"
	printf '#!/bin/sh\nexec confine container %s "$@"\n' "$(command -v broodd)" > "$T/bin/broodd"
	chmod +x "$T/bin/broodd"
	# Two workers will wake for one connection. On a blocking socket, the loser would hang in accept().
	COMMAND="env SERVICE_MS=200 $TOOLS_DIR/unaware" web_conf 1 $'max_generations = 3\nnonblocking = yes'
	sed -i 's/^stop_timeout.*/stop_timeout = 1h/' "$CONF"
	PATH=$T/bin:$PATH start_master
	retry_until 20 app_is .ready 1
	old=$(worker 0)
	spawn python3 -c "
import os, socket, time
s = socket.create_connection(('127.0.0.1', $PORT))
s.sendall(b'GET / HTTP/1.1\r\n')
open('$T/connected', 'w').close()
while not os.path.exists('$T/reloaded'):
    time.sleep(0.05)
s.sendall(b'\r\n')
while s.recv(4096):
    time.sleep(0.5)
    s.sendall(b'GET / HTTP/1.1\r\n\r\n')"
	retry_until 20 test -e "$T/connected"
	retry_until 20 is_asked
	ctl reload web
	ctl reload web
	sockets_are 0.0
	run ! ended "$old"
	touch "$T/reloaded"
	retry_until 60 ended "$old"
	stop_master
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
			freeze "$(worker $i)"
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
	await_children "$MASTER"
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
	await_children "$MASTER"
	[ -n "$(ask)" ]
	run ! is_nonblocking "$(worker 1)"
	stop_master
}
