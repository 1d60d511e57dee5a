# A release has to prove itself, and crashes that clients cause do not take an app down.

load ../../lib/common

setup() {
	common_setup
	need python3
	cat > "$T/app.py" << 'END'
import fcntl, os, socket, sys, threading, time
release = open("release").read().strip()
if release == "locks":
    lock = open("lock", "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        sys.exit("cannot lock the data directory")
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
def die():
    print("the database refuses us", file=sys.stderr, flush=True)
    os._exit(1)
if release == "stuck":
    print("cannot load the application", file=sys.stderr, flush=True)
    time.sleep(600)
while True:
    with server.accept()[0] as client:
        try:
            request = client.recv(999)
            if b"/crash" in request:
                die()
            if b"/work" in request:
                time.sleep(0.01)
            sick = release == "sick" and b"/health" in request and os.path.exists("worse")
            client.sendall(b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" %
                           (503 if sick else 200, len(release), release.encode()))
        except OSError:
            pass
    if release == "dies":
        threading.Timer(0.2, die).start()
END
	echo good > "$T/release"
}

web() {
	write_conf <<- END
		[app:web]
		command = python3 app.py
		directory = $T
		workers = $1
		${2:-}
		[env:web]
		PORT = $PORT
	END
	start_master
}

pids() {
	ctl pid web.0
	[ "$1" = 1 ] || ctl pid web.1
}

serves() {
	[ "$(get /)" = "$1" ]
}

@test "a release that dies after it is ready leaves the old worker, although its files are gone" {
	web 1 'min_uptime = 1m'
	before=$(pids 1)
	echo dies > "$T/release"
	run -1 ctl reload
	[[ $output == *"the database refuses us"* ]]
	[ "$(pids 1)" = "$before" ]
	serves good
}

@test "the old worker that is back survives an upgrade, and the next reload replaces it" {
	web 1 'min_uptime = 1m'
	before=$(pids 1)
	echo dies > "$T/release"
	run -1 ctl reload
	ctl upgrade
	[ "$(pids 1)" = "$before" ]
	echo better > "$T/release"
	sed -i '/^min_uptime/d' "$CONF"
	ctl reload
	serves better
	retry_until 20 ended "$before"
}

@test "a canary of one worker that fails a probe gives the old worker its slot back" {
	web 1 $'probe = http:/health\nprobe_interval = 100ms\nprobe_failures = 100'
	before=$(pids 1)
	echo sick > "$T/release"
	touch "$T/worse"
	run -1 ctl reload --canary 1 --hold 1m
	[[ $output == *"health check /health failed: 503"* ]]
	[ "$(pids 1)" = "$before" ]
	serves good
}

@test "a reload that fails on a lock names the remedy" {
	echo locks > "$T/release"
	web 1
	run -1 ctl reload
	[[ $output == *"cannot lock the data directory"*"handover = after"* ]]
}

@test "a release that listens and never accepts fails to reload and to start, with its last words" {
	web 1
	sed -i '/^workers/a ready_timeout = 4s' "$CONF"
	echo stuck > "$T/release"
	run -1 ctl reload
	[[ $output == *"has not accepted a connection"*"cannot load the application"* ]]
	serves good
	stop_master
	own=$PORT
	free_port # in place of the default offer, 8080
	run -1 env PORT="$own" brood start -a stuck --set "offer=127.0.0.1:$PORT" \
		--set ready_timeout=3s --set restart=never -- python3 app.py
	[[ $output == *"has not accepted a connection"* ]]
	brood delete stuck
}

@test "--health checks a port that the program opens itself, at the start and in a reload" {
	NAME=web
	own=$PORT
	free_port # in place of the default offer, 8080
	spawn env PORT="$own" brood run -a web -n 1 --health /health --set "offer=127.0.0.1:$PORT" -- \
		python3 app.py
	PORT=$own
	retry_until 30 all_ready
	run -0 ctl config
	[[ $output == *"ready = http:/health"*"probe = http:/health"* ]]
	echo sick > "$T/release"
	touch "$T/worse"
	run -1 ctl reload --set ready_timeout=4s
	[[ $output == *503* ]]
	serves good
	run -64 brood run --health http://localhost/health -- true
}

# Without the rule, the delays of the two slots would be tens of seconds by the end.
@test "requests that crash their worker do not make the restart delay grow" {
	web 2 $'min_uptime = 1m\ncrash_burst = 0'
	# Clients that wait for their answers keep the queues busy, but short even on a slow machine.
	spawn "$top_builddir/tests/bench/load" -p "$PORT" -d 0 -k 16 -q 0 -u /work
	retry_until 20 load_runs "$SPAWNED"
	for _ in $(seq 16); do
		retry_until 20 all_ready
		get /crash || true
	done
	retry_until 20 all_ready
	log_has 'next start in 100ms'
	run ! logged 'next start in [0-9.]+s'
}

# A process that called accept() while its queue is being moved would get EINVAL.
@test "a worker survives having its queue moved again and again" {
	need_root
	web 3
	"$top_builddir/tests/bench/load" -p "$PORT" -d 0 -r 150 -P -u /work -t 60000 > "$T/load" 3>&- &
	load=$!
	PIDS+=("$load")
	retry_until 20 load_runs "$load"
	sleep 3 # many moves, each a chance for EINVAL
	was_rescued() { json_of '.apps[0].slots[].queue.rescued' status | grep -q '^[1-9]'; }
	retry_until 60 was_rescued
	kill -TERM "$load"
	wait "$load"
	[[ $(< "$T/load") == *'"hard":0,"stale":0,"refused"'* ]]
	[ "$(json_of '.apps[0].deaths' status)" = 0 ]
}

@test "a report of readiness counts when it comes just before the port" {
	need node
	cat > "$T/app.js" <<- 'END'
		require('http').createServer((request, response) => response.end('ok'))
			.listen(process.env.PORT, '127.0.0.1', () => process.send('ready'));
	END
	write_conf <<- END
		[app:web]
		command = node $T/app.js
		workers = 1
		ready_timeout = 1h
		[env:web]
		PORT = $PORT
	END
	start_master
	retry_until 20 log_has 'ready after .* \(channel\)'
	run -0 timeout 60 brood -i brood reload
	stop_master
}
