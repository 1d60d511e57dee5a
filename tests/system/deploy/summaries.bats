# The lines that sum up a command agree with what is running afterward.

load ../../lib/common

setup() {
	common_setup
	need jq python3
	export NO_COLOR=1
	mkdir -p releases/{1,2,3}
	echo 'echo >&3; exec sleep 600' | tee releases/{1,2,3}/{web,jobs} > /dev/null
	echo true | tee releases/{1,2,3}/cleanup > /dev/null
	ln -s releases/1 current
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# app NAME [KEY...]: prints a section
app() {
	printf '%s\n' "[app:$1]" "command = sh $1" "directory = $T/current" 'workers = 1' 'listen = none' \
		'min_uptime = 1ms' 'ready = fd:3' "${@:2}"
}

job() {
	printf '%s\n' '[app:cleanup]' 'command = sh cleanup' "directory = $T/current" 'schedule = @yearly' "$@"
}

# deploy_slowly RELEASE: starts a deploy in which web is not ready until end_deploy is called
deploy_slowly() {
	echo "until [ -e $T/go ]; do sleep 0.1; done; echo >&3; exec sleep 600" > "releases/$1/web"
	ln -sfn "releases/$1" current
	mark_events
	brood deploy > said 2>&1 3>&- &
	DEPLOY=$!
}

end_deploy() {
	touch go
	wait "$DEPLOY"
	cat said
}

@test "a deploy ends with a warning that counts crashes, but not exit 0 or an operator's signal" {
	write_conf < <(app jobs; app web 'after = jobs' 'ready_timeout = 10m')
	brood deploy
	cat > releases/2/jobs <<- END
		echo >&3
		until code=\$(cat $T/code 2> /dev/null); do sleep 0.1; done
		rm $T/code
		exit \$code
	END
	deploy_slowly 2
	await_event worker_starting app=web
	for how in 3 0 KILL 4; do
		mark_events
		if [ "$how" = KILL ]; then
			brood kill jobs.0 KILL
		else
			echo "$how" > next && mv next code
		fi
		await_event worker_ready app=jobs
	done
	end_deploy
	[ "$(tail -1 said)" = "warning: jobs crashed 2 times during this deploy; see \`brood why jobs\`" ]
	brood events --json | python3 "$TESTS_DIR/lib/shapes.py" event
}

@test "an old worker that crashes during a deploy draws no warning, and does not name the release" {
	write_conf < <(app web 'ready_timeout = 10m'; app jobs 'after = web')
	brood deploy
	deploy_slowly 2
	await_event worker_starting app=web
	for _ in 1 2; do
		mark_events
		kill -KILL "$(brood pid jobs)"
		await_event worker_ready app=jobs
	done
	end_deploy
	grep -q '^deploying release 2 to ' said
	run ! grep -E 'warning|ready.*release 1' said
}

@test "the plan names the new release even if an old worker restarts first" {
	echo "trap 'until [ -e $T/go ]; do sleep 0.1; done; exit' TERM; echo >&3; while sleep 0.1; do :; done" \
		> releases/1/web
	write_conf < <(app web 'handover = after' 'stop_timeout = 10m'; app jobs 'after = web')
	brood deploy
	deploy_slowly 2
	await_event 'worker_draining|worker_stopping' app=web
	mark_events
	kill -KILL "$(brood pid jobs)"
	await_event worker_ready app=jobs
	end_deploy
	run ! grep -E '(deploying|,) release 1' said
}

@test "a job that once ran a refused release is said to be on the release of its next run" {
	write_conf < <(app web; job)
	brood deploy
	echo 'exit 3' > releases/2/web
	ln -sfn releases/2 current
	brood run-now cleanup
	run -1 brood deploy -v
	[[ $output == *"cleanup is scheduled, with $T/releases/1 "* ]]
	ln -sfn releases/3 current
	brood deploy
	run -0 brood rollback
	[[ $output == *"cleanup: scheduled"$'\n'"  release $T/releases/1 "* ]]
	[[ $(brood why cleanup) == *"rolled back to release 1"* ]]
	brood describe cleanup --json | python3 "$TESTS_DIR/lib/shapes.py" describe
	echo "touch $T/ran" > releases/1/cleanup
	brood run-now cleanup
	retry_until 20 test -e ran
}

@test "why does not blame the serving release for the error of a refused one" {
	echo "echo >&3; until [ -e $T/go ]; do sleep 0.1; done; seq -f %0100g 3000; exec sleep 600" \
		> releases/1/web
	write_conf < <(app web "log = file:$T/web.log")
	brood deploy
	ln -sfn releases/2 current
	brood deploy
	echo 'echo "ERROR no such table" >&2; exit 3' > releases/3/web
	ln -sfn releases/3 current
	run -1 brood deploy
	ln -sfn releases/2 current
	brood rollback
	brood why web --json | json_holds '.details.last_error.release | endswith("/3")'
	# After a flood, only the log file has the line, and it does not name the worker.
	touch go
	retry_until 20 grep -q 0003000 web.log
	brood why web --json | json_holds '.details.last_error | .line and .release == null'
}

@test "the last line of a failed deploy leaves out a job that is running" {
	echo 'exec sleep 600' > releases/1/cleanup
	# Otherwise the old worker stops first, and its replacement may still be starting when the deploy fails.
	write_conf < <(app web 'handover = beside'; job 'ready = fd:3' 'ready_timeout = 10m')
	brood deploy
	brood run-now --no-wait cleanup
	echo 'exit 3' > releases/2/web
	ln -sfn releases/2 current
	run -1 brood deploy web
	[[ ${lines[-1]} == *"running release 1: web 1/1; "* && ${lines[-1]} != *cleanup* ]]
}

@test "the hint does not say that a missing link points to the refused release" {
	write_conf < <(app web)
	brood deploy
	ln -sfn releases/4 current
	run -78 brood deploy
	[[ $output == *"current does not point to a release; to move the link back"* ]]
}

@test "a first start that times out shows the last words of a worker that is still stopping" {
	echo 'echo no password >&2; exec sleep 600' > releases/1/web
	write_conf < <(app web 'ready_timeout = 8s')
	run -1 brood apply
	[[ $output == *"| no password"* ]]
}

@test "delete says how to remove one project, and shutdown names its directory" {
	mkdir shop
	cd shop
	app web > brood.conf
	brood deploy
	run -64 brood delete
	[[ $output == *"brood delete -i brood"* ]]
	run -0 brood shutdown
	[ "${lines[-1]}" = "instance brood: shut down (the project in $T/shop)" ]
	brood delete -i brood
	run -64 brood delete
	[[ $output != *" -i "* ]]
}
