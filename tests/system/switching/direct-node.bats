# What a Node.js program gets from a PM2 or supervisord file that is run directly.

load ../../lib/common

setup() {
	common_setup
	need node
	unset NODE_OPTIONS NODE_PATH
	mkdir "$T/shop"
	cd "$T/shop" || return
	cat > server.js << END
process.on('SIGHUP', async () => { throw new Error('no mail'); });
const facts = {...process.env, primary: require('cluster').isPrimary, args: process.argv.slice(2)};
require('http').createServer((request, response) => {
	response.statusCode = request.url === '/cart' ? 500 : 200;
	response.end(String(facts[request.url.slice(1)]));
}).listen($PORT, '127.0.0.1', () => process.send && process.send('ready'));
END
}

teardown() {
	brood shutdown --all
	common_teardown
}

# app FIELDS: writes an ecosystem file for the app "web"
app() {
	echo "module.exports = {apps: [{name: 'web', script: 'server.js', $1}]};" > ecosystem.config.js
}

deploy() {
	brood reload ecosystem.config.js --timeout 5m "$@"
}

# fact_is NAME VALUE
fact_is() {
	retry_until 30 answers && [ "$(get "/$1" | tail -n 1)" = "$2" ]
}

# prints TEXT COMMAND...
prints() {
	[[ $("${@:2}" 2>&1) == *"$1"* ]]
}

@test "the file sees a remembered --env, and an undefined value hides the one in env" {
	app "script: process.argv[5] === 'live' ? 'server.js' : 'missing.js',
		env: {DB: 'scratch'}, env_live: {DB: undefined}"
	deploy --env live
	run -0 deploy
	[[ $output != *missing.js* ]]
	fact_is DB undefined
}

@test "a line runs in bash, and npm stays npm" {
	need npm
	echo 'export DB=live' > settings
	app "script: 'source ./settings; node server.js {a,b}'"
	deploy
	fact_is DB live
	fact_is args a,b
	echo '{"version": "1.2.3", "scripts": {"start": "node server.js"}}' > package.json
	app "script: 'npm', args: 'start', env: {npm_config_update_notifier: false}"
	deploy
	fact_is npm_package_version 1.2.3
}

@test "take in a brood object makes a cluster worker of an app that starts through npm" {
	need npm
	echo '{"scripts": {"start": "node server.js"}}' > package.json
	app "script: 'npm', args: 'start', env: {npm_config_update_notifier: false}, brood: {take: 'node'}"
	deploy
	fact_is primary false
}

@test "an app gets npm's PATH and variables when npm is bypassed, and a restart reads the new version" {
	need npm
	echo '{"name": "shop", "version": "1.2.3", "config": {"db": {"port": 5}}, "scripts": {"serve": "node server.js"}}' \
		> package.json
	app "script: 'npm', args: 'run serve', exec_mode: 'cluster', env: {PATH: process.env.PATH + ':/mine'}"
	deploy
	fact_is primary false
	fact_is npm_package_name shop
	fact_is npm_package_version 1.2.3
	fact_is npm_package_config_db_port 5
	fact_is npm_lifecycle_event serve
	fact_is npm_bypassed_script undefined
	[[ $(get /PATH | tail -n 1) == "$(pwd -P)/node_modules/.bin:"*:/mine ]]
	sed -i s/1.2.3/1.3.0/ package.json
	brood restart web
	fact_is npm_package_version 1.3.0
}

@test "Yarn is not bypassed in a project with Plug'n'Play" {
	echo '{"scripts": {"start": "node server.js"}}' > package.json
	app "script: 'yarn', args: 'start'"
	prints 'command = node server.js' brood import ecosystem.config.js
	# In a workspace, the file is further up.
	touch ../.pnp.cjs
	prints 'command = yarn start' brood import ecosystem.config.js
}

@test "a reload switches between cluster and fork mode, and why sees a fork-mode app" {
	app "instances: 2"
	deploy
	echo 'throw new Error("bad")' > bad.js
	app "script: 'bad.js'"
	run -1 deploy
	fact_is primary false
	app ""
	deploy
	fact_is primary true
	fact_is NODE_OPTIONS undefined
	fact_is BROOD_NODE_FEATURES undefined
	for _ in {1..30}; do
		get /cart > /dev/null || true
	done
	retry_until 30 prints /cart brood why web
	app "instances: 2"
	deploy
	fact_is primary false
}

@test "a server that does not speak HTTP survives a rejection after its first client" {
	need curl
	cat > server.js <<- END
		require('net').createServer((client) => client.on('error', () => {}).once('data', async () => {
			client.end('HTTP/1.0 200 OK\\r\\n\\r\\n');
			throw new Error('no mail');
		})).listen($PORT, '127.0.0.1');
	END
	app "instances: 1"
	deploy
	pid=$(brood pid web)
	curl -sf -m 60 "http://127.0.0.1:$PORT/"
	retry_until 30 prints 'Unhandled rejection: Error: no mail' brood logs web --nostream
	[ "$(brood pid web)" = "$pid" ]
}

@test "so does one with server-sent events, a WebSocket over TLS, or HTTP/2" {
	need curl openssl
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost \
		-keyout key.pem -out cert.pem
	cat > server.js <<- END
		const fs = require('fs'), tls = {key: fs.readFileSync('key.pem'), cert: fs.readFileSync('cert.pem')};
		const way = fs.readFileSync('way', 'utf8').trim(), head = 'HTTP/1.1 101 OK\\r\\n\\r\\n';
		const serve = (q, r) => r.on('error', () => {}).write(head, async () => { throw new Error(way); });
		({
			stream: () => require('https').createServer(tls, (q, r) =>
				serve(q, r.writeHead(200, {'Content-Type': 'text/event-stream'}))),
			websocket: () => require('https').createServer(tls).on('upgrade', serve),
			http2: () => require('http2').createSecureServer(tls, serve),
		})[way]().listen($PORT, '127.0.0.1');
	END
	app "instances: 1"
	for way in stream websocket http2; do
		echo $way > way
		deploy
		pid=$(brood pid web)
		upgrade=()
		[ $way != websocket ] || upgrade=(-H 'Connection: Upgrade' -H 'Upgrade: websocket')
		spawn curl -sk -m 60 "${upgrade[@]}" "https://127.0.0.1:$PORT/"
		retry_until 30 prints "Unhandled rejection: Error: $way" brood logs web --nostream
		[ "$(brood pid web)" = "$pid" ]
		kill "$SPAWNED" || :
	done
}

@test "a rejection in the first request is not fatal" {
	need curl
	cat > server.js <<- END
		require('http').createServer(async (q, r) => {
			setTimeout(() => r.end('slow'), 600);
			throw new Error('no mail');
		}).listen($PORT, '127.0.0.1');
	END
	app "instances: 1"
	deploy
	[ "$(curl -s -m 60 "http://127.0.0.1:$PORT/")" = slow ]
	retry_until 30 prints 'Unhandled rejection: Error: no mail' brood logs web --nostream
}

@test "a release that rejects and serves nobody fails its reload, unless node_args allows it" {
	app "instances: 1"
	deploy
	pid=$(brood pid web)
	cat > server.js <<- END
		require('http').createServer(async (q, r) => r.end(q.user.name))
			.listen($PORT, '127.0.0.1', () => process.send('ready'));
		// Without keep-alive, or an early request would tie the later ones to the old worker.
		setInterval(() => require('http').get('http://127.0.0.1:$PORT/', {agent: false}).on('error', () => {}), 100);
	END
	run -1 deploy --set min_uptime=5m
	[[ $output == *'add --unhandled-rejections=warn to node_args'* ]]
	[ "$(brood pid web)" = "$pid" ]
	app "instances: 1, node_args: '--unhandled-rejections=warn'"
	deploy --set min_uptime=1s
}

@test "so does one that throws after its header, or in a POST, but not one that is receiving an upload" {
	app "instances: 1"
	deploy
	# release HANDLER CLIENT: the release is its own only visitor.
	release() {
		cat > server.js <<- END
			require('http').createServer(async (q, r) => { $1; q.user.name; }).listen($PORT, '127.0.0.1', () => {
				process.send('ready');
				setTimeout(() => require('http').request('http://127.0.0.1:$PORT/', {method: 'POST'})
					.on('error', () => {}).$2, 300);
			});
		END
	}
	for bad in "r.write('<html>')|end('a=1')" "|end('a=1')" "|end('a'.repeat(1e6))"; do
		release "${bad%|*}" "${bad#*|}"
		run -1 deploy --set min_uptime=30s
		[[ $output == *'logged an unhandled rejection and served no request'* ]]
	done
	release '' "write('a=')"
	run -0 deploy --set min_uptime=2s
	[[ $output != *'waiting for it to serve'* ]]
}

@test "a rejection is fatal until the first client, and a health check or a 500 does not count" {
	app "instances: 1"
	deploy --set ready=http:/
	pid=$(brood pid web)
	[ "$(curl -s -m 60 -o /dev/null -w '%{http_code}' "http://127.0.0.1:$PORT/cart")" = 500 ]
	kill -HUP "$pid"
	retry_until 30 ended "$pid"
	retry_until 30 prints 'add --unhandled-rejections=warn' brood logs web --nostream
	retry_until 30 answers
	pid=$(brood pid web)
	kill -HUP "$pid"
	retry_until 30 prints 'Unhandled rejection: Error: no mail' brood logs web --nostream
	answers
	[ "$(brood pid web)" = "$pid" ]

	app "instances: 1, node_args: '--unhandled-rejections=throw'"
	brood delete web
	deploy
	answers
	pid=$(brood pid web)
	kill -HUP "$pid"
	retry_until 30 ended "$pid"
}

@test "with wait_ready, root runs the primary and keeps its port" {
	need_root
	need jq
	app "instances: 1"
	deploy
	app "wait_ready: true"
	deploy
	fact_is primary true
	json_holds "any(.apps[0].listeners[]; .address | endswith(\":$PORT\"))" <<< "$(brood status web --json)"
}

# In this user namespace, brood has no privileges, but can still read the build directory.
as_ordinary_user() {
	unshare --map-user=65534 --map-group=65534 "$@"
}

holds_port() {
	json_holds "any(.apps[0].listeners[]; .address | endswith(\":$PORT\"))" <<< "$(brood status web --json)"
}

@test "an ordinary user's primary keeps its port too, from supervisord or with wait_ready" {
	need jq unshare
	as_ordinary_user true || skip "no user namespaces"
	printf '%s\n' '[program:web]' 'command=node server.js' "directory=$PWD" numprocs=2 \
		'process_name=web%(process_num)d' > supervisord.conf
	app "wait_ready: true"
	for file in supervisord.conf ecosystem.config.js; do
		as_ordinary_user brood start "$file" --timeout 5m
		fact_is primary true
		retry_until 30 holds_port
		as_ordinary_user brood delete "$file"
	done
}

@test "a primary finishes a long request in a reload, but does not wait for a WebSocket" {
	need_root
	cat > slow.js << END
const server = require('http').createServer((request, response) => {
	process.once('SIGURG', () => setTimeout(() => response.end('finished'), 4000));
	require('fs').writeFileSync('busy', '');
});
server.on('upgrade', (request, socket) => socket.on('error', () => {}).resume());
server.listen($PORT, '127.0.0.1', () => process.send('ready'));
process.on('SIGINT', () => process.exit());
END
	app "script: 'slow.js', wait_ready: true, listen_timeout: 60000, kill_timeout: 200000"
	deploy
	exec 7<> "/dev/tcp/127.0.0.1/$PORT" 8<> "/dev/tcp/127.0.0.1/$PORT"
	printf 'GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n' >&7
	printf 'GET / HTTP/1.0\r\n\r\n' >&8
	retry_until 30 test -e busy
	brood reload web --timeout 90s
	grep finished <&8
	exec 7>&- 8>&-
}

@test "a primary without a signal handler finishes an event stream, and a request that is not HTTP" {
	need_root
	cat > slow.js << 'END'
require(process.argv[2]).createServer((input, output = input) => {
	input.on('error', () => {}).resume();
	if (output.writeHead)
		output.writeHead(200, {'content-type': 'text/event-stream'});
	output.write('begun\n');
	process.once('SIGURG', () => setTimeout(() => output.end('finished'), 4000));
}).listen(Number(process.argv[3]), '127.0.0.1', () => process.send('ready'));
END
	for module in http net; do
		app "script: 'slow.js', args: '$module $PORT', wait_ready: true, listen_timeout: 60000, kill_timeout: 200000"
		deploy
		exec 8<> "/dev/tcp/127.0.0.1/$PORT"
		printf 'GET / HTTP/1.0\r\n\r\n' >&8
		read -r -t 30 <&8
		cat <&8 > response &
		exec 8>&-
		brood reload web --timeout 90s
		wait $!
		grep finished response
	done
}

@test "a program that stays a worker is warned only if it uses the cluster module" {
	brood start -a web -n 1 --set take=node --set node_primary=yes -- node server.js
	fact_is primary false
	retry_until 30 prints 'uses the cluster module' brood logs web --nostream
	echo "require('net').createServer().listen(0, '127.0.0.1', () => console.error('is up'))" > plain.js
	brood start -a plain -n 1 --set take=node --set node_primary=yes -- node plain.js
	retry_until 30 prints 'is up' brood logs plain --nostream
	run ! prints 'uses the cluster module' brood logs plain --nostream
}

@test "the preload script has no operator that Node.js 12 cannot parse" {
	run -1 grep -E '\?[.?]|(\|\||&&)=' "$top_srcdir/src/broodd/compat/preload.cjs"
}

@test "an operator's signal reaches the program behind npm" {
	need npm
	echo "process.on('SIGUSR2', () => { facts.got = 'yes'; });" >> server.js
	echo '{"scripts": {"start": "npm run serve", "serve": "node server.js"}}' > package.json
	app "script: 'npm', args: 'start', env: {npm_config_update_notifier: false}"
	deploy
	fact_is got undefined
	brood signal web USR2
	retry_until 30 fact_is got yes
}

@test "a primary keeps its UNIX socket and its UDP port, as a cluster worker does" {
	need_root
	cat > both.js << END
require('net').createServer().listen('$T/shop/s', () =>
	require('dgram').createSocket('udp4').bind($PORT, '127.0.0.1', () => require('./server.js')));
END
	app "script: 'both.js', wait_ready: true"
	deploy
	deploy
	deploy --set handover=beside
	brood reload web
	fact_is primary true
	deploy --set take=node
	brood delete web
	deploy --set take=node
	deploy
	fact_is primary true
	node -e "require('net').connect('s', process.exit)"
}

@test "a primary keeps a socket that it opens late, in a private directory" {
	need_root
	mkdir -m 700 private
	cat > late.js << END
process.on('SIGUSR2', () => require('net').createServer().listen('$T/shop/private/s'));
setInterval(() => {}, 1000);
process.send('ready');
END
	app "script: 'late.js', wait_ready: true"
	deploy
	brood signal web USR2
	retry_until 20 test -S private/.s.brood
	brood delete web
}
