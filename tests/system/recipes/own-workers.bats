# Advice for servers that fork their own workers.

load ../../lib/common

setup() {
	common_setup
	need gunicorn
	export PYTHONDONTWRITEBYTECODE=1
	cp "$top_srcdir/contrib/recipes/gunicorn/app.py" .
	# No worker serves until gunicorn has forked them all.
	cat > gunicorn.conf.py <<- END
		import pathlib, time
		bind = "127.0.0.1:$PORT"
		def post_fork(server, worker):
		    pathlib.Path(f"forked.{worker.ppid}.{worker.age}").touch()
		    while not pathlib.Path(f"forked.{worker.ppid}.{server.num_workers}").exists():
		        time.sleep(0.05)
	END
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

@test "workers that the CPU count multiplies draw one warning, which names workers = 1" {
	printf '[app:web]\ncommand = gunicorn -w 2 app\nworkers = auto+1\n' > brood.conf
	run -0 brood deploy
	[ "$(grep -c 'number of CPUs.*workers = 1' <<< "$output")" = 1 ]
}

@test "WEB_CONCURRENCY that is applied twice draws a warning, and -n 1 draws no advice" {
	export WEB_CONCURRENCY=2
	run -0 brood start -a web -- gunicorn app
	[[ $output == *"2 copies, based on WEB_CONCURRENCY"*"-n 1"* ]]
	brood delete web
	run -0 brood start -a web -n 1 -- gunicorn app
	[[ $output != *copies* ]]
}

@test "the advice on copies names workers = 1 for a server that may still be forking" {
	printf 'bind = "127.0.0.1:%s"\n' "$PORT" > gunicorn.conf.py
	printf '[app:web]\ncommand = gunicorn -w 1 app\n' > brood.conf
	run -0 brood deploy
	# With one CPU, there is only one copy.
	[[ $output == *"1/1 ready"* || $output == *"if it forks several workers, use workers = 1"* ]]
}

@test "an explicit count, a single inner worker and a process pool draw no warning" {
	local arguments

	cat > pool.py <<- END
		import http.server, multiprocessing
		server = http.server.HTTPServer(("127.0.0.1", $PORT), http.server.BaseHTTPRequestHandler)
		pool = multiprocessing.get_context("fork").Pool(2)
		server.serve_forever()
	END
	export WEB_CONCURRENCY=2
	for arguments in '-n 2 -- gunicorn app' '-- gunicorn -w 1 app' '--no-offer -- python3 pool.py'; do
		# shellcheck disable=SC2086
		run -0 brood start -a web $arguments
		[[ $output == *"2/2 ready"* && $output != *"own workers"* ]]
		brood delete web
	done
}

@test "if a PID file fails a reload, the advice is to remove it" {
	brood start -a web -n 1 -- gunicorn --pid web.pid app
	run -1 brood reload web
	[[ $output == *"remove the server's PID file setting"* && $output != *handover* ]]
}
