# Commands without a name work with the files that projects have.

load ../../lib/common
load ../../lib/state

# shellcheck disable=SC2016
SHOW='web: echo "${COLOR:-none} $PORT" > seen; exec sleep 600'

# run_sees TEXT [OPTION...]: a bare `brood run` starts the line above, which prints TEXT.
run_sees() {
	rm -f seen
	brood run "${@:2}" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 test -s seen
	[ "$(cat seen)" = "$1" ]
	stop_master
}

@test "a Procfile.dev on its own is the project for run, exec and start" {
	echo "$SHOW" > Procfile.dev
	echo COLOR=teal > .env
	run_sees 'teal 5000'
	run -0 brood exec web printenv COLOR
	[ "$output" = teal ]
	refused 64 'brood import Procfile.dev' brood start
}

@test "a Procfile beside it, or a brood.conf above it, comes before Procfile.dev" {
	mkdir site
	printf '[app:web]\ncommand = true\n[env:web]\nCOLOR = above\n' > brood.conf
	cd site
	echo 'web: true' > Procfile.dev
	run -0 brood exec web printenv COLOR
	[ "$output" = above ]
	echo "$SHOW" > Procfile
	run_sees 'none 5000'
}

@test "--env-file /dev/null keeps .env from being read, and other devices are refused" {
	echo "$SHOW" > Procfile
	echo COLOR=teal > .env
	run_sees 'none 5000' --env-file /dev/null
	refused 78 'is a device' brood run --env-file /dev/zero
}

@test "a virtualenv named .env is not taken for an environment file" {
	mkdir -p .env/bin
	echo "$SHOW" > Procfile
	echo COLOR=teal > .env.local
	run_sees 'teal 5000'
	brood import Procfile -o brood.conf
	brood check
}

@test "the hint for foreman's -p names an option that sets the port" {
	echo "$SHOW" > Procfile
	refused 64 '-e PORT=3000' brood run -p 3000
	run_sees 'none 3000' -e PORT=3000
}

@test "a bare start starts the stopped apps of a project, in the order of after" {
	job=$'command = sleep 600\nmode = single\nlisten = none\nready = delay:50ms'
	printf '[app:%s]\n%s\n%s\n' web "$job" 'after = db' db "$job" '' mail "$job" '' \
		tool "$job" 'autostart = no' > brood.conf
	brood start
	mail=$(pids mail)
	brood stop web db
	brood start --json > answer
	[ "$(jq -s length answer)" = 1 ]
	app_is ready web
	app_is ready db
	app_is resting tool
	[ "$(pids mail)" = "$mail" ]
	refused 73 'already running' brood start
	brood stop all
	mkdir below
	(cd below && brood start)
	app_is ready web
	app_is ready mail
	brood shutdown
}
