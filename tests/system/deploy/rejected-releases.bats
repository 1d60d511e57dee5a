# What a failed deploy or a rollback leaves behind: who may start the rejected release, what the commands say
# about it, and what is stored.

load ../../lib/common

setup() {
	common_setup
	need jq
	export NO_COLOR=1
	mkdir shop
	cd shop || return
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# app NAME [KEY...]: prints a section.
app() {
	printf '%s\n' "[app:$1]" "command = sh ${SCRIPT:-app}" 'workers = 1' 'listen = none' 'ready = fd:3' \
		'min_uptime = 1ms' "${@:2}"
}

# write_code DIRECTORY VERSION [SHELL]: the script runs SHELL, and then notes its version and $TOKEN.
write_code() {
	mkdir -p "$1"
	printf '%s\n' "${3:-}" "echo $2 \$TOKEN > $T/\$BROOD_APP.runs; echo >&3; exec sleep 600" > "$1/${SCRIPT:-app}"
	echo "abcdef$2" > "$1/REVISION"
}

# release N [SHELL]
release() {
	write_code "releases/$1" "$@"
	ln -sfn "releases/$1" current
}

# runs APP TEXT
runs() {
	[ "$(cat "$T/$1.runs")" = "$2" ]
}

reboot() {
	brood shutdown --all
	rm "$T"/*.runs
	(cd / && brood start all)
}

@test "after a deploy in place with equal settings, a rollback undoes no older change, even after a boot" {
	write_code . 1
	echo TOKEN=revoked > .env
	app web 'dotenv = .env' 'handover = beside' > brood.conf
	brood deploy
	echo TOKEN=valid > .env
	app api 'handover = beside' >> brood.conf
	brood deploy
	write_code . 2
	brood deploy api
	reboot
	run -1 brood rollback
	[[ $output == *"check out the old code"*"updated in place; commit abcdef1 served before abcdef2"* ]]
	brood deploy
	run -1 brood rollback web
	runs web '2 valid'

	write_code . 3 'exit 1'
	run -1 brood deploy
	[[ $output == *"a reboot starts what is on disk; the last deployed commit is abcdef2"* ]]
	run -1 brood rollback web
	[[ $output == *"the last deployed commit is abcdef2"* && $output != *addresses* ]]
}

@test "an app in a subdirectory has a commit, and an old commit whose migration fails gets a way out" {
	write_code web 1
	rm web/REVISION
	mkdir .git
	app web 'directory = web' 'release = test ! -e unknown-schema' > brood.conf
	for commit in abcdef1 abcdef2; do
		echo $commit > .git/HEAD
		brood deploy
	done
	touch web/unknown-schema
	run -1 brood deploy
	[[ $output == *"if the code or its settings are at fault"* && $output != *abcdef* ]]
	echo abcdef1 > .git/HEAD
	run -1 brood deploy
	[[ $output == *"git checkout abcdef2 -- "* && $output != *"fix or restore"* ]]
	run -1 brood rollback web
	[[ $output == *"commit abcdef1 served before abcdef2"* && $output != *addresses* ]]

	rm web/unknown-schema
	echo 'exit 1' > web/app
	run -1 brood deploy
	[[ $output == *"fix or restore"* && $output != *migration* ]]
}

@test "undoing a refused commit whose migration has run gets a way out too" {
	write_code . 1
	app web 'release = test ! -e unknown-schema' > brood.conf
	brood deploy
	write_code . 2 'exit 1'
	run -1 brood deploy
	write_code . 1
	touch unknown-schema
	run -1 brood deploy
	[[ $output == *"commit abcdef1 has served before"*"restore only that file"* ]]
	[[ $output != *"git checkout"* ]] # that commit's migration may never have run

	rm unknown-schema
	brood deploy
	touch unknown-schema
	run -1 brood deploy
	[[ $output == *"fix or restore"* && $output != *"has served before"* ]]
}

@test "a refused rollback of several apps names the commit, and not the healthy apps" {
	{ app web && app api; } > brood.conf
	for version in 1 2; do
		write_code . $version
		brood deploy
	done
	run -1 brood rollback
	[[ $output == *"commit abcdef1 served before abcdef2"* && $output != *generation* ]]
}

@test "a refused rollback does not offer the commit that was just rolled back" {
	app web 'directory = current' > brood.conf
	for version in 1 2; do
		release $version
		brood deploy
	done
	brood rollback web
	ln -sfn releases/1 current
	rm -r releases/2
	run -1 brood rollback web
	[[ $output != *abcdef2* ]]
	runs web 1
}

@test "the files are not blamed for a mistyped name, a bad variable or a canceled reload" {
	write_code . 1 '[ -z "$BAD" ] || exit 1; [ ! -e hang ] || { rm hang; exec sleep 600; }'
	brood start -a web -n 1 -l none --set ready=fd:3 --set min_uptime=1ms -- sh app
	run -1 brood reload wbe
	[[ $output != *"on disk"* ]]
	touch hang
	(retry_until 30 test ! -e hang && brood rollback web) 3>&- &
	run -1 brood reload web
	wait $!
	[[ $output != *"fix or restore"* ]]
	run -1 brood reload -e BAD=1 web
	[[ $output != *"fix or restore"* ]]
}

@test "the files are not blamed when a single app returns to its previous directory" {
	release 1
	app web 'directory = current' 'mode = single' > brood.conf
	brood deploy
	release 2 'exit 1'
	run -1 brood deploy
	[[ $output == *"ln -sfn"* && $output != *"on disk"* ]]
}

@test "a repeated deploy from another login keeps the way back" {
	local login

	for login in 1 2 3; do
		[ $login = 3 ] || release $login
		(cd current && SSH_CLIENT=$login XDG_SESSION_ID=$login brood deploy -a web -n 1 --set listen=none \
			--set ready=fd:3 --set min_uptime=1ms -- sh app)
	done
	brood rollback web
	runs web 1
}

# deploy_script SCRIPT [OPTION...]: deploys an app without a file.
deploy_script() {
	brood deploy -a web -l none --set ready=fd:3 --set min_uptime=1ms "${@:2}" -- sh "$1"
}

@test "a restart keeps a previous release with another script, unless its variables differ" {
	for n in 1 2; do
		SCRIPT=app$n write_code . $n
		SSH_CLIENT=$n deploy_script app$n -n 1
	done
	brood restart web
	reboot
	brood upgrade --all
	brood restart web
	brood rollback web
	runs web 1
	deploy_script app2 -n 1 --env TOKEN=valid
	brood restart web
	run -1 brood rollback web
	runs web '2 valid'
}

@test "a deploy in place ends a previous release with another script" {
	for n in 1 2 2; do
		SCRIPT=app$n write_code . $n
		deploy_script app$n -n 1
	done
	run -1 brood rollback web
	runs web 2
}

@test "an app that has lost its command is not replaced with the demo server" {
	local command before

	write_code . 1
	app web > brood.conf
	brood deploy
	before=$(brood pid web)
	sed -i 's/^command/# &/' brood.conf
	for command in deploy 'deploy --dry-run' apply 'reload web' 'restart web'; do
		# shellcheck disable=SC2086 # several words
		run -78 brood $command
		[[ $output == *"command"?" is missing"* ]]
	done
	[ "$(brood pid web)" = "$before" ]
}

@test "a saved scale is no new release at boot, but a deploy of other workers is one" {
	for n in 1 2; do
		release $n
		(cd current && deploy_script app)
	done
	brood scale web 2
	reboot
	[ "$(brood pid web | wc -w)" = 2 ]
	brood rollback web
	runs web 1

	(cd current && deploy_script app -n 1 && deploy_script app -n 3)
	reboot
	brood rollback web
	runs web 2
	brood scale web 3
	reboot
	run -1 brood rollback web
}

@test "a failed deploy prints a command that moves the link back" {
	mkdir "it's \$here"
	cd "it's \$here"
	app web 'directory = current' > brood.conf
	release 1
	brood deploy
	release 2 'exit 1'
	run -1 brood deploy
	eval "$(grep 'move the link back' <<< "$output" | cut -d '`' -f 2)"
	[ current -ef releases/1 ]
}

@test "apply and a bare start exit 1 if they skip a release that failed, and 0 after a rollback" {
	app web 'directory = current' > brood.conf
	release 1
	brood apply
	release 2 "[ -e $T/library ] || exit 1"
	run -1 brood apply
	touch "$T/library"
	reboot
	brood upgrade
	printf '[env:web]\nTOKEN = new\n' >> brood.conf
	run -1 brood apply
	[[ $output == *"skipped "*"releases/2"*"brood deploy"* ]]
	runs web '1 new'
	run -1 brood apply --no-wait
	brood stop web
	rm "$T/web.runs"
	run -1 brood start
	runs web '1 new'

	brood deploy
	runs web '2 new'
	brood rollback
	brood apply
	brood stop web
	brood start
	runs web '1 new'
}

@test "a restart clears a rejection for one app, and a deploy for all" {
	for n in 1 2; do
		release $n
		{ app web '[env:web]' "TOKEN = t$n"; app api '[env:api]' "TOKEN = t$n"; } > current/brood.conf
		(cd current && brood deploy)
	done
	cd current
	brood rollback
	brood restart web
	brood apply
	runs api '1 t1'
	reboot
	runs web '2 t2'
	runs api '1 t1'
	brood deploy
	reboot
	runs api '2 t2'
}

@test "a scheduled job follows a failed release once the other apps have been deployed by name" {
	{
		app web 'directory = current'
		app api 'directory = current'
		printf '%s\n' '[app:job]' "command = cp REVISION $T/job.runs" 'directory = current' \
			'schedule = 0 3 1 1 *'
	} > brood.conf
	release 1
	brood deploy
	release 2 'exit 1'
	run -1 brood deploy
	release 2
	brood deploy web
	brood run-now job
	runs job abcdef1
	brood deploy api
	brood run-now job
	runs job abcdef2
	brood apply
}

# Deploys release 1 of a scheduled job and a server.
deploy_with_job() {
	{
		printf '%s\n' '[app:job]' "command = cp REVISION $T/job.runs" 'directory = current' \
			'schedule = 0 3 1 1 *'
		app web 'directory = current'
	} > brood.conf
	release 1
	brood deploy
}

job_runs() {
	brood run-now job
	runs job "abcdef$1"
}

@test "neither a typo nor a failed deploy sends a scheduled job back from the release that serves" {
	deploy_with_job
	release 2 "[ ! -e $T/outage ] || exit 1"
	brood deploy web
	echo 'max_memroy = 1G' >> brood.conf
	run -78 brood apply
	[[ $output != *"ln -sfn"* ]]
	job_runs 2
	sed -i /memroy/d brood.conf
	touch "$T/outage"
	run -1 brood deploy
	[[ $output != *"ln -sfn"* ]]
	job_runs 2
}

@test "a server's restart ends a scheduled job's failed deploy, but not its rollback" {
	deploy_with_job
	release 2 'exit 1'
	run -1 brood deploy
	job_runs 1
	release 2
	brood restart web
	job_runs 2
	brood deploy
	brood rollback job
	brood restart web
	job_runs 1
}

@test "a removed app leaves its rejections behind, but not its secrets" {
	{ app web 'directory = current'; app api 'directory = current' '[env:api]' 'TOKEN = plum-kettle'; } > brood.conf
	release 1
	brood deploy
	release 2 "[ \$BROOD_APP = web ] || exit 1"
	run -1 brood deploy api
	grep -rq plum-kettle "$BROOD_STATE_DIR"
	app web 'directory = current' > brood.conf
	run -1 brood apply
	# grep exits with 2 if it loses a race with the rename of the history's temporary file.
	run ! grep -rq plum-kettle "$BROOD_STATE_DIR"
	reboot
	runs web 1
	brood deploy
	app api 'directory = current' 'autostart = no' >> brood.conf
	release 3
	brood apply
	ln -sfn releases/2 current
	brood apply
	runs web 2
}

@test "an impossible canary rejects nothing" {
	app web 'directory = current' 'mode = single' | grep -v ^workers > brood.conf
	release 1
	brood deploy
	release 2
	run -78 brood deploy --canary 1
	brood apply
	runs web 2
}

@test "a release that stands in runs its own commands, with the environment files reread" {
	echo TOKEN=old > .env
	for n in 1 2; do
		SCRIPT=app$n release $n
		SCRIPT=app$n app web 'directory = current' 'dotenv = .env' "release = test -e app$n" > brood.conf
		brood deploy
	done
	brood rollback
	brood apply
	reboot
	brood apply
	echo TOKEN=new > .env
	for _ in 1 2; do
		reboot
		runs web '1 new'
		brood apply
	done
	brood deploy
	runs web '2 new'
}

@test "after a rollback, apply takes every edit of a command" {
	app web 'directory = current' 'release = true' > brood.conf
	for n in 1 2; do
		release $n
		brood deploy
	done
	brood rollback
	sed -i 's/= true/= touch migrated/' brood.conf
	brood apply
	[ -e releases/1/migrated ]
	sed -i 's/sh app/env TOKEN=edited sh app/' brood.conf
	brood apply
	runs web '1 edited'
}

@test "if the releases cannot be saved, a deploy warns and a rollback fails" {
	local file

	app web 'directory = current' > brood.conf
	release 1
	brood deploy
	file=$(find "$BROOD_STATE_DIR" -name '*.releases')
	rm "$file"
	mkdir "$file"
	release 2
	run -0 brood deploy
	[[ $output == *"the releases could not be saved"* ]]
	run -1 brood rollback
	rmdir "$file"
	reboot
	runs web 1
}

@test "delete removes the secrets that a unit's master has stored" {
	write_code . 1
	app web '[env:web]' 'TOKEN = plum-kettle' > brood.conf
	NOTIFY_SOCKET=$T/manager.sock spawn broodd -c "$PWD/brood.conf" -i shop
	retry_until 30 grep -rqs plum-kettle "$BROOD_STATE_DIR"
	kill -TERM "$SPAWNED"
	wait "$SPAWNED"
	brood delete -i shop
	run -1 grep -r plum-kettle "$BROOD_STATE_DIR"
	run -1 brood delete -i shop
}

@test "status looks up the release link, and no path that might be on a hung mount" {
	local before

	plain_build_only
	need strace
	app web 'directory = current' '[env:web]' "UPLOADS = $T/mount/uploads" > brood.conf
	release 1
	spawn strace -D -o "$T/trace" -e trace=%file broodd -c "$PWD/brood.conf" -i shop
	retry_until 30 brood status -i shop
	release 2 'exit 1'
	run -1 brood deploy
	retry_until 30 brood status -i shop # the previous version is starting again
	before=$(grep -c "$T/mount" "$T/trace")
	run -0 brood status -i shop
	[[ $output == *"release 2, which was rejected"* ]]
	[ "$(grep -c "$T/mount" "$T/trace")" = "$before" ]
	brood shutdown -i shop
}
