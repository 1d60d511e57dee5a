# Real servers that look ready before their release has loaded, on sockets that their workers share.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	plain_build_only
	need curl jq
	NAME=web
	export BROOD_STEER_SWAP=no PYTHONDONTWRITEBYTECODE=1 npm_config_update_notifier=false
	CURL=(--unix-socket "$T/web.sock" http://localhost/)
	echo old > release
}

teardown() {
	brood shutdown --all
	common_teardown
}

answer_is() {
	[ "$(curl -s --max-time 60 "${CURL[@]}")" = "$1" ]
}

# judges_releases COMMAND KEY...: the release "bad" never serves.
judges_releases() {
	local keys=('[app:web]' "command = $1" 'workers = 1' 'stop_timeout = 2s' 'max_generations = 3' "${@:2}")

	printf '%s\n' "${keys[@]}" > web.conf
	brood apply -c web.conf
	retry_until 120 answer_is old
	echo bad > release
	printf '%s\n' "${keys[@]}" 'ready_timeout = 10s' > web.conf
	run -1 brood deploy -c web.conf
	[[ $output == *"the previous version is still running"* ]]
	answer_is old
	echo new > release
	printf '%s\n' "${keys[@]}" > web.conf
	brood deploy -c web.conf
	retry_until 60 left_all
	answer_is new
}

write_wsgi_app() {
	cat > app.py << 'END'
import time
release = open("release").read().strip()
while release == "bad":
    time.sleep(1)
def wsgi(environ, start):
    start("200 OK", [])
    return [release.encode()]
END
}

# write_node_app STATEMENT: the app listens by calling listen(WHERE), and the bad release never does.
write_node_app() {
	cat > app.js << END
const fs = require('fs'), release = fs.readFileSync('release', 'utf8').trim();
const server = require('http').createServer((request, response) => response.end(release));
const listen = (...where) => release === 'bad' ? setInterval(() => {}, 1000) : server.listen(...where);
$1
END
}

@test "gunicorn hangs while it loads, on a UNIX socket" {
	need gunicorn
	unset BROOD_STEER_SWAP
	write_wsgi_app
	judges_releases "gunicorn -b unix:$T/web.sock app:wsgi"
}

@test "gunicorn hangs while it loads, on a port without steering" {
	need gunicorn
	CURL=("http://127.0.0.1:$PORT/")
	write_wsgi_app
	judges_releases "gunicorn -b 127.0.0.1:$PORT app:wsgi"
}

@test "Puma's workers crash at once, on a UNIX socket" {
	need puma
	cat > config.ru << 'END'
release = File.read("release").strip
raise "broken" if release == "bad"
run ->(env) { [200, {}, [release]] }
END
	judges_releases "puma -e production -w 2 -b unix://$T/web.sock" "listen = unix:$T/web.sock"
}

@test "Node.js behind npm binds its own path" {
	need node npm
	echo '{"scripts": {"start": "node app.js"}}' > package.json
	write_node_app "fs.rmSync('web.sock', {force: true}); listen('$T/web.sock');"
	judges_releases 'npm start'
}

@test "behind npm, a UNIX socket that precedes the port stays private" {
	need node npm
	CURL=("http://127.0.0.1:$PORT/")
	echo '{"scripts": {"start": "node app.js"}}' > package.json
	for path in "'$T/ipc.sock'" "'$T/' + require('crypto').randomBytes(4).toString('base64url')"; do
		write_node_app "const path = $path, net = require('net');
			fs.rmSync(path, {force: true});
			net.createServer((client) => client.end(release)).listen(path, () =>
				net.connect(path).on('data', (text) => text == release && listen($PORT, '127.0.0.1')));"
		brood start -a web -n 1 -- npm start
		for release in 1 2 3; do
			retry_until 60 answer_is "$(< release)"
			echo "$release" > release
			ctl reload web
			retry_until 60 left_all
		done
		brood delete web
	done
}

@test "ready_assumed waives the report, and waits for the port" {
	need node
	CURL=("http://127.0.0.1:$PORT/")
	write_node_app "fs.writeFileSync('loading', '');
		const poll = setInterval(() => {
			if (!fs.existsSync('blocked'))
				clearInterval(poll), listen($PORT, '127.0.0.1');
		}, 20);"
	brood start -a web -n 1 --set ready=channel --set ready_timeout=100ms --set ready_assumed=yes app.js
	retry_until 60 answer_is old
	old=$(pids)
	echo new > release
	rm loading
	touch blocked
	spawn ctl reload web
	retry_until 60 test -e loading
	sleep 2 # lets ready_timeout and the trial of a release pass
	[ "$(pids)" = "$old" ]
	answer_is old
	rm blocked
	wait "$SPAWNED"
	retry_until 60 left_all
	answer_is new
}

@test "a health check fails once a Node.js app has closed its server, with or without steering" {
	need node
	CURL=("http://127.0.0.1:$PORT/")
	write_node_app "listen($PORT, '127.0.0.1');
		process.on('SIGHUP', () => server.close());
		setInterval(() => {}, 1000);"
	for swap in no ''; do
		BROOD_STEER_SWAP=$swap brood start -a web -n 1 --set probe=http:/ --set probe_interval=100ms \
			--set stop_timeout=2s app.js
		old=$(pids)
		kill -HUP "$old"
		retry_until 60 ended "$old"
		[[ $(ctl events) == *"it has closed its port"* ]]
		retry_until 60 answer_is old
		brood delete web
	done
}
