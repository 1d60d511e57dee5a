# history: every deploy, rollback and start is on record with its release and its true outcome, and
# events name the release.

load ../../lib/common

setup() {
	common_setup
	need jq
	export NO_COLOR=1
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# release NAME [SHELL]: adds a release whose workers run SHELL first, and points `current` at it
release() {
	mkdir -p "releases/$1"
	printf '#!/bin/sh\n%s\nexec badworker\n' "${2:-}" > "releases/$1/serve"
	chmod +x "releases/$1/serve"
	ln -sfn "releases/$1" current
}

# project APP...: writes brood.conf, with $KEYS in each section
project() {
	local app

	for app; do
		cat << END
[app:$app]
command = ./serve
directory = current
workers = 1
listen = unix:$T/$app.sock
min_uptime = 1ms
stall_after = 10s
ready_timeout = 1h
${KEYS:-}
END
	done > brood.conf
}

# Prints "COMMAND RELEASE OUTCOME" for each entry, separated by commas.
summary() {
	brood history --json "$@" |
		jq -r '[.history[] | "\(.command) \(.release // "-" | sub(".*/"; "")) \(.outcome)"] | join(", ")'
}

last_is() {
	[[ $(summary) == *"$1" ]]
}

last() {
	brood history --json | jq -r ".history[-1] | $1"
}

history_file() {
	find "$T" -path '*/saved/*.conf' | sed 's/conf$/history/'
}

# Waits at the start of each worker until the file `go` exists.
GATE='touch ../../waiting; until [ -e ../../go ]; do sleep 0.05; done'

@test "each command is listed at once, with or without a master, until the instance is deleted" {
	local all="deploy amber ok, deploy birch ok, deploy cedar failed, deploy - failed, rollback amber ok"

	project web api
	release amber
	brood deploy
	release birch
	echo 0123456789abcdef0123456789abcdef01234567 > current/REVISION
	brood deploy --dry-run
	brood deploy
	[ "$(last '[.user, .commit, .releases[0].apps[]] | join(" ")')" = "$(id -un) $(< current/REVISION) web api" ]
	release cedar 'exit 37'
	run -1 brood deploy
	[[ $(last .cause) == *"exit 37"* && $(last .failure.kind) == exit ]]
	echo 'workres = 2' >> brood.conf
	run -78 brood deploy
	[[ $(last .cause) == *workres* && $(last .failure.kind) == refused ]]
	project web api
	ln -sfn releases/birch current
	brood rollback --env-files current
	[ "$(summary)" = "$all" ]
	brood history --json | python3 "$TESTS_DIR/lib/shapes.py" history
	[[ $(brood history) == *"deploy "*"web,api "*"birch "*"0123456789 "*" ok"* ]]

	release delta
	brood restart api
	brood shutdown
	[ "$(summary web)" = "$all" ]
	[ "$(cd / && summary api)" = "$all, restart delta ok" ]
	run -1 brood history -i brood nosuch
	brood start
	[ "$(summary)" = "$all, restart delta ok, start delta ok" ]
	brood delete -i brood
	[ -z "$(find "$T" -name '*.history*')" ]
}

@test "a program that starts the master is recorded under the command that was typed" {
	brood start -a job -n 1 -l none --set ready=delay:1ms -- sleep 600
	[ "$(last .command)" = start ]
}

@test "a reload of one app does not replace a failed deploy of others in the status" {
	project web api
	release amber
	brood deploy
	release birch 'exit 37'
	run -1 brood deploy
	release cedar
	brood reload api
	brood status --json | json_holds '.last_deploy | .command == "deploy" and .outcome == "failed"'
	brood reload web
	brood status --json | json_holds '.last_deploy | .app == "web" and .outcome == "ok"'
}

@test "commands that nobody waits for get their outcome, and an upgrade keeps it" {
	local before

	project web
	release amber
	brood deploy
	release birch "$GATE"
	brood reload --no-wait
	brood rollback
	last_is "reload birch failed, rollback amber ok"
	brood reload --no-wait
	last_is "reload birch running"
	touch go
	retry_until 30 last_is "reload birch ok"
	brood rollback --no-wait
	retry_until 30 last_is "rollback amber ok"
	before=$(summary)
	release cedar 'exit 37'
	kill -HUP "$(brood pid)"
	retry_until 30 last_is "reload cedar failed"
	[ "$(last '[.signal, .user]' | jq -c .)" = '["HUP",null]' ]
	brood upgrade
	[ "$(summary)" = "$before, reload cedar failed" ]
	[ "$(brood events --json | jq -rs 'map(select(.event == "rollout_failed"))[-1].release')" = "$(realpath releases/cedar)" ]
}

@test "a deploy whose master is killed gets its outcome from the next master" {
	local ending master

	project web api
	release amber
	brood deploy
	for ending in "ok:" "failed:exit 37"; do
		rm -f go waiting
		release "${ending%:*}" "$GATE; ${ending#*:}"
		brood deploy --no-wait
		retry_until 30 test -e waiting
		master=$(brood pid)
		kill -KILL "$master"
		retry_until 30 ended "$master"
		retry_until 30 last_is "deploy ${ending%:*} running"
		touch go
		retry_until 30 last_is "deploy ${ending%:*} ${ending%:*}"
	done
	[[ $(last .cause) == *"exit 37"* ]]
	[ "$(summary)" = "deploy amber ok, deploy ok ok, deploy failed failed" ]
}

@test "the outcome is unknown if no master takes over" {
	local master

	KEYS='orphans = leave' project web
	release amber
	brood deploy
	release birch "$GATE"
	brood deploy --no-wait
	retry_until 30 grep -q birch "$(history_file)"
	master=$(brood pid)
	kill -KILL "$master"
	retry_until 30 ended "$master"
	retry_until 30 last_is "deploy birch unknown"
	touch go
	brood deploy
	[ "$(summary)" = "deploy amber ok, deploy birch unknown, deploy birch ok" ]
}

@test "a file that is damaged or cannot be written costs only entries" {
	local file

	project web
	release amber
	brood deploy
	brood reload
	brood shutdown
	file=$(history_file)
	sed -i '1s/"time/\x00\xff/' "$file"
	run -0 brood history
	[[ $output == *"1 damaged line"*reload* ]]
	brood start
	brood events --json | grep -q history_damaged
	[ "$(summary)" = "reload amber ok, start amber ok" ]
	brood shutdown

	rm "$file"
	mkdir "$file"
	mark_events
	brood start
	brood reload
	await_event history_failed
	[ "$(summary)" = "start amber ok, reload amber ok" ]
	rmdir "$file"
	brood shutdown
	[ "$(summary)" = "start amber ok, reload amber ok" ]
}

@test "only the last 100 entries are kept, and they hold no secrets" {
	export TOKEN=hunter2-swordfish

	echo 'DATABASE=postgres://shop:opensesame@db' > .env
	KEYS=$'release = ./migrate\nenv_file = '$T/.env project web
	release amber
	printf '#!/bin/sh\n' > current/migrate
	chmod +x current/migrate
	brood deploy
	for _ in {1..100}; do
		brood start web > /dev/null
	done
	# shellcheck disable=SC2016 # the script expands it
	echo 'echo "cannot reach $DATABASE" >&2; exit 3' >> current/migrate
	run -1 brood deploy
	[[ $output == *opensesame* && $(last .cause) == *"exit 3" ]]
	# shellcheck disable=SC2016 # brood expands it
	sed -i 's|\./serve|./${TOKEN}|' brood.conf
	run_failing brood deploy
	sed -i 's|^command.*|command = PASSWORD=opensesame ./serve|' brood.conf
	run_failing brood deploy
	[[ $output == *opensesame* ]]
	brood shutdown
	[ "$(brood history brood --json | jq -c '.history | [length, .[0].id]')" = '[100,5]' ]
	run -1 grep -e opensesame -e "$TOKEN" "$(history_file)"
}

@test "a refused value is shown but stays out of the history, whatever it contains" {
	local row

	project web
	release amber
	brood deploy
	cp brood.conf good
	for row in 'user = a: opensesame|no such user' 'directory = "a: opensesame"|No such file' \
		'release = "./a: opensesame"|not found' 'command = KEY=1 ./serve "a: opensesame"|not found' \
		'command = ./serve -H "Token: opensesame|quote' 'stop_timeout = "opensesame"|expected'; do
		{ grep -v "^${row%% *} " good && echo "${row%|*}"; } > brood.conf
		run_failing brood deploy
		[[ $output == *opensesame* && $(last .cause) == *"${row%% *} = ...: "*"${row#*|}"* ]]
	done
	kill -HUP "$(brood pid)"
	retry_until 20 last_is "reload - failed"
	brood shutdown
	run -1 grep opensesame "$(history_file)"
}

@test "a malformed --set stays out of the history" {
	brood start -a job -n 1 -l none --set ready=delay:1ms -- sleep 600
	run_failing brood reload job --set 'release = ./migrate opensesame'
	[[ $output == *opensesame* && $(last .cause) == "--set expects KEY=VALUE" ]]
	run_failing brood reload job --set $'release=./migrate opensesame\xe4'
	[[ $(last .cause) == *"release: not valid UTF-8"* ]]
}

# check SHELL: gives the current release a check that prints a secret and then runs SHELL
check() {
	printf '#!/bin/sh\necho "db: opensesame"\n%s\n' "$1" > current/check
	chmod +x current/check
}

@test "a check's output is shown but stays out of the history, however the check ends" {
	local ending seconds

	KEYS=$'ready = exec:./check\nprobe_timeout = 500ms' project web
	release amber
	check true
	brood deploy
	for ending in 'exit 4:exit 4' 'killed by SIGKILL:kill -9 $$' 'timed out after 500ms:sleep 1000'; do
		release "${ending%% *}"
		check "${ending#*:}"
		# On a busy machine, ready_timeout may expire before the first check has ended.
		for seconds in 1 2 4 8 16; do
			sed -i "s/^ready_timeout.*/ready_timeout = ${seconds}s/" brood.conf
			run -1 brood deploy
			[[ $output != *"${ending%:*}: db: opensesame"* ]] || break
		done
		[[ $output == *"${ending%:*}: db: opensesame"* ]]
		[[ $(last .cause) == *"web.0: not ready within"*": ${ending%:*}" ]]
	done
	brood events --json > seen
	brood why web --json >> seen
	grep -q 'not ready yet: exit 4: db: opensesame' seen
	run -1 grep -iF -e '\u001f' -e '\x1f' seen
	brood shutdown
	run -1 grep opensesame "$(history_file)"
}

@test "a check's output stays out of the history if the master is killed while it rolls back" {
	local master

	KEYS='handover = after' project api web
	printf '%s\n' 'after = api' 'ready = exec:./check' 'probe_timeout = 1h' >> brood.conf
	release amber "$GATE"
	check true
	touch go
	brood deploy
	rm go waiting
	sed -i '/app:web/,$s/^ready_timeout.*/ready_timeout = 2s/' brood.conf
	release birch
	check 'kill -9 $$'
	brood deploy --no-wait
	retry_until 30 test -e waiting
	last_is "deploy birch running"
	brood events --json > seen
	master=$(brood pid)
	kill -KILL "$master"
	retry_until 30 ended "$master"
	touch go
	retry_until 60 last_is "deploy birch failed"
	[[ $(last .cause) == *"not ready within"* && $(last .cause) != *opensesame* ]]
	# On a busy machine, ready_timeout may expire before the first check has ended.
	[[ $(< seen) != *opensesame* || $(last .cause) == *": killed by SIGKILL" ]]
}

@test "the commit comes from REVISION or git's HEAD, and is a hexadecimal id or nothing" {
	local id=89abcdef0123456789abcdef0123456789abcdef

	commit_is() {
		brood restart web
		[ "$(last .commit)" = "$1" ]
	}
	project web
	release amber
	brood deploy
	mkdir -p current/.git/refs/heads
	echo "$id" > current/.git/HEAD
	commit_is "$id"
	echo 'ref: refs/heads/main' > current/.git/HEAD
	commit_is null
	printf '# pack-refs\n%s refs/heads/main2\n%s refs/heads/main\n' "${id/8/1}" "${id/8/2}" > current/.git/packed-refs
	commit_is "${id/8/2}"
	echo "$id" > current/.git/refs/heads/main
	commit_is "$id"

	# A worktree
	mv current/.git repository
	mkdir -p repository/worktrees/amber
	mv repository/HEAD repository/worktrees/amber
	echo ../.. > repository/worktrees/amber/commondir
	echo "gitdir: $T/repository/worktrees/amber" > current/.git
	commit_is "$id"
	printf 'c0ffee1\r\n' > current/REVISION
	commit_is c0ffee1
	rm current/.git
	echo 'v1.2 c0ffee1' > current/REVISION
	commit_is null
	ln -sf "$T/repository/refs/heads/main" current/REVISION
	commit_is null
	rm current/REVISION
	mkfifo current/REVISION
	commit_is null
}

@test "events and hooks name the release, and --since says where older events are" {
	project web
	printf '[hook:note]\ncommand = sh -c "cat >> %s/hooked"\non = rollout-done\n' "$T" >> brood.conf
	release amber
	brood deploy
	release birch
	brood deploy
	retry_until 30 grep -q birch hooked
	[ "$(jq -r .release hooked)" = "$(realpath releases/birch)" ]
	run -0 brood events web --since 1h
	[[ $output == *"only in its log: $T/"*"(release amber)"*"generation 1 -> 2"*"(release birch)"* ]]
	run -0 brood events --since "$(brood events -n 1 --json | jq -r .time)"
	[[ $output != *"only in its log"* ]]
}

@test "a mistyped variable keeps its value out of the history and the events" {
	release 1
	project web
	brood deploy
	printf '%s\n' '[env:web]' 'TOKEN: c2VjcmV0==' >> brood.conf
	run_failing brood reload
	[[ $output == *'not a valid variable name'* ]]
	brood history --json > seen
	brood events --json >> seen
	grep -q 'not a valid variable name' seen
	run -1 grep c2VjcmV0 seen
}
