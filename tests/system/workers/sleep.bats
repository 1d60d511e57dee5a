# idle_stop: apps sleep while they have no clients, and the next connection wakes them.

load ../../lib/common

# sleepy [SETTING...]: starts the app web with these settings, and waits until it is asleep.
sleepy() {
	{
		printf '[app:web]\nworkers = 2\nstall_after = 10s\nidle_stop = %s\n' "${IDLE:-100ms}"
		printf '%s\n' "$@"
	} | write_conf
	start_master
	falls_asleep
}

state_is() {
	[ "$(json_of ".apps[${2:-0}].state" status)" = "$1" ]
}

is_asleep() {
	state_is sleeping && [ "$(json_of '.apps[0].leaving' status)" = 0 ]
}

falls_asleep() {
	retry_until 30 is_asleep
}

starts() {
	json_of '.apps[0].starts' status
}

# Prints a section for a second app, whose sleep shows that several times idle_stop has passed.
clock_app() {
	printf '[app:clock]\ncommand = brood-hello\nworkers = 1\nlisten = unix:%s\nidle_stop = %s\n' \
		"$T/clock.sock" "$1"
}

let_time_pass() {
	ctl start clock
	retry_until 30 state_is sleeping 1
}

# release NAME SCRIPT: points the link "current" to a new release.
release() {
	mkdir "$1"
	echo "$2" > "$1/app.sh"
	ln -sfn "$1" current
}

@test "a sleeping app is healthy everywhere, and looking at it does not wake it" {
	need curl
	local before http=$PORT
	free_port
	sleepy "command = brood-hello" "listen = 127.0.0.1:$PORT" "[http]" "listen = 127.0.0.1:$http"
	before=$(starts)

	run -0 ctl status
	[[ $output == *"web: sleeping"*"idle for 100ms"* ]]
	run -0 brood ls
	[[ $output =~ web\ +sleeping\ .*$PORT ]]
	run -0 ctl why web.0
	[[ $output == *"web.0 is sleeping"*"The next connection wakes it"* ]]
	ctl metrics | grep -Fx 'brood_workers{app="web",state="sleeping"} 2'
	retry_until 20 curl -fsS "http://127.0.0.1:$http/readyz"
	curl -fsS "http://127.0.0.1:$http/metrics" | grep -F 'state="sleeping"} 2'
	[ "$(starts)" = "$before" ]

	get /
	log_has "web: waking up for a connection"
	falls_asleep
	[ "$(json_of '.apps[0].crashes' status)" = 0 ]
	log_is_calm
}

@test "an open connection keeps an app awake, on TCP and UNIX sockets" {
	need python3
	local address before
	sleepy "command = unaware" "listen = 127.0.0.1:$PORT" "listen = unix:$T/web.sock" \
		"$(clock_app 400ms)"
	for address in "$PORT" web.sock; do
		spawn python3 -IS -c '
import signal, socket, sys
is_tcp = sys.argv[1].isdigit()
s = socket.socket(socket.AF_INET if is_tcp else socket.AF_UNIX)
s.connect(("127.0.0.1", int(sys.argv[1])) if is_tcp else sys.argv[1])
signal.pause()' "$address"
		retry_until 30 state_is ready
		before=$(starts)
		let_time_pass
		state_is ready
		[ "$(starts)" = "$before" ]
		kill "$SPAWNED"
		falls_asleep
	done
}

@test "health checks do not keep an app awake" {
	local probe
	for probe in "http:/" "exec:get $PORT /"; do
		IDLE=400ms sleepy "command = brood-hello" "listen = 127.0.0.1:$PORT" \
			"probe = $probe" "probe_interval = 100ms"
		stop_master
	done
}

@test "a reload of a sleeping app deploys a good release and rejects a bad one" {
	release 1 'exec brood-hello'
	sleepy "command = sh app.sh" "directory = $T/current" "listen = 127.0.0.1:$PORT" \
		"min_uptime = 100ms"
	release 2 'touch ran; exec brood-hello'
	ctl reload web
	falls_asleep

	release 3 'exit 3'
	run -1 ctl reload web
	[[ $output == *"exit 3"*"previous version is still running"* ]]
	falls_asleep
	rm 2/ran
	get /
	[ -e 2/ran ]
}

@test "a worker that dies during its readiness check does not hide the next client" {
	release 1 'exec unaware'
	sleepy "command = sh app.sh" "directory = $T/current" "listen = 127.0.0.1:$PORT" \
		"min_uptime = 100ms" "ready = http:/" "balance = sticky"
	release 2 'sleep 0.2; exit 3'
	for _ in 1 2; do
		run -1 ctl reload web
		falls_asleep
		get /
	done
}

@test "a worker that connects to its own port while it stops does not wake the app" {
	need python3
	local before
	cat > app.py << 'END'
import http.server, os, signal, socket, sys, time
address = ("127.0.0.1", int(sys.argv[1]))
def stop(*_):
    # When the master shuts down, connecting fails, and http.server may swallow the exception.
    try:
        with socket.create_connection(address, 1), open("connected", "w"):
            time.sleep(0.1)
    finally:
        os._exit(0)
signal.signal(signal.SIGTERM, stop)
http.server.HTTPServer(address, http.server.SimpleHTTPRequestHandler).serve_forever()
END
	sleepy "command = python3 -S app.py $PORT" "$(clock_app 400ms)"
	[ -e connected ]
	before=$(starts)
	let_time_pass
	[ "$(starts)" = "$before" ]
	get /
}

@test "an app stays awake after a failed reload has broken its files" {
	release 1 'exec brood-hello'
	sleepy "command = sh app.sh" "directory = $T/current" "listen = 127.0.0.1:$PORT"
	exec 7<> "/dev/tcp/127.0.0.1/$PORT"
	retry_until 30 state_is ready
	echo 'exit 3' > 1/app.sh
	run -1 ctl reload web
	exec 7>&-
	log_has "staying awake despite idle_stop: .*app.sh has changed and the last reload failed"
	state_is ready
	get /
}

# survives ARG...: starts an app with these arguments, and replaces its master twice while it sleeps.
# The caller sets CURL to the arguments that reach it.
survives() {
	local before master
	NAME=web
	brood start -a web -n 1 --set idle_stop=100ms "$@"
	falls_asleep
	before=$(starts)
	ctl upgrade
	is_asleep
	[ "$(starts)" = "$before" ]
	curl -fsS -m 30 "${CURL[@]}"
	falls_asleep

	master=$(ctl pid)
	kill -KILL "$master"
	retry_until 30 ended "$master"
	curl -fsS -m 30 "${CURL[@]}"
	falls_asleep
	ctl delete
}

@test "a sleeping app survives an upgrade and a killed master" {
	need python3 node curl
	CURL=(--unix-socket web.sock http://localhost/)
	survives -l "unix:$T/web.sock" -- brood-hello
	CURL=("http://127.0.0.1:$PORT/")
	survives --set "offer=127.0.0.1:$PORT" -- python3 -IS -m http.server -b 127.0.0.1 "$PORT"
	echo "require('http').createServer((_, r) => r.end()).listen($PORT, '127.0.0.1')" > web.cjs
	survives -- node web.cjs
}

@test "commands work on a sleeping app" {
	sleepy "command = brood-hello" "listen = 127.0.0.1:$PORT"
	ctl scale web 3
	falls_asleep
	ctl drain web.0
	get /
	ctl resume web
	falls_asleep
	ctl restart web
	falls_asleep
	ctl stop web
	state_is resting
}

@test "idle_stop is refused or warned about where no connection could wake the app" {
	local setting
	for setting in "listen = none" "listen = udp:127.0.0.1:$PORT" "schedule = 0 3 * * *"; do
		printf '[app:web]\ncommand = sleep 100\nidle_stop = 1m\n%s\n' "$setting" | write_conf
		run_failing broodd -t -c "$CONF"
		[[ $output == *"idle_stop is for TCP and UNIX socket servers"* ]]
	done

	printf '[app:web]\ncommand = sleep 100\nworkers = 1\nidle_stop = 10ms\nready = delay:1ms\n' |
		write_conf
	start_master
	log_has "web: staying awake despite idle_stop: brood holds no listening socket"
	state_is ready
}

@test "clients that arrive as apps fall asleep lose no request in 100 cycles" {
	need python3 node
	python3 "$TESTS_DIR/soak/sleep.py" 100
}
