# The same promises for every way of starting a worker: it runs the right release, no client reaches
# it before it has passed its health check, and a command that waits for a broken release fails.

load ../../lib/common

# Both servers open their own port, and answer 503 until they have had three health checks.
write_servers() {
	cat > "$1/web.js" <<- 'END'
		const fs = require('fs'), name = fs.readFileSync(__dirname + '/name', 'utf8').trim();
		let checks = 0;
		if (name === 'broken') throw new Error('no database');
		process.on('SIGUSR2', () => process.exit(0));
		require('http').createServer((q, r) => {
			checks += q.url === '/health';
			r.writeHead(checks < 3 ? 503 : 200).end(checks < 3 ? 'early' : name + process.env.MARK);
		}).listen(+process.env.APP_PORT, '127.0.0.1');
	END
	cat > "$1/web.py" <<- 'END'
		import http.server, os, pathlib, signal
		name, checks = (pathlib.Path(__file__).resolve().parent / "name").read_text().strip(), [0]
		assert name != "broken", "no database"
		signal.signal(signal.SIGUSR2, lambda *_: os._exit(0))
		def answer(self): checks[0] += self.path == "/health"; warm = checks[0] >= 3; self.send_response(200 if warm else 503); self.end_headers(); self.wfile.write((name + os.environ["MARK"] if warm else "early").encode())
		Handler = type("Handler", (http.server.BaseHTTPRequestHandler,), {"do_GET": answer, "log_message": lambda *_: None})
		http.server.HTTPServer.request_queue_size = 128
		http.server.HTTPServer(("127.0.0.1", int(os.environ["APP_PORT"])), Handler).serve_forever()
	END
}

# release NAME: points the link "current" to a new release, which has its own environment file.
release() {
	mkdir "$T/$1"
	echo "$1" > "$T/$1/name"
	echo "MARK=-$1" > "$T/$1/.env"
	write_servers "$T/$1"
	ln -sfn "$1" "$T/current"
}

# serve COMMAND [SETTING...]
serve() {
	need curl "${1%% *}"
	release 1
	{
		printf '[app:web]\ncommand = %s\n' "$1"
		printf '%s\n' "directory = $T/current" "env_file = $T/current/.env" 'workers = 2' \
			'ready = http:/health' "${@:2}" '[env:web]' "APP_PORT = $PORT"
	} | write_conf
	start_master
}

is_settled() {
	[ "$(json_of '.apps[0].leaving' status)" = 0 ] && all_ready
}

is_asleep() {
	[ "$(json_of '.apps[0].state' status) $(json_of '.apps[0].leaving' status)" = 'sleeping 0' ]
}

are_gone() {
	local pid

	for pid; do [ ! -e "/proc/$pid" ] || return 1; done
}

# signal_workers SIGNAL: returns when the master has reaped them all.
signal_workers() {
	local pids

	mapfile -t pids < <(ctl pid web | tr ' ' '\n')
	kill "-$1" "${pids[@]}"
	retry_until 30 are_gone "${pids[@]}"
}

# Starts clients that connect while the workers start.
send_clients() {
	clients=()
	for i in 1 2 3 4 5 6; do
		curl -s -m 60 "http://127.0.0.1:$PORT/" > "$T/answer.$i" 3>&- &
		clients+=($!)
	done
}

# clients_get RELEASE
clients_get() {
	for i in 1 2 3 4 5 6; do
		wait "${clients[i - 1]}"
		[ "$(cat "$T/answer.$i")" = "$1-$1" ] ||
			{ echo "client $i got $(cat "$T/answer.$i"), not release $1" && false; }
	done
	retry_until 30 is_settled
}

serves() {
	send_clients
	clients_get "$1"
}

# Each row: the release that the link moves to first, the step, and the release that has to serve.
walk() {
	local link step wanted

	while read -r -u 4 link step wanted; do
		echo "$step with the link at $link"
		[ "$link" = - ] || release "$link"
		case $step in
		crash) signal_workers KILL ;;
		exit) signal_workers USR2 ;;
		scale) ctl scale web +1 ;;
		start)
			ctl stop web
			ctl start web
			;;
		restart)
			ctl restart web --no-wait
			retry_until 30 is_replaced "$wanted"
			;;
		*) ctl "$step" web ;;
		esac
		serves "$wanted"
	done 4<<- END
		2 reload 2
		3 crash 2
		- scale 2
		- exit 3
		- crash 3
		- rollback 2
		- exit 2
		4 start 4
		5 restart 5
		- rollback 4
	END
}

# Fails the test if a client is refused or reaches an unready worker.
is_replaced() {
	local answer

	answer=$(curl -s -m 60 "http://127.0.0.1:$PORT/") || answer=refused
	[[ $answer == [0-9]-[0-9] ]] || echo "$answer" >> "$T/faults"
	[ "$answer" = "$1-$1" ]
}

@test "Node.js: every way of starting a worker passes the gate with the right release" {
	serve 'node web.js'
	walk
	[ ! -e "$T/faults" ]
}

@test "a program that binds: every way of starting a worker passes the gate with the right release" {
	need_facility migration
	serve 'python3 web.py'
	walk
	[ ! -e "$T/faults" ]
}

@test "the client that wakes an app waits for its health check, and gets the release that was serving" {
	serve 'node web.js' 'idle_stop = 1s'
	retry_until 30 is_asleep
	release 2
	send_clients
	for pid in "${clients[@]}"; do wait "$pid"; done
	[ "$(cat "$T"/answer.*)" = 1-11-11-11-11-11-1 ]
}

@test "a worker that exits with 0 falls back when the linked release cannot start" {
	serve 'node web.js'
	release broken
	signal_workers USR2
	serves 1
	log_has rollout_failed\|'linked release'
}

@test "restart, start and scale fail soon with the last words, and a start then takes the fixed release" {
	serve 'python3 web.py' 'restart_delay = 3s'
	release broken
	for command in 'restart web' 'start web' 'scale web 3'; do
		# shellcheck disable=SC2086 # several words
		run timeout 60 brood -i "$NAME" $command
		[ "$status" -eq 1 ]
		[[ $output == *'no database'* ]]
	done
	release 2
	ctl start web
	serves 2
	ctl rollback web
	serves 1
}
