# With mode = single, a Node.js app is the cluster primary. Endless connections do not hold up its
# successor, but requests finish.

load ../lib/common
load ../lib/state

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
