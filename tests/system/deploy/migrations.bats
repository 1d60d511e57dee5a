# What counts as a migration, when a deploy runs it, and what its failure means.

load ../../lib/common

setup() {
	common_setup
	need jq
	echo 'exec badworker' > web
	echo true > migrate
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# project LINE...: writes brood.conf. The lines continue the section of the web app.
project() {
	printf '%s\n' '[app:web]' 'command = sh web' "listen = unix:$T/web.sock" 'workers = 1' \
		'min_uptime = 1ms' "$@" > brood.conf
}

# release N: adds a release whose migration refuses a newer schema, and links to it.
release() {
	mkdir -p "releases/$1"
	cp web "releases/$1"
	echo "[ ! -e $T/schema.$(($1 + 1)) ] && touch $T/schema.$1" > "releases/$1/migrate"
	ln -sfn "releases/$1" current
}

runs_release() {
	[ "/proc/$(brood pid web)/cwd" -ef "releases/$1" ]
}

# The next deploy has a migration that fails, and must leave the worker alone.
failure_stops_deploy() {
	local before

	before=$(brood pid web)
	echo false > "$1"
	run -1 brood deploy
	[[ $output != *"without migrating"* ]]
	[ "$(brood pid web)" = "$before" ]
}

@test "a deploy with a missing script excuses no later migration in that directory" {
	project 'release = sh migrate'
	brood deploy
	mv web away
	run_failing brood deploy
	mv away web
	failure_stops_deploy migrate
}

@test "an excuse ends when the serving release's migration succeeds" {
	project 'directory = current' 'release = sh migrate'
	release 1
	brood deploy
	release 2
	failure_stops_deploy current/migrate
	ln -sfn releases/1 current
	brood deploy
	failure_stops_deploy current/migrate
}

@test "after a rollback and a boot, the excuse covers leftover variables but not untried ones" {
	project 'directory = current' 'release = sh migrate' 'dotenv = .env' 'restart_limit = 1/1m'
	for n in 1 2; do
		echo "PASSWORD=$n" > .env
		release $n
		brood deploy
	done
	brood rollback
	ln -sfn releases/1 current
	brood shutdown
	brood start all
	echo PASSWORD=typo > .env
	failure_stops_deploy current/migrate
	[[ $output == *"check the changed variables"* ]]
	echo PASSWORD=2 > .env
	brood deploy
}

goes_back_as_advised() {
	for n in 1 2; do
		release $n
		brood deploy
	done
	ln -sfn releases/1 current
	run -1 brood deploy
	[[ $output == *"without migrating"*"brood rollback"* ]]
	runs_release 2
	brood rollback
	runs_release 1
	brood restart web
	brood deploy
}

@test "the previous release's failed release command names brood rollback, which works" {
	project 'directory = current' 'release = sh migrate'
	goes_back_as_advised
}

@test "the previous release's failed migration app names brood rollback, which works" {
	project 'directory = current' 'after = migrate' \
		'[app:migrate]' 'command = sh migrate' 'directory = current' 'restart = never'
	goes_back_as_advised
}

@test "every deploy runs a database's tool, but not a job with redeploy = no" {
	cp /bin/sh influxd
	echo 'echo >> backups' > backup
	project 'after = backup seed' \
		'[app:backup]' "command = $T/influxd backup" 'restart = never' \
		'[app:seed]' "command = sh -c 'echo >> seeds'" 'restart = never' 'redeploy = no'
	brood deploy
	brood deploy
	brood deploy web
	[ "$(wc -l < backups)" = 3 ]
	[ "$(wc -l < seeds)" = 1 ]
	brood deploy seed
	[ "$(wc -l < seeds)" = 2 ]
}

has_workers() {
	brood status --json | json_holds "[.. | objects | select(.name? == \"$1\") | .ready][0] == $2"
}

# keeps_its_workers LINE...
keeps_its_workers() {
	need python3
	export WEB_CONCURRENCY=3
	project 'after = api migrate' \
		'[app:migrate]' "command = sh -c 'echo >> runs'" 'restart = never' \
		'[app:api]' "command = python3 -m http.server -b 127.0.0.1 $PORT" 'restart = never' "$@"
	for n in 1 2; do
		brood deploy
		retry_until 20 has_workers api 3
		[ "$(wc -l < runs)" = $n ]
	done
}

@test "a server with restart = never and a follower keeps its workers, and a migration runs once" {
	keeps_its_workers
}

@test "a migration runs once although its program is a known server" {
	printf '%s\n' '#!/bin/sh' 'echo >> runs' > gunicorn
	chmod +x gunicorn
	project 'after = check' '[app:check]' 'command = ./gunicorn --check-config app' 'restart = never'
	WEB_CONCURRENCY=3 brood deploy
	[ "$(wc -l < runs)" = 1 ]
}

@test "with a health check, such a server also keeps them in a rollback after a boot" {
	keeps_its_workers 'probe = http:/'
	echo 'stop_timeout = 20s' >> brood.conf
	brood deploy
	brood shutdown
	brood start all
	brood rollback api
	has_workers api 3
}

@test "such a server also starts with listen = none and several workers" {
	keeps_its_workers 'listen = none' 'workers = 3'
}

# listening_migration LINE...: it accepts connections until the file `over` exists, and then fails.
listening_migration() {
	need python3
	export WEB_CONCURRENCY=3
	cat > migrate <<- END
		import os, select, socket
		print(file=open("runs", "a"), flush=True)
		server = socket.create_server(("127.0.0.1", $PORT))
		while not os.path.exists("over"):
		    if select.select([server], [], [], 0.05)[0]:
		        server.accept()
		raise SystemExit(3)
	END
	project 'after = migrate' '[app:migrate]' 'command = python3 migrate' 'restart = never' "$@"
}

@test "a migration with listen = none is waited for although it opens a port" {
	local deploy code=0

	listening_migration 'listen = none'
	brood deploy > said 2>&1 3>&- &
	deploy=$!
	retry_until 30 grep -q 'ready = listening' said
	touch over
	wait "$deploy" || code=$?
	[ "$code" = 1 ]
	[ "$(wc -l < runs)" = 1 ]
	rm over
	echo 'ready = listening' >> brood.conf
	brood deploy
	has_workers web 1
}

@test "jobs with listen = none finish although they open a port, and a migration frees it" {
	local job="python3 -c 'import socket, time; s = socket.create_server((\"127.0.0.1\", $PORT)); time.sleep(0.3)'"

	need python3
	project '[app:migrate]' "command = $job" 'restart = never' 'listen = none' \
		'[app:report]' "command = $job" 'restart = on-failure' 'listen = none' 'workers = 1' \
		'after = migrate'
	brood deploy
	brood reload report
}

@test "a link to an interpreter excuses no migration of code that is overwritten in place" {
	mkdir -p {old,new}/bin
	ln -s /bin/sh old/bin
	ln -s /bin/sh new/bin
	project 'release = sh migrate'
	sed -i 's|sh web|venv/bin/&|' brood.conf
	ln -s old venv
	brood deploy
	for target in new old; do
		ln -sfn $target venv
		failure_stops_deploy migrate
	done
}

@test "a deploy waits for a migration that has run before, although its follower is stopped" {
	project 'after = migrate' 'autostart = no' '[app:migrate]' 'command = sh migrate' \
		'restart = never' 'listen = none' 'min_uptime = 1ms'
	brood deploy web
	brood stop web
	# A daemon would be ready after one idle second.
	echo 'sleep 3; exit 3' > migrate
	run -1 brood deploy
	[[ $output == *"exit 3"* ]]
}

@test "a migration is not excused because 0.3.0 saw no link in the command" {
	local file

	project 'release = sh current/migrate'
	release 1
	# The link is hidden, so the release is saved without it.
	sed -i "s|sh web|bash -ec 'cd curren? \&\& exec sh web'|" brood.conf
	brood deploy
	brood shutdown
	file=$(find "$BROOD_STATE_DIR" -name '*.releases')
	sed -i 's/curren?/current/g; s/options_read/unknown1/g; s/migrated_place/unknown2/g' "$file" brood.conf
	echo false > current/migrate
	run -1 brood deploy
}

@test "a follower with autostart = no makes no migration of a daemon" {
	project 'after = daemon' 'autostart = no' '[app:daemon]' 'command = sleep 600' 'restart = never'
	brood deploy
	has_workers daemon 1
}

@test "a command that starts a server with restart = never fails if no worker becomes ready" {
	project 'restart = never' 'ready = notify'
	brood deploy
	echo 'exit 3' > web
	run -1 brood restart web
	[[ $output == *"exit 3; no worker is ready"* ]]
	run -1 brood start web
	run -1 brood scale web 2
	brood scale web 1
	echo 'exit 0' > web
	run -1 brood restart web
	brood stop web
}

@test "a failed deploy does not claim that a worker which it has stopped is still running" {
	project 'max_surge = 0' 'max_unavailable = 1'
	brood deploy
	echo 'exit 3' > web
	run -1 brood deploy
	[[ $output == *"files now on disk"* && $output != *"still running"* ]]
}

@test "--single waits for a program that is idle before it fails" {
	run -1 brood start -a late --single --set restart=never -- sh -c 'sleep 2; exit 3'
}

is_replaced() {
	[ "$(brood pid "$1")" != "$2" ] && brood status --json "${1%.*}" | json_holds '.apps[0].slots | all(.state == "serving")'
}

crash() {
	local pid

	pid=$(brood pid "$1")
	kill -KILL "$pid"
	retry_until 30 is_replaced "$1" "$pid"
}

# crash_during_migration FILE SLOT: deploys a migration that fails after that slot has crashed.
crash_during_migration() {
	local deploy code=0

	mkfifo "$T/finish"
	echo "touch $T/began; cat $T/finish; false" > "$1"
	brood deploy > deployed 2>&1 3>&- &
	deploy=$!
	retry_until 30 test -e began
	crash "$2"
	: > finish
	wait "$deploy" || code=$?
	cat deployed
	[ "$code" = 1 ]
}

@test "a failed migration in place names the workers that were started from the new files" {
	project 'release = sh migrate'
	sed -i 's/workers = 1/workers = 3/' brood.conf
	brood deploy
	crash web.0
	crash_during_migration migrate web.1
	grep '^ *web.1 started .* may run the new files.*restore' deployed
	run -0 brood events
	[[ $output != *"was not started"* ]]
	brood upgrade
	crash web.2
	run brood why web
	[[ $output == *"web.1, web.2 started "*"may run the new files"*"restore"* ]]
	sed -i '/^release/d' brood.conf
	brood deploy
	crash web.0
	run brood why web
	[[ $output != *"new files"* ]]
}

@test "a failed migration app names the workers of other apps, until it succeeds" {
	project 'after = migrate' '[app:migrate]' 'command = sh migrate' 'restart = never'
	brood deploy
	crash_during_migration migrate web.0
	grep 'web.0 started .* may run the new files' deployed
	echo true > migrate
	brood deploy
	run brood why web
	[[ $output != *"new files"* ]]
}

@test "after a failed migration, brood does not claim that restored files are the new ones" {
	project 'release = sh migrate'
	brood deploy
	echo false > migrate
	run -1 brood deploy
	echo true > migrate
	crash web.0
	run brood why web
	[[ $output == *"web.0 started during or after a failed migration, and may run"* ]]
}

@test "with release directories, a crash during a failed migration starts no new files" {
	project 'directory = current' 'release = sh migrate'
	release 1
	brood deploy
	release 2
	crash_during_migration current/migrate web.0
	runs_release 1
	run -1 grep 'new files' deployed
}
