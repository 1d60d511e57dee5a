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

@test "a start says that it is waiting for a port, and a boot of the same code does not wait again" {
	start_job 4s
	[[ $output == *'waiting for job.0 to become ready; job.0 is not ready yet: it '* ]]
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
