# On a socket that all workers share, a reload succeeds only if the new release accepts connections, and returns
# only once the old one has stopped accepting.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need curl jq python3
	export BROOD_STEER_SWAP=no
	# Like gunicorn, it listens before it loads its release. The argument says how it waits for clients.
	cat > server.py << 'END'
import contextlib, os, select, signal, socket, sys, threading, time
signal.signal(signal.SIGCONT, lambda *_: open("continued", "w").close())
way, where = sys.argv[1:]
if os.path.exists("metrics"):
    metrics = socket.create_server(("127.0.0.1", int(open("metrics").read())))
    threading.Thread(target=lambda: [metrics.accept()[0].close() for _ in iter(int, 1)]).start()
    time.sleep(0.3)
if os.path.exists("locks"):
    lock = socket.create_server(("127.0.0.1", int(open("locks").read())))
if where.isdigit():
    listener = socket.create_server(("127.0.0.1", int(where)))
else:
    with contextlib.suppress(OSError):
        os.unlink(where)
    listener = socket.create_server(where, family=socket.AF_UNIX)
if way == "edge":
    events = select.epoll()
    events.register(listener, select.EPOLLIN | select.EPOLLET)
release = open("release").read().strip()
while release == "hangs":
    time.sleep(1)
def serve(client):
    with client, contextlib.suppress(OSError):
        request = client.recv(4096)
        if not request:
            with open("tested", "a") as tested:
                print(release, file=tested)
        open("requests", "a").write("1\n")
        if b"/reload" in request:
            assert os.system("sh reload.sh") == 0
        if b"/open/" in request:
            side = socket.create_server(("127.0.0.1", int(request.split()[1][6:])))
            threading.Thread(target=lambda: [side.accept()[0].close() for _ in iter(int, 1)]).start()
        if b"/hold" in request:
            open("holding", "w").close()
            while os.path.exists("holding"):
                time.sleep(0.02)
        client.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + release.encode())
listener.setblocking(way in ("thread", "serial"))
while True:
    try:
        client = listener.accept()[0]
    except BlockingIOError:
        # The new release is so slow to wake up that the old one wins every connection.
        events.poll()
        time.sleep(0.02 if release == "new" else 0)
        continue
    serve(client) if way == "serial" else threading.Thread(target=serve, args=[client]).start()
END
	echo old > release
}

# start_web WAY ADDRESS [KEY...]: ADDRESS is a port or a path.
start_web() {
	WHERE=$2
	KEYS=('[app:web]' "command = python3 server.py $1 $2" "directory = $T" 'workers = 1' 'stop_timeout = 1h' "${@:3}")
	write_conf < <(printf '%s\n' "${KEYS[@]}")
	start_master
	retry_until 60 answer_is old
}

ask() {
	if [[ $WHERE == /* ]]; then
		curl -s --max-time 300 --unix-socket "$WHERE" "http://localhost$1"
	else
		curl -s --max-time 300 "http://127.0.0.1:$WHERE$1"
	fi
}

answer_is() {
	for _ in {1..8}; do
		[ "$(ask /)" = "$1" ] || return 1
	done
}

has_two_servers() {
	[ "$(pgrep -c -f "server.py thread $WHERE")" -ge 2 ]
}

hold_connection() {
	ask /hold > answer 3>&- &
	CLIENT=$!
	PIDS+=("$CLIENT")
	retry_until 60 test -e holding
}

# Only the hanging release gets the short timeout.
refuses_hanging_release() {
	echo hangs > release
	write_conf < <(printf '%s\n' "${KEYS[@]}" 'ready_timeout = 3s')
	run -1 ctl reload web
	[[ $output == *"not ready within 3s"*"the previous version is still running"* ]]
}

takes_good_release() {
	echo new > release
	write_conf < <(printf '%s\n' "${KEYS[@]}")
	run -0 ctl reload web
	[[ $output != *assuming* ]]
	retry_until 60 left_all
	answer_is new
}

@test "a release that listens on a shared port and then hangs is refused" {
	start_web thread "$PORT"
	refuses_hanging_release
	answer_is old
	takes_good_release
	stop_master
}

@test "so is one on a UNIX socket, with or without listen" {
	unset BROOD_STEER_SWAP
	for key in '' "listen = unix:$T/web.sock"; do
		echo old > release
		start_web thread "$T/web.sock" "$key"
		refuses_hanging_release
		answer_is old
		takes_good_release
		stop_master
	done
}

@test "so is one that no HTTP check reaches" {
	start_web thread "$PORT" 'ready = http:/'
	refuses_hanging_release
	answer_is old
	stop_master
}

@test "so is one that serves only its metrics port, which opens first" {
	echo "$PORT" > metrics
	free_port
	start_web thread "$PORT"
	refuses_hanging_release
	answer_is old
	takes_good_release
	stop_master
}

@test "the metrics port does not count either once the old worker has become busy" {
	echo "$PORT" > metrics
	free_port
	start_web serial "$PORT"
	echo hangs > release
	write_conf < <(printf '%s\n' "${KEYS[@]}" 'ready_timeout = 12s')
	spawn ctl reload web
	retry_until 60 test -e tested
	hold_connection
	retry_until 60 ended "$SPAWNED"
	rm holding
	log_has 'not ready within 12s'
	answer_is old
	stop_master
}

@test "a good release may add a socket that opens first, and that it never accepts from" {
	start_web thread "$PORT"
	free_port
	echo "$PORT" > locks
	takes_good_release
	takes_good_release
	stop_master
}

@test "an old worker that is busy with a client counts as serving" {
	start_web serial "$PORT"
	hold_connection
	refuses_hanging_release
	rm holding
	wait "$CLIENT"
	[ "$(< answer)" = old ]
	stop_master
}

@test "an edge-triggered registration is no evidence, and a slow worker gets its test connection" {
	start_web edge "$PORT"
	refuses_hanging_release
	answer_is old
	takes_good_release
	retry_until 60 grep -qx new tested
	stop_master
}

@test "a reload returns only after the old worker has stopped accepting" {
	start_web thread "$PORT"
	hold_connection
	echo new > release
	spawn ctl reload web
	retry_until 60 logged 'generation 2 serves'
	ctl status > /dev/null # a reply that was due has gone out by now
	run ! ended "$SPAWNED"
	rm holding
	wait "$SPAWNED"
	retry_until 60 left_all
	answer_is new
	stop_master
}

@test "a request can wait for a reload of its own app" {
	start_web thread "$T/web.sock"
	echo new > release
	echo "'$(command -v brood)' -i $NAME --run-dir '$RUN_DIR' reload web" > reload.sh
	[ "$(ask /reload)" = old ]
	retry_until 60 left_all
	answer_is new
	stop_master
}

@test "another command does not make a reload wait for the worker that asked for it" {
	start_web thread "$T/web.sock" '[app:job]' 'command = sleep 1000' 'workers = 1' 'listen = none'
	rm release
	mkfifo release # the new worker waits for it
	echo "'$(command -v brood)' -i $NAME --run-dir '$RUN_DIR' reload web" > reload.sh
	spawn ask /reload
	retry_until 60 has_two_servers
	ctl stop job
	echo new > release
	retry_until 60 ended "$SPAWNED"
	wait "$SPAWNED"
	stop_master
}

@test "neither does a command from another worker" {
	echo "'$(command -v brood)' -i $NAME --run-dir '$RUN_DIR' reload web" > reload.sh
	cat > hook.sh <<- END
		until [ -e go ]; do sleep 0.1; done
		$(sed 's/reload web$/stop job/' reload.sh) && touch stopped
		exec sleep 1000
	END
	start_web thread "$T/web.sock" '[app:job]' 'command = sleep 1000' 'workers = 1' 'listen = none' \
		'[app:hook]' 'command = sh hook.sh' "directory = $T" 'workers = 1' 'listen = none'
	rm release
	mkfifo release # the new worker waits for it
	spawn ask /reload
	retry_until 60 has_two_servers
	touch go
	retry_until 60 test -e stopped
	echo new > release
	retry_until 60 ended "$SPAWNED"
	wait "$SPAWNED"
	stop_master
}

@test "a reload waits for a worker whose command has been answered" {
	start_web thread "$T/web.sock"
	echo "'$(command -v brood)' -i $NAME --run-dir '$RUN_DIR' scale web 1" > reload.sh
	[ "$(ask /reload)" = old ]
	hold_connection
	echo new > release
	spawn ctl reload web
	retry_until 60 logged 'generation 2 serves'
	ctl status > /dev/null # a reply that was due has gone out by now
	run ! ended "$SPAWNED"
	rm holding
	wait "$SPAWNED"
	answer_is new
	stop_master
}

@test "the default max_generations does not make a reload wait for the worker that asked for it" {
	start_web thread "$T/web.sock"
	reload="'$(command -v brood)' -i $NAME --run-dir '$RUN_DIR' reload web"
	echo "$reload && echo new > release && $reload" > reload.sh
	spawn ask /reload
	retry_until 60 ended "$SPAWNED"
	wait "$SPAWNED"
	retry_until 60 answer_is new
	stop_master
}

@test "a busy old worker is not paused while the test connections stay in the queue" {
	start_web serial "$PORT"
	hold_connection
	refuses_hanging_release
	[ ! -e continued ]
	rm holding
	stop_master
}

@test "a health check does not move to a port that opens later" {
	unset BROOD_STEER_SWAP
	start_web thread "$T/web.sock" 'probe = http:/' 'probe_interval = 100ms' \
		'[app:clock]' 'command = sleep 1000' 'workers = 1' 'listen = none' \
		"probe = exec:sh -c 'echo >> $T/ticks'" 'probe_interval = 100ms'
	retry_until 60 is_monitored
	ask "/open/$PORT"
	retry_until 60 logged 'health check skipped'
	: > ticks
	retry_until 60 awk 'END { exit NR < 10 }' ticks
	run ! logged 'health check / failed'
	stop_master
}

@test "nor does that of an app with ready = http:, without steering" {
	# If the paths were the same, the app would count as monitored before its first periodic check.
	start_web thread "$T/web.sock" 'ready = http:/ready' 'probe = http:/' 'probe_interval = 100ms'
	retry_until 60 is_monitored
	ask "/open/$PORT"
	: > requests
	retry_until 60 awk 'END { exit NR < 10 }' requests
	run ! logged 'health check / failed'
	stop_master
}

@test "the command says so if neither worker could be seen to accept" {
	echo hangs > release
	write_conf < <(printf '%s\n' '[app:web]' "command = python3 server.py thread $PORT" "directory = $T" 'workers = 1')
	start_master
	run -0 ctl reload web
	[[ $output == *"assuming that it accepts connections"* ]]
	stop_master
}

@test "a start fails if the program drops the UNIX socket of listen for a port" {
	cat > other.py <<- END
		import os, signal, socket
		listener = socket.create_server(("127.0.0.1", $PORT))
		os.close(3)
		os.unlink("web.sock")
		signal.pause()
	END
	run -1 brood start -a web -n 1 -l "unix:$T/web.sock" -- python3 other.py
	[[ $output == *"closed and removed the UNIX socket"* && $output != *"serves unix"* ]]
}
