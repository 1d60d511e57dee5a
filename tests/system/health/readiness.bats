# When a new worker takes over, what its clients see until then, and how a broken release fails.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need node python3 curl
	MAIN=$PORT
	free_port
	SIDE=$PORT
	PORT=$MAIN
	# Opens its main port once the file "hold" is gone.
	cat > app.js <<- 'END'
		const fs = require('fs'), {env} = process;
		const serve = (options) => require('http').createServer((q, r) => r.end(`${process.pid}`))
			.listen({host: '127.0.0.1', ...options});
		if (fs.existsSync('broken')) throw new Error('no database');
		fs.writeFileSync('loading', '');
		if (env.SIDE) serve({port: +env.SIDE});
		(function start() {
			if (fs.existsSync('hold')) return setTimeout(start, 20);
			serve({port: +env.MAIN, ...JSON.parse(env.OPTIONS ?? '{}')});
		})();
	END
}

# start_web COMMAND [LINE...]
start_web() {
	printf '%s\n' '[app:web]' "command = $1" "directory = $T" 'workers = 1' "${@:2}" | write_conf
	start_master
}

ask() {
	curl -sSf -m 60 "http://127.0.0.1:$MAIN/"
}

@test "connect() succeeds during a restart and a stop-first reload, and the request is answered later" {
	local command way answer

	for command in 'node app.js' 'sh -c "node app.js; exit"'; do
		start_web "$command" 'handover = after' 'ready_timeout = 10m' '[env:web]' "MAIN = $MAIN"
		for way in restart reload; do
			retry_until 30 ask
			rm loading
			touch hold
			ctl "$way" --no-wait web
			retry_until 30 test -e loading
			timeout 20 bash -c ": <> /dev/tcp/127.0.0.1/$MAIN"
			exec 6<> "/dev/tcp/127.0.0.1/$MAIN"
			printf 'GET / HTTP/1.0\r\n\r\n' >&6
			rm hold
			read -r -t 60 answer <&6
			exec 6<&-
			[[ $answer == *' 200 '* ]]
			retry_until 30 ready_is 1
		done
		stop_master
	done
}

@test "a reload names handover = after if the node name is taken, and never advises a restart" {
	start_web 'node app.js' '[env:web]' "MAIN = $MAIN"
	touch broken
	run -1 ctl reload
	[[ $output == *'no database'* && $output != *handover* ]]
	echo "console.error('the name chat@host seems to be in use by another Erlang node'); process.exit(1);" > app.js
	run -1 ctl reload
	[[ $output == *'handover = after'* && $output != *'brood restart'* ]]
	ask
}

@test "a Node.js server with exclusive or reusePort is reloaded like any other" {
	local option before

	for option in exclusive reusePort; do
		start_web 'node app.js' 'handover = auto' '[env:web]' "MAIN = $MAIN" \
			"OPTIONS = {\"$option\": true}"
		retry_until 30 ask
		[ "$(json_of '.apps[0].listeners[0].port' status)" = "$MAIN" ]
		ctl reload
		retry_until 30 left_all
		before=$(ask)
		touch broken
		run -1 ctl reload
		[ "$(ask)" = "$before" ]
		rm broken
		stop_master
	done
}

@test "a release whose health check keeps answering 500 fails with its error" {
	start_web 'node app.js' 'ready = http:/' 'probe_timeout = 1m' '[env:web]' "MAIN = $MAIN"
	sed -i "s/r.end(.*))$/(console.error('no such view'), r.writeHead(500).end()))/" app.js
	run -1 ctl reload
	[[ $output == *'health check has been failing'*500*'no such view'* ]]
	ask
}

@test "a server that runs one process pool after another before it binds is left to start" {
	cat > server.py <<- END
		import os, socket, time
		for batch in range(8):
		    if os.fork() == 0: time.sleep(1); os._exit(0)
		    os.wait()
		server = socket.create_server(("127.0.0.1", $MAIN))
		while True: server.accept()[0].close()
	END
	start_web 'python3 server.py' "listen = 127.0.0.1:$MAIN"
	ready_is 1
	stop_master
	run ! logged 'keep dying'
}

@test "a prefork server whose children keep dying fails with their error" {
	cat > server.py <<- END
		import os, socket, time
		server = socket.socket()
		server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
		server.bind(("127.0.0.1", $MAIN))
		while os.fork(): time.sleep(0.5); os.wait()
		assert not os.path.exists("broken"), "no database"
		server.listen()
		while True: server.accept()[0].close()
	END
	start_web 'python3 server.py'
	log_has 'serves 127.0.0.1'
	touch broken
	run -1 ctl reload
	[[ $output == *'child processes keep dying'*'no database'* ]]
	ready_is 1
	# Now each child is reaped at once, so it exists only for a moment.
	sed -i 's/time.sleep(0.5); os.wait()/os.wait(); time.sleep(0.5)/; s/^assert/time.sleep(0.02); &/' server.py
	run -1 ctl reload
	[[ $output == *'child processes keep dying'*'no database'* ]]
}

@test "so does a well-known one on a UNIX socket" {
	cat > unicorn <<- END
		import os, socket
		server = socket.socket(socket.AF_UNIX)
		server.bind("$T/web.sock")
		server.listen()
		while os.fork(): os.wait()
		if os.path.exists("broken"): os.system("sleep 0.5"); raise Exception("no database")
		while True: server.accept()[0].close()
	END
	start_web 'python3 unicorn'
	log_has 'serves unix:'
	touch broken
	run -1 ctl reload
	[[ $output == *'child processes keep dying'*'no database'* ]]
	ready_is 1
}
