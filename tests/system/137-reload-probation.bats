# A release has to prove itself, and crashes that clients cause do not take an app down.

load ../lib/common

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
	web 1 'min_uptime = 3s'
	before=$(pids 1)
	echo dies > "$T/release"
	run -1 ctl reload
	ctl upgrade
	[ "$(pids 1)" = "$before" ]
	echo better > "$T/release"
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
	web 1 'ready_timeout = 4s'
	echo stuck > "$T/release"
	run -1 ctl reload
	[[ $output == *"has not accepted a connection"*"cannot load the application"* ]]
	serves good
	stop_master
	run -1 env PORT="$PORT" brood start -a stuck --set ready_timeout=3s --set restart=never -- \
		python3 app.py
	[[ $output == *"has not accepted a connection"* ]]
	brood delete stuck
}

@test "--health checks a port that the program opens itself, at the start and in a reload" {
	NAME=web
	spawn env PORT="$PORT" brood run -a web -n 1 --health /health --set ready_timeout=5s -- python3 app.py
	retry_until 30 all_ready
	run -0 ctl config
	[[ $output == *"ready = http:/health"*"probe = http:/health"* ]]
	echo sick > "$T/release"
	touch "$T/worse"
	run -1 ctl reload
	[[ $output == *503* ]]
	serves good
	run -64 brood run --health http://localhost/health -- true
}

# Without the rule, the delays of the two slots would be tens of seconds by the end.
@test "requests that crash their worker do not make the restart delay grow" {
	web 2 $'min_uptime = 1m\ncrash_burst = 0'
	spawn "$top_builddir/tests/bench/load" -p "$PORT" -d 0 -r 200 -u /work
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
	run -0 "$top_builddir/tests/bench/load" -p "$PORT" -d 3 -r 150 -P -u /work -t 20000
	[[ $output == *'"hard":0,"stale":0,"refused"'* ]]
	[ "$(json_of '.apps[0].deaths' status)" = 0 ]
	ctl status --json | grep -Eq '"rescued": *[1-9]'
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
