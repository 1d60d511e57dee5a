# A deploy with `undo` is a rollback to a release that the caller names.

load ../../lib/common

setup() {
	common_setup
	need jq python3
	export NO_COLOR=1
	mkdir shop
	cd shop || return
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# release N [KEYS]: writes a release whose migration notes its number, and deploys it.
release() {
	mkdir -p "releases/$1"
	echo "RELEASE=$1 exec badworker" > "releases/$1/web"
	echo "echo $1 >> $T/migrated" > "releases/$1/migrate"
	cat > "releases/$1/brood.conf" <<- END
		[app:web]
		command = sh web
		listen = unix:$T/web.sock
		workers = 1
		min_uptime = 1ms
		stall_after = 10s
		$MIGRATION
		${2:-}
	END
	(cd "releases/$1" && brood deploy)
}

# undo N: prints all that the master answers.
undo() {
	python3 - "$(realpath "releases/$1")" "$BROOD_RUN_DIR"/brood.sock <<- 'END'
		import json, socket, sys

		master = socket.socket(socket.AF_UNIX)
		master.connect(sys.argv[2])
		params = {"undo": True, "directory": sys.argv[1], "file": sys.argv[1] + "/brood.conf"}
		master.sendall(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "deploy", "params": params}).encode() + b"\n")
		for line in master.makefile():
		    print(line, end="")
		    if "id" in (message := json.loads(line)):
		        sys.exit("error" in message)
	END
}

runs() {
	brood env web.0 | grep -qx "RELEASE=$1"
}

apps_are() {
	[ "$(brood status --json | jq -r '[.apps[].name | select(. != "migrate")] | sort | join(" ")')" = "$1" ]
}

goes_back_two_releases() {
	local helper=$'command = sleep 600\nready = delay:1ms\nworkers = 1'

	release 1 $'[app:old]\n'"$helper"
	release 2
	release 3 $'[app:new]\n'"$helper"
	run -0 undo 1
	[[ $output != *"go back"* ]]
	runs 1
	retry_until 20 apps_are "old web"
	[ "$(xargs < "$T/migrated")" = "1 2 3" ]
	[ "$(brood history --json | jq -r '[.. | .command? // empty] | last')" = rollback ]

	brood shutdown --all
	(cd / && brood start all)
	runs 1
	apps_are "old web"
}

@test "an undo skips the release command, restores the set of apps, and lasts through a boot" {
	MIGRATION='release = sh migrate' goes_back_two_releases
}

@test "an undo skips a migration app, restores the set of apps, and lasts through a boot" {
	MIGRATION=$'after = migrate\n[app:migrate]\ncommand = sh migrate\nrestart = never' goes_back_two_releases
}

@test "a first start with --undo runs no migration" {
	MIGRATION=$'release = sh migrate\nafter = migrate\n[app:migrate]\ncommand = sh migrate\nrestart = never'
	release 1
	brood shutdown --all
	rm "$T/migrated"
	cd releases/1
	spawn broodd --undo -c brood.conf
	retry_until 20 runs 1
	[ ! -e "$T/migrated" ]
	[ "$(brood history --json | jq -r '[.. | .command? // empty] | last')" = rollback ]
}
