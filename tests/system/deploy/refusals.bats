# With no settings, a deploy refuses a release that looks ready but is bad. tests/soak/bad_releases.py has many more.

load ../../lib/common

setup() {
	common_setup
	plain_build_only
	need node curl jq python3
	free_port
	export BROOD_STATE_DIR=$T/state
	COMMAND='node app.js'
	KEYS=()
}

teardown() {
	brood shutdown --all
	common_teardown
}

# release N [CODE]: points `current` to a new release, whose CODE runs before it listens.
release() {
	mkdir -p "r$1"
	cat > "r$1/app.js" << END
const fs = require('fs'), net = require('net');
let status = 200, delay = 0;
const server = require('http').createServer((q, r) => setTimeout(() => r.writeHead(status).end('$1'), delay));
let listen = () => server.listen($PORT, '127.0.0.1');
const when = (file, f) => setInterval(() => fs.existsSync('$T/' + file) && (fs.unlinkSync('$T/' + file), f()), 50);
${2:-}
listen();
END
	echo "new (require('worker_threads').Worker)(__dirname + '/app.js');" > "r$1/thread.js"
	ln -sfn "r$1" current
	printf '%s\n' '[app:web]' "command = $COMMAND" 'directory = current' "workers = ${WORKERS:-1}" \
		'stall_after = 10s' "${KEYS[@]}" > brood.conf
}

answer_is() {
	[ "$(curl -sf --max-time 20 "http://127.0.0.1:$PORT/")" = "$1" ]
}

ready_is() {
	[ "$(brood status --json | jq '.apps[0].ready')" = "$1" ]
}

# Sends visitors until the test ends, and appends their statuses to the file "visits".
visit() {
	spawn python3 -c 'import http.client, sys, time
while True:
    try:
        c = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=60)
        c.request("GET", "/")
        status = c.getresponse().status
    except (OSError, http.client.HTTPException):
        status = 0
    print(status, file=open("visits", "a"))
    time.sleep(0.02)' "$PORT"
	retry_until 60 has_visits 60
}

has_visits() {
	[ -e visits ] && [ "$(wc -l < visits)" -ge "$1" ]
}

start_release_1() {
	release 1 "$@"
	brood deploy
	retry_until 60 answer_is 1
}

# Leaves a deploy waiting for a release that answers 500, for up to an hour.
deploy_into_trouble() {
	KEYS=('ready_timeout = 1h' 'min_uptime = 3s')
	start_release_1
	visit
	release 2 'status = 500'
	(brood deploy > said 2>&1 || echo "exit $?" >> said) 3>&- &
	retry_until 60 grep -q 'mostly answers 5xx; waiting' said
}

@test "a release that answers 500 is refused, and its other workers never start" {
	WORKERS=2 KEYS=('min_uptime = 3s')
	start_release_1
	visit
	release 2 "status = 500; fs.appendFileSync('$T/starts', 'x')"
	run -1 brood deploy
	[[ $output == *"mostly answers 5xx; waiting"*"responses were 5xx"* ]]
	[ "$(cat starts)" = x ]
	retry_until 60 answer_is 1
}

@test "a stop ends the wait for a release in trouble" {
	deploy_into_trouble
	brood stop web
	retry_until 20 grep -q 'exit 1' said
	grep -q 'stopped by an operator' said
}

@test "a rollback ends the wait for a release in trouble" {
	deploy_into_trouble
	brood rollback
	retry_until 20 grep -q 'exit 1' said
	retry_until 60 answer_is 1
}

@test "a new deploy ends the wait for a release in trouble" {
	deploy_into_trouble
	release 3
	brood deploy
	answer_is 3
	brood events | grep -q 'superseded by a newer deploy'
}

# refuses_server_that_exits [CODE]: CODE runs just before the exit.
refuses_server_that_exits() {
	COMMAND="sh -c '${PRELUDE:-}node app.js; sleep 1000'"
	KEYS+=('min_uptime = 1h' 'ready_timeout = 20s' 'stop_timeout = 2s')
	start_release_1
	release 2 "server.on('listening', () => setTimeout(() => { ${1:-}; process.exit(1) }, 3000))"
	run -1 brood deploy --timeout 2m
	[[ $output == *"its server has exited, but its command is still running"* ]]
	answer_is 1
}

@test "a release is refused if its server exits behind a script" {
	refuses_server_that_exits
}

@test "so it is at the address of listen" {
	KEYS=("listen = 127.0.0.1:$PORT")
	refuses_server_that_exits
}

@test "the script's copy of that socket does not hide a server that is slow to exit" {
	KEYS=("listen = 127.0.0.1:$PORT")
	refuses_server_that_exits 'fs.closeSync(server._handle.fd);
		Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2500)'
}

@test "a helper that the script has detached does not pass for its server" {
	KEYS=("listen = 127.0.0.1:$PORT")
	PRELUDE='(sleep 1000 &); ' refuses_server_that_exits
}

@test "a Node.js release is refused if it closes its server and lives on" {
	KEYS=('min_uptime = 1h' 'stop_timeout = 2s')
	start_release_1
	visit
	release 2 "setInterval(() => {}, 1000); server.once('request', () => setTimeout(() => server.close(), 300))"
	run -1 brood deploy
	[[ $output == *"it has closed its only server"* ]]
	answer_is 1
}

@test "a worker that has closed its server is not ready until it listens again" {
	start_release_1 "when('close', () => server.close()); when('open', listen)"
	# A predecessor that kept its port shows that the app is a server.
	old=$(brood pid web.0)
	brood deploy
	retry_until 60 ended "$old"
	touch close
	retry_until 30 ready_is 0
	run brood why web
	[[ $output == *"it has closed its only server"* ]]
	touch open
	retry_until 30 ready_is 1
	answer_is 1
}

@test "a server that exits later behind a script is not ready until the script restarts it" {
	COMMAND="sh -c 'node app.js; until [ -e $T/again ]; do sleep 0.1; done; node app.js'"
	start_release_1 "when('exit', () => process.exit(1))"
	sed -i '/^stall_after/d' brood.conf
	brood deploy
	retry_until 30 worker_is_older_than 6000
	touch exit
	retry_until 30 test ! -e exit
	spawn curl -s --max-time 60 -o waited "http://127.0.0.1:$PORT/"
	retry_until 60 has_lost_server
	ready_is 0
	touch again
	retry_until 60 ready_is 1
	retry_until 60 grep -qx 1 waited
}

worker_is_older_than() {
	[ "$(brood status --json | jq '.apps[0].slots[0].worker.uptime_ms')" -gt "$1" ]
}

has_lost_server() {
	brood events --json | grep -q '"server_gone"'
}

@test "a helper that tests the port before the server starts fails no deploy" {
	echo "import socket; socket.create_server(('127.0.0.1', $PORT)).close()" > test.py
	COMMAND="sh -c 'python3 $T/test.py; sleep 3; node app.js'"
	start_release_1
	for n in 2 3 4; do
		KEYS=("ready = $([ $n = 3 ] && echo listening || echo auto)")
		release $n
		brood deploy
		answer_is $n
	done
}

@test "a Node.js app that tests its port fails no deploy" {
	local code="const serve = listen;
		listen = () => { const s = net.createServer().listen($PORT, '127.0.0.1', () => s.close(() => setTimeout(serve, 3000))) }"

	start_release_1 "$code"
	release 2 "$code"
	brood deploy
	answer_is 2
}

@test "a Node.js app that closes a startup page before its server listens fails no deploy" {
	local code="const serve = listen, page = require('http').createServer((q, r) => r.end('wait'));
		page.once('request', () => setTimeout(() => { page.close(); setTimeout(serve, 2500) }, 300));
		listen = () => page.listen($PORT, '127.0.0.1')"

	KEYS=('min_uptime = 3s')
	start_release_1
	visit
	release 2 "$code"
	brood deploy
	retry_until 60 answer_is 2
}

# deploys_job SOCKET: the job has that socket only while it starts.
deploys_job() {
	KEYS=('min_uptime = 2s' 'ready_timeout = 10s')
	for n in 1 2; do
		release $n "setInterval(() => {}, 1000);
			listen = () => { const s = $1; s.on('listening', () => setTimeout(() => s.close(() => console.log('closed $n')), 500)) }"
		brood deploy
		retry_until 30 has_logged "closed $n"
	done
}

has_logged() {
	brood logs web | grep -q "$1"
}

@test "a job that opens a port while it starts fails no deploy, and stays ready" {
	deploys_job "net.createServer().listen($PORT, '127.0.0.1')"
	ready_is 1
}

@test "a job stays ready after it closes a port that the kernel chose" {
	deploys_job "net.createServer().listen(0, '127.0.0.1')"
	ready_is 1
}

@test "a job stays ready after it closes a UDP socket" {
	deploys_job "require('dgram').createSocket('udp4').bind($PORT, '127.0.0.1')"
	ready_is 1
}

@test "a launcher may pass the socket of listen on under another number, and exit" {
	cat > launch.py << END
import socket, subprocess
subprocess.Popen(["python3", "$T/serve.py"], stdin=socket.create_server(("127.0.0.1", $PORT)))
END
	cat > serve.py << END
import socket
s = socket.socket(fileno=0)
s.setblocking(True)
while True:
    s.accept()[0].close()
END
	COMMAND="sh -c 'python3 $T/launch.py; sleep 1000'"
	KEYS=("listen = 127.0.0.1:$PORT" 'min_uptime = 3s' 'stop_timeout = 2s')
	for n in 1 2; do
		release $n
		brood deploy
	done
	ready_is 1
}

deploys_server_in_thread() {
	COMMAND='node thread.js'
	WORKERS=2
	start_release_1 'delay = 50'
	visit
	release 2 'delay = 50'
	brood deploy
	answer_is 2
	release 3 'throw new Error("no such column")'
	run -1 brood deploy
	answer_is 2
	[ "$(sort -u visits)" = 200 ]
	run -1 grep -c stop_escalated <(brood events --json)
}

@test "a server in a worker thread loses no request in a deploy, and outlives a broken release" {
	deploys_server_in_thread
}

@test "so it does with balance = dispatch" {
	KEYS=('balance = dispatch')
	deploys_server_in_thread
}

@test "a thread still listens if the main thread is waiting for it" {
	echo "require('./current/thread.js'); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)" > blocked.js
	COMMAND="node $T/blocked.js"
	KEYS=('ready = delay:100ms' 'stop_timeout = 1s')
	start_release_1
}

@test "ready = http: is strict on a UNIX socket" {
	KEYS=("listen = unix:$T/web.sock" 'ready = http:/' 'ready_timeout = 5s')
	release 1 "status = 500; listen = () => server.listen('$T/web.sock')"
	run -1 brood deploy
	[[ $output == *500* ]]
}
