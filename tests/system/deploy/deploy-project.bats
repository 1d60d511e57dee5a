# A deploy of several apps is ordered, and succeeds or fails as a whole.

load ../../lib/common

setup() {
	common_setup
	export NO_COLOR=1
	mkdir shop
	cd shop || return
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# release N: writes a release whose programs work and note their starts in $T/starts, and links to it.
release() {
	local name

	mkdir -p "releases/$1"
	for name in db web api jobs; do
		echo "echo $name $1 >> $T/starts; RELEASE=$1 exec badworker \"\$@\"" > "releases/$1/$name"
	done
	echo "echo migrate $1 >> $T/starts" > "releases/$1/migrate"
	ln -sfn "releases/$1" current
}

# app NAME [LINE...]: prints the section of a server.
app() {
	printf '[app:%s]\ncommand = sh %s\ndirectory = current\nlisten = unix:%s\n' "$1" "$1" "$T/$1.sock"
	printf '%s\n' 'workers = 2' 'min_uptime = 1ms' 'stall_after = 10s' "${@:2}"
}

project() {
	{
		app jobs 'after = migrate' 'handover = after'
		app web 'after = migrate'
		printf '[app:migrate]\ncommand = sh migrate\ndirectory = current\nworkers = 1\nrestart = never\n'
	} > brood.conf
}

runs_in() {
	brood env "$1" | grep -qx "RELEASE=$2"
}

# runs RELEASE APP...
runs() {
	local name

	for name in "${@:2}"; do
		runs_in "$name.0" "$1" && runs_in "$name.1" "$1" || return
	done
}

# started RELEASE: prints the programs of that release in the order of their starts.
started() {
	sed -n "s/ $1\$//p" "$T/starts" | uniq | xargs
}

@test "the migration runs first and stop-first apps go last, and rollback undoes the deploy" {
	project
	release 1
	brood deploy
	release 2
	run -0 brood deploy --dry-run
	[[ $output == *"reload  web: a link points to another release"* ]]
	[ "$(started 2)" = "" ]

	brood deploy
	[ "$(started 2)" = "migrate web jobs" ]
	runs 2 web jobs
	[[ $(brood status web) == *", release 2"* ]]

	run -0 brood rollback
	[[ $output == *"release $T/shop/releases/1 "* ]]
	runs 1 web jobs
	[ "$(grep -c 'migrate 1' "$T/starts")" = 1 ]
	brood apply
	runs 1 web jobs
}

@test "a failed migration replaces no worker" {
	local pids

	project
	release 1
	brood deploy
	pids=$(brood pid web)
	release 2
	echo 'echo no such table >&2; exit 1' > current/migrate
	run -1 brood deploy
	[[ $output == *"no such table"*"running release 1: "*"web 2/2"* ]]
	[ "$(started 2)" = "" ]
	[ "$(brood pid web)" = "$pids" ]
}

@test "the last app fails: all return to their release, and only a new one is removed" {
	{ app web; app db; app jobs 'handover = after'; } > brood.conf
	release 1
	brood deploy
	{ app web; app api; app jobs 'handover = after'; } > brood.conf
	release 2
	echo 'exit 1' > current/jobs
	run -1 brood deploy --json
	[[ $output == *'"apps"'*'"web"'*"runs"* ]]
	retry_until 20 runs 1 web db jobs
	run_failing brood env api.0

	release 3
	brood apply
	runs 3 web api jobs
	run_failing brood env db.0
}

@test "the apps that are named deploy as a whole, and the others are kept" {
	{ app web; app db; app jobs 'handover = after'; } > brood.conf
	release 1
	brood deploy
	release 2
	echo 'exit 1' > current/jobs
	run -1 brood deploy web jobs
	[ "$(started 2)" = web ]
	retry_until 20 runs 1 web db jobs
	release 3
	brood deploy jobs web
	[ "$(started 3)" = "web jobs" ]
	runs 3 web jobs
	runs 1 db
}

@test "redeploy = no keeps an app unless it is named or has changed" {
	local pids

	{ app db 'redeploy = no'; app web 'after = db'; } > brood.conf
	release 1
	brood deploy
	pids=$(brood pid db)
	run -0 brood deploy
	[[ $output == *"; keeping db (unchanged)"* ]]
	brood reload
	[ "$(brood pid db)" = "$pids" ]
	brood deploy db
	[ "$(brood pid db)" != "$pids" ]
}

@test "deploy APP starts only that app and what it comes after" {
	{ app api; app db; app web 'after = db'; } | sed 's/workers = 2/workers = 1/' > brood.conf
	release 1
	brood deploy web
	[ "$(started 1)" = "db web" ]
	brood stop db web
	brood deploy web
	[ "$(started 1)" = "db web db web" ]
	brood deploy
	runs_in api.0 1
}

@test "without a master, deploy APP checks the name and the file before it starts anything" {
	{ app api; app db; app web 'after = db'; } > brood.conf
	release 1
	for _ in new saved; do
		run -0 brood deploy web --dry-run --json
		[ "$(jq -c '[.plan[].app]' <<< "$output")" = '["db","web"]' ]
		run -1 brood deploy web.1
		[[ $output == *'no app "web.1"'* ]]
		run_failing brood ping
		echo 'user = no-such-user' >> brood.conf
		run -78 brood deploy web --dry-run
		sed -i '$d' brood.conf
		brood deploy db
		brood shutdown
	done
	run -64 brood deploy --dry-run -- badworker
	[[ $output == *"not a command"* ]]
}

@test "status names a release that is not in releases/" {
	app web > brood.conf
	release 1
	mv releases/1 v1
	ln -sfn v1 current
	brood deploy
	[[ $(COLUMNS=500 brood status web) == *", in $T/shop/v1"* ]]
}

@test "flush does not guess between two instances of a project" {
	printf '[app:idle]\ncommand = sleep 600\nworkers = 1\nready = delay:1ms\n' > brood.conf
	brood start -c brood.conf -i one
	brood start -c brood.conf -i two
	run -64 brood flush
	[[ $output == *"choose one with -i NAME"* ]]
	brood flush -i one
}

@test "a deploy continues after its client and the master were killed" {
	local master

	project
	release 1
	brood deploy
	master=$(brood pid)
	release 2
	echo "echo migrate 2 >> $T/starts; until [ -e $T/go ]; do sleep 0.1; done" > current/migrate
	spawn brood deploy
	retry_until 20 grep -q 'migrate 2' "$T/starts"
	kill -KILL "$SPAWNED" "$master"
	retry_until 20 ended "$master"
	retry_until 20 brood ping
	runs 1 web jobs
	: > "$T/go"
	retry_until 60 runs 2 web jobs
}

@test "stop all stops an app before the one that it comes after" {
	{ app db; app web 'after = db'; } > brood.conf
	release 1
	brood deploy
	brood stop all
	[ "$(brood events | grep -Eo '(db|web): all workers have stopped' | cut -d: -f1 | xargs)" = "web db" ]
}

@test "ports move between the apps of a deploy, but two apps cannot share one" {
	local first=$PORT

	need node
	free_port
	echo "require('http').createServer((q, r) => r.end(process.argv[2])).listen(+process.argv[3], '127.0.0.1')" > s.js
	node_apps() {
		printf '[app:%s]\ncommand = node s.js %s %s\nworkers = 1\nmin_uptime = 1ms\n' "$1" "$1" "$2" "$3" "$3" "$4" > brood.conf
	}
	node_apps web "$first" api "$PORT"
	brood deploy
	node_apps web "$PORT" api "$first"
	brood deploy
	[ "$(get / "$first") $(get /)" = "api web" ]
	node_apps shop "$PORT" api "$first"
	brood deploy
	[ "$(get / "$first") $(get /)" = "api shop" ]
	node_apps shop "$first" api "$first"
	run -1 brood deploy
	[ "$(get / "$first") $(get /)" = "api shop" ]
}
