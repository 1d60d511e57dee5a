# With mode = single, a Node.js app is the cluster primary. Endless connections do not hold up its
# successor, but requests finish.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need node curl
	NAME=web
	cat > chat.js <<- 'END'
		const fs = require('fs'), port = process.argv[2];
		const whenReleased = (f) => fs.existsSync('released') ? f() : setTimeout(whenReleased, 20, f);

		require('net').createServer((socket) => socket.once('data', () => {
			fs.writeFileSync('raw.open', '');
			whenReleased(() => socket.end('HTTP/1.0 200 OK\r\n\r\nfinished'));
		})).listen(port, '127.0.0.2');
		require('http').createServer((request, response) => {
			fs.writeFileSync(`.${request.url}.open`, '');
			if (request.url === '/events')
				response.writeHead(200, {'Content-Type': 'text/event-stream'}).write(':\n\n');
			else
				whenReleased(() => response.end('finished'));
		}).on('upgrade', () => fs.writeFileSync('websocket.open', '')).listen(port, '127.0.0.1');
	END
	brood start -a web --single --set stop_timeout=1h -- node chat.js "$PORT"
	OLD=$(slot_pid 0)
}

teardown() {
	kill "${PIDS[@]}" 2> /dev/null || true
	ctl shutdown > /dev/null 2>&1 || true
	common_teardown
}

# connect NAME HOST [CURL-OPTION...]: the response goes to the file NAME.
connect() {
	spawn curl -s --retry 20 --retry-connrefused -o "$1" "http://$2:$PORT/$1" "${@:3}"
	retry_until 30 test -e "$1.open"
}

# outlasts_websocket NAME HOST: the request is still in flight when an idle connection is closed.
outlasts_websocket() {
	local idle

	connect websocket 127.0.0.1 -H 'Connection: Upgrade' -H 'Upgrade: websocket'
	exec {idle}<> "/dev/tcp/127.0.0.1/$PORT"
	connect "$@"
	ctl reload --no-wait
	timeout 60 cat <&"$idle"
	touch released
	retry_until 60 ended "$OLD"
	retry_until 20 grep -qs finished "$1"
}

@test "a reload waits for a request, but not for a WebSocket" {
	outlasts_websocket slow 127.0.0.1
}

@test "it also waits for a connection that is not HTTP" {
	outlasts_websocket raw 127.0.0.2
}

@test "a restart does not wait for the end of an event stream" {
	connect events 127.0.0.1
	ctl restart --no-wait web
	retry_until 60 ended "$OLD"
}

@test "it is the primary and has process.send(), unless take or node_primary says otherwise" {
	cat > role.js <<- 'END'
		const fs = require('fs'), role = require('cluster').isPrimary ? 'primary' : 'worker';

		process.on('message', (message) => fs.writeFileSync('message', message.data));
		require('http').createServer((request, response) => response.end(role))
			.listen(JSON.parse(process.argv[2]), () => process.send('ready'));
	END
	brood delete web
	for address in "$PORT" '{"fd":3}'; do
		brood start -a web --single -l "127.0.0.1:$PORT" --set node_primary=no -- node role.js "$address"
		[ "$(get /)" = worker ]
		brood deploy web --set node_primary=auto
		[ "$(get /)" = primary ]
		brood upgrade
		brood send web '"hello"'
		retry_until 20 grep -qs hello message
		rm message
		brood deploy web --set take=node
		[ "$(get /)" = worker ]
		brood delete web
	done
}

# Two clients take turns, so the app always has a request in flight.
reload_under_load() {
	local old

	cat > slow.js <<- 'END'
		require('http').createServer((request, response) => setTimeout(() => response.end('ok'), 200))
			.listen(process.argv[2]);
	END
	cat > clients.js <<- 'END'
		const fs = require('fs'), to = process.argv[2];
		const ask = () => require('http').get({agent: false, ...isNaN(to) ? {socketPath: to} :
		    {host: '127.0.0.1', port: to}}, (response) => {
			response.resume();
			fs.writeFileSync('answered', '');
			if (!fs.existsSync('enough'))
				ask();
		});

		[0, 100].forEach((ms) => setTimeout(ask, ms));
	END
	brood delete web
	brood start -a web --single --set stop_timeout=1h -- node slow.js "$1"
	old=$(slot_pid 0)
	spawn node clients.js "$1"
	retry_until 20 test -e answered
	ctl reload --no-wait
	retry_until 60 ended "$old"
	touch enough
	wait "$SPAWNED"
}

@test "a busy app on a UNIX socket loses no request in a reload" {
	reload_under_load "$T/web.sock"
}

@test "a busy app on an unsteered port loses no request in a reload" {
	export BROOD_STEER_SWAP=no
	reload_under_load "$PORT"
}

@test "without interception, it stays a cluster worker, so that the master holds its port" {
	need_facility users
	need setpriv
	open_to_all
	mkdir nobody
	chown 65534 nobody
	free_port
	cat > role.js <<- END
		require('http').createServer((request, response) => response.end(String(require('cluster').isWorker)))
			.listen($PORT, '127.0.0.1');
	END
	printf '%s\n' '[master]' "run_dir = $T/nobody" '[app:web]' "command = node $T/role.js" \
		'mode = single' 'no_new_privs = no' > nobody.conf
	chmod 0644 nobody.conf role.js
	spawn setpriv --reuid 65534 --regid 65534 --clear-groups broodd -c "$T/nobody.conf"
	retry_until 30 answers "$PORT"
	[ "$(get /)" = true ]
	kill "$SPAWNED"
	wait "$SPAWNED"
}

# write_diary CODE: the app appends a line to the file "diary" for each way in which it notices its end.
write_diary() {
	cat > diary.js <<- END
		const fs = require('fs'), note = (line) => fs.appendFileSync('diary', line + '\\n');
		const serve = (at) => require('http').createServer((request, response) => response.end('ok'))
			.on('close', () => note('close')).listen(at, () => process.send('ready'));

		process.on('exit', (code) => note('exit ' + code));
		$1
	END
	brood delete web
}

# ends_with LINES COMMAND...: the command replaces or stops the app, which writes these lines.
ends_with() {
	local old

	old=$(slot_pid 0)
	: > diary
	ctl "${@:2}"
	retry_until 60 ended "$old"
	diff <(xargs -n 1 <<< "$1" | sort) <(xargs -n 1 < diary | sort)
}

@test "without a signal handler, it exits by itself in a reload and a stop, on any socket" {
	write_diary "serve(process.argv[2]); process.on('disconnect', () => (note('disconnect'), process.send('late')))"
	for address in "$PORT" "$T/web.sock"; do
		brood start -a web --single -- node diary.js "$address"
		ends_with 'close disconnect exit 0' reload web
		ends_with 'close disconnect exit 0' stop web
		brood delete web
	done
}

@test "without a port, it is disconnected too" {
	write_diary "process.on('disconnect', () => note('disconnect')); process.send('ready')"
	brood start -a web --single -l none -- node diary.js
	ends_with 'disconnect exit 0' stop web
}

@test "a signal handler finds the server and the channel open" {
	write_diary "const server = serve($PORT);
		process.on('SIGTERM', () => (note(server.listening && process.connected), process.exit()))"
	brood start -a web --single -- node diary.js
	ends_with 'true exit 0' stop web
}

@test "a stop_command finds the app running" {
	write_diary "serve($PORT); process.on('SIGUSR2', () => (note('saved'), process.exit()))"
	# shellcheck disable=SC2016 # the command's shell expands it
	printf '%s\n' 'kill -USR2 $MAINPID' 'until grep -q exit diary; do sleep 0.1; done' > stop.sh
	brood start -a web --single --set 'stop_command=sh stop.sh' -- node diary.js
	ends_with 'saved exit 0' stop web
}

@test "it gets the address of listen whichever host it asks for, and a second server gets its own" {
	write_diary "for (const host of process.argv.slice(2)) require('http')
		.createServer((request, response) => response.end(host)).listen($PORT, host)"
	brood start -a web --single -l "127.0.0.2:$PORT" -- node diary.js 127.0.0.1 127.0.0.3
	for _ in started reloaded; do
		[ "$(curl -s "http://127.0.0.2:$PORT/")" = 127.0.0.1 ]
		[ "$(curl -s --retry 20 --retry-connrefused "http://127.0.0.3:$PORT/")" = 127.0.0.3 ]
		run ! answers
		ctl reload web
	done
}

answers_at() {
	[ "$(curl -s --max-time 20 "http://$1:$PORT/")" = "$1" ]
}

@test "a server that asks for the host of listen gets it, even if another one was first" {
	write_diary "for (const host of ['127.0.0.2', '127.0.0.1']) require('http')
		.createServer((request, response) => response.end(host)).listen($PORT, host)"
	brood start -a web --single -l "127.0.0.1:$PORT" -- node diary.js
	retry_until 60 answers_at 127.0.0.2
	retry_until 20 ready_is 1
	ctl reload web
	for host in 127.0.0.{1,1,1,2}; do
		answers_at "$host"
	done
	[ "$(app_field .starts)" = 3 ]
}

@test "listen = * is not narrowed to IPv4 for it" {
	need_facility ipv6
	write_diary "serve({port: $PORT, host: '0.0.0.0'})"
	brood start -a web --single -l "*:$PORT" -- node diary.js
	[ "$(curl -s "http://[::1]:$PORT/")" = ok ]
}
