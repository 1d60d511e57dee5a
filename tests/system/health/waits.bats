# What brood waits for at a start and a stop, and when it already knows the answer. The tests read the reasons
# from events, and do not time anything.

load ../../lib/common

setup() {
	common_setup
	need python3
	export NO_COLOR=1
	NAME=job
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# Starts a program that binds a port, without listening, once the file "bind" exists.
start_job() {
	cat > job.py <<- END
		import os, socket, time
		while not os.path.exists("bind"): time.sleep(0.2)
		os.remove("bind")
		server = socket.socket()
		server.bind(("127.0.0.1", $PORT))
		open("bound", "w").close()
		time.sleep(1000)
	END
	run -0 brood start --no-offer --set ready_timeout="$1" job.py
}

# Boots the saved instance, and prints how often the new master has waited for a port.
count_waits_of_boot() {
	ctl shutdown > /dev/null
	: > "$BROOD_STATE_DIR/job.log"
	brood start job > /dev/null
	grep -c 'may still open a port' "$BROOD_STATE_DIR/job.log" || true
}

@test "only the log mentions a short wait for a port, and a boot of the same code does not wait again" {
	local began=$SECONDS

	start_job 4s
	grep -q 'job\.0 .*not ready yet: it may still open a port' "$BROOD_STATE_DIR/job.log"
	# A slow machine may stretch the wait beyond ten seconds.
	((SECONDS - began >= 10)) || [[ $output != *'waiting for'* ]]
	[ "$(count_waits_of_boot)" = 0 ]
}

@test "an edit of the script or a bind() brings the wait back" {
	start_job 2s
	echo '# edited' >> job.py
	[ "$(count_waits_of_boot)" = 1 ]
	touch bind
	retry_until 30 test -e bound
	[ "$(count_waits_of_boot)" = 1 ]
}

# Saves a busy program as if it had been waited for, and then breaks a file that it loads.
break_busy_job() {
	local saved

	printf '[app:job]\ncommand = python3 job.py\nlisten = none\n' > brood.conf
	cat > job.py <<- 'END'
		import os, time
		if not os.path.exists("broken"): time.sleep(1000)
		while time.process_time() < 1.5: pass
		raise SystemExit(3)
	END
	brood deploy
	brood shutdown
	saved=$(echo "$BROOD_STATE_DIR"/saved/*.releases)
	sed -i -E 's/"job_fingerprint":[1-9][0-9]*/&,"job_never_idles":true/' "$saved"
	grep -q job_never_idles "$saved"
	touch broken
}

@test "a deploy that starts the master waits for a busy program to load" {
	break_busy_job
	run -1 brood deploy
	[[ $output == *'exit 3'* ]]
}

@test "after a busy program has crashed while loading, a restart waits for it again" {
	break_busy_job
	NAME=brood
	mark_events
	brood start job || true
	await_event worker_exit 'text=.*exit 3.*'
	run -1 brood restart job
	[[ $output == *'exit 3'* ]]
}

@test "a boot waits for the port of a supervisord program that is slow to listen" {
	cat > slow.py <<- END
		import http.server, time
		time.sleep(3)
		server = http.server.HTTPServer(("127.0.0.1", $PORT), http.server.SimpleHTTPRequestHandler)
		open("bound", "w").close()
		server.serve_forever()
	END
	printf '[program:job]\ncommand=python3 slow.py\ndirectory=%s\n' "$PWD" > supervisord.conf
	brood start supervisord.conf
	retry_until 30 test -e bound
	ctl shutdown
	rm bound
	brood start job
	[ -e bound ]
}

stop_reason() {
	json_of 'select(.event == "worker_stopping") | .text' events -n 100 | tail -n 1
}

@test "a Node.js job gets its stop signal at once, with or without a handler" {
	local handler

	need node
	for handler in '' 'process.on("SIGTERM", () => { fs.writeFileSync("told", ""); process.exit(0); });'; do
		echo "const fs = require('fs'); setInterval(() => {}, 1e6); $handler" > job.js
		brood start -l none job.js
		ctl stop job
		[[ $(stop_reason) == stopping* && $(stop_reason) != *'still running'* ]]
		ctl delete job
	done
	[ -e told ]
}

@test "a Node.js job that cleans up when it is disconnected gets time for that" {
	need node
	cat > job.js <<- 'END'
		const timer = setInterval(() => {}, 1e6);
		process.on('disconnect', () => setTimeout(() => {
			require('fs').writeFileSync('clean', '');
			clearInterval(timer);
		}, 50));
	END
	brood start -l none job.js
	ctl stop job
	[ -e clean ]
}
