# A deploy reports outcomes, and -v reports events.

load ../../lib/common

setup() {
	common_setup
	export NO_COLOR=1
	mkdir -p releases/{1,2}
	echo 'echo >&3; exec sleep 600' | tee releases/{1,2}/{web,jobs} > /dev/null
	ln -s releases/1 current
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# app NAME [KEY...]: prints a section
app() {
	printf '%s\n' "[app:$1]" "command = sh $1" "directory = $T/current" 'workers = 2' 'listen = none' \
		'min_uptime = 1ms' "${@:2}"
}

# A slow machine adds lines that say what the command is waiting for.
outcomes() {
	grep -v '^waiting for ' <<< "$output" | sed -E 's/[0-9.]+( ms|s|m[0-9]+s)(\)?)$/TIME\2/'
}

@test "a good deploy prints its plan, the release command's output and a line for each app" {
	write_conf < <(
		app web 'ready = fd:3' 'release = echo migrated'
		app jobs 'ready = fd:3' 'after = web'
		printf '%s\n' '[app:cleanup]' 'command = true' 'schedule = 0 3 1 1 *'
	)
	brood deploy
	ln -sfn releases/2 current
	run -0 brood deploy
	diff - <(outcomes | grep -v '^jobs: starts once') <<- END
		deploying release 2 to web, jobs and cleanup
		web: running the release command (release 2)
		web | migrated
		web: 2/2 ready, no port (TIME)
		jobs: 2/2 ready, no port (TIME)
		cleanup: scheduled
		deployed in TIME
	END
	run -0 brood deploy -v
	[[ $output == *"reload  web"*"web.1: ready after"* ]]
}

@test "a warning appears once, with all the apps that it applies to" {
	echo 'exec sleep 600' | tee releases/1/{web,jobs} > /dev/null
	write_conf < <(
		for name in web api; do
			app "$name" | sed "s/sh api/sh web/; s|= none|= unix:$T/$name.sock|"
		done
		app jobs
	)
	run -0 brood deploy
	[ "$(grep -c 'assuming it is ready' <<< "$output")" = 1 ]
	grep -Eq '^(web, api|api, web): .*assuming it is ready' <<< "$output"
}

@test "a rollback lists only the apps that it changed, and scale only its outcome" {
	write_conf < <(
		app web 'ready = fd:3'
		app jobs 'ready = fd:3' 'redeploy = no' | sed 's|/current|/releases/1|'
		printf '%s\n' '[app:cleanup]' 'command = true' "directory = $T/current" 'schedule = @yearly'
	)
	brood deploy
	ln -sfn releases/2 current
	brood deploy
	run -0 brood rollback
	[[ $output == *"web: 2/2 ready"*"cleanup: scheduled"* && $output != *"jobs: 2/2"* ]]
	run -0 brood scale web 3
	[[ $output == *"web: 3/3 ready"* && $output != *"ready after"* ]]
}

@test "a failed deploy says that the worker reported ready in another way than configured" {
	need python3
	write_conf < <(app web 'ready = fd:3')
	brood deploy
	cat > releases/2/web <<- 'END'
		exec python3 -c 'import os, socket
		address = os.environ["NOTIFY_SOCKET"].replace("@", "\0", 1)
		socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", address)
		while os.system("brood events web | grep -q ignored"): pass
		exit(3)'
	END
	ln -sfn releases/2 current
	run -1 brood deploy
	[[ $output == *"reported ready (notify): ignored because ready = fd"* ]]
}

@test "a failed deploy names the result of ready = exec for a worker on a UNIX socket" {
	need python3
	write_conf < <(app web 'ready = fd:3')
	brood deploy
	cat > releases/2/web <<- 'END'
		until [ -e checked ] && [ "$(wc -l < checked)" -ge 2 ]; do sleep 0.1; done
		exec python3 -c 'import signal, socket
		server = socket.socket(socket.AF_UNIX)
		server.bind("web.sock")
		server.listen()
		signal.pause()'
	END
	ln -sfn releases/2 current
	write_conf < <(app web "ready = exec:sh -c 'echo >> checked; exit 7'" 'ready_timeout = 4s' | grep -v ^listen)
	run -1 brood deploy
	[[ $output == *"(ready = exec): exit 7"* ]]
}

@test "a first start names the port that the kernel chose" {
	run -0 brood start -a web -l 127.0.0.1:0 --set ready=delay:1ms -- sleep 600
	[[ $output == *"web: serves 127.0.0.1:"[1-9]* ]]
}

@test "the plan does not claim to deploy an app that stays stopped" {
	write_conf < <(app web 'ready = fd:3'; app jobs 'autostart = no')
	run -0 brood deploy
	[[ $output == *"deploying "*"web; leaving jobs stopped"* ]]
}

@test "restarting one worker says that it gets the old release" {
	write_conf < <(app web 'ready = fd:3' | sed "s|= sh web|= sh $T/current/web|")
	brood deploy
	ln -sfn releases/2 current
	run -0 brood restart web.0
	[[ $output == *"new processes get $T/releases/1"* ]]
}

@test "a first deploy that fails after its release command does not deny that it ran" {
	echo 'echo no such table >&2; exit 3' > releases/1/web
	write_conf < <(app web 'ready = fd:3' 'release = true')
	run -1 brood deploy
	[[ ${lines[-1]} == *"deploy failed ("*"); nothing is left running; "* ]]
}

@test "a failed brood pm2 reload calls itself a reload" {
	need node
	echo 'process.send("ready"); setInterval(() => {}, 1000)' > bot.js
	brood pm2 start bot.js -i 1 --wait-ready --listen-timeout 60000
	echo 'process.exit(3)' > bot.js
	run -1 brood pm2 reload bot
	[[ ${lines[-1]} == *"reload failed (bot.0"* ]]
}

@test "a failed deploy ends with what failed, what is running and what to run next" {
	write_conf < <(app web 'ready = fd:3'; app jobs 'ready = fd:3' 'after = web')
	brood deploy
	echo 'echo no such table >&2; exit 3' > releases/2/web
	ln -sfn releases/2 current
	run -1 brood deploy
	[[ $output == *"| no such table"* ]]
	[[ ${lines[-1]} == *"deploy failed (web.0: exit 3); running release 1: web 2/2, jobs 2/2; "*"brood why web.0"* ]]
	[[ $output == *"current points to the refused release; to move the link back, run"* ]]
	run ! grep -E 'the deploy (of|has)|web runs' <<< "$output"
}

@test "the closing line names the cause of a failure without last words" {
	write_conf < <(app web 'ready = fd:3')
	brood deploy
	echo 'exec sleep 600' > releases/2/web
	ln -sfn releases/2 current
	write_conf < <(app web 'ready = fd:3' 'release = false')
	run -1 brood deploy
	[[ ${lines[-1]} == *"deploy failed (web: release command: exit 1); "* ]]
	write_conf < <(app web 'ready = fd:3' 'ready_timeout = 1s')
	run -1 brood deploy
	[[ ${lines[-1]} == *"deploy failed (web.0: not ready within 1s"* ]]
	[[ $output != *"killed by"* ]]
}

@test "only a deploy from another directory speaks of rolling back" {
	write_conf < <(app web 'ready = fd:3' 'probation = 1h')
	# brood notices a change to the program's own file, but not to one that it loads.
	cp releases/1/web releases/1/code
	echo '. ./code' | tee releases/{1,2}/web > /dev/null
	brood deploy
	# One new worker crashes during the probation, after the last old one has exited.
	cat > releases/2/code <<- 'END'
		echo >&3
		mkdir crashed || exec sleep 600
		while kill -0 "$(cat ../../old)"; do sleep 0.1; done
		exit 3
	END
	brood pid web.1 > old
	ln -sfn releases/2 current
	run -1 brood deploy
	[[ $output == *"web: rolling back"* ]]
	ln -sfn releases/1 current
	cp releases/2/code releases/1/code
	brood pid web.1 > old
	run -1 brood deploy
	run ! grep -E 'roll(ing|ed) back' <<< "$output"
}

@test "a long drain and an aborted worker each name a remedy" {
	echo 'trap "" TERM; echo >&3; exec sleep 600' > releases/1/web
	write_conf < <(app web 'ready = fd:3' 'stop_timeout = 1s' 'abort_signal = KILL')
	brood deploy
	run -0 brood restart web
	[ "$(grep -c 'aborting it.*stop_group = yes' <<< "$output")" = 1 ]
	sed -i 's/= 1s$/= 1h/' "$CONF"
	brood deploy
	pids=$(brood pid web)
	brood restart web > said 2>&1 3>&- &
	retry_until 60 grep -q 'waiting for web.*--no-wait.*stop_signal.*drain = self' said || late=1
	sed -i 's/^trap "" TERM; //' releases/1/web
	# shellcheck disable=SC2086
	kill -KILL $pids
	wait $!
	[ -z "${late-}" ]
}
