# built-releases: with [releases], `brood deploy` builds each release beside the clone, and loses no data.

load ../../lib/common
load ../../lib/built

@test "a release has the tracked files as they are on disk, its build's output, and links to what is shared" {
	local odd=$'lib/caf\xe9 "x"\n.txt'

	project '[releases]' 'build = git rev-parse HEAD > commit && echo compiling' 'build = mkdir dist' \
		'shared = ./var//uploads/'
	mkdir lib
	echo old | tee "$odd" gone tool > lib/note
	chmod 750 tool lib
	ln -s lib/note link
	version amber
	echo new > lib/note
	rm gone

	run -0 brood deploy --dry-run
	[[ $output == "would build release 1 (commit "*", edited) in $STORE/releases/1"*"start   web"* ]]
	[ ! -e "$STORE" ]
	run -0 --separate-stderr env GIT_DIR=/nonexistent brood deploy --json
	json_holds '.ready and .release == 1' <<< "$output"
	[[ $stderr == *compiling*"built release 1 in "* ]]
	runs amber
	brood releases --json | python3 "$TESTS_DIR/lib/shapes.py" releases
	brood history --json | json_holds ".history[0].commit == \"$(git rev-parse HEAD)\""

	cd "$STORE/current"
	[ "$(echo *)" = "REVISION brood.conf commit dist lib link serve tool var" ]
	[ ! -e .git ]
	cmp commit REVISION
	[ "$(cat link "$odd" | xargs)" = "new old" ]
	[ "$(stat -c %a tool lib | xargs)" = "750 750" ]
	[ "$(readlink var/uploads)" = "$T/shop/var/uploads" ]
	[ -d var/uploads ]
}

@test "a rollback completes a failed deploy of the previous release's commit" {
	project '[releases]' "build = test ! -e $T/offline"
	deploy_version amber
	deploy_version birch
	git checkout -q HEAD~
	touch "$T/offline"
	run -1 brood deploy
	brood rollback
	runs amber
}

@test "a failed rebuild of the live commit leaves a rollback nothing to undo" {
	project '[releases]' "build = test ! -e $T/offline"
	deploy_version amber
	brood deploy
	touch "$T/offline"
	run -1 brood deploy
	run -1 brood rollback
	[[ $output == *"nothing to undo"* ]]
	current_is 2
}

@test "a dry run shows a new number of workers, although the build has yet to make the program" {
	project '[releases]' 'build = cp serve built'
	sed -i 's|sh serve|./built|' brood.conf
	touch serve
	chmod +x serve
	deploy_version amber '#!/bin/sh'
	run -0 brood deploy --dry-run
	[[ $output != *workers* ]]
	sed -i 's/workers = 1/workers = 3/' brood.conf
	run -0 brood deploy --dry-run
	[[ $output == *"web: new release; 1 -> 3 workers"* ]]
	brood restart
	runs amber
	[ "$(brood history --json | jq '[.. | objects | select(.command? == "deploy")] | length')" = 1 ]
}

@test "neither a failed build nor a refused release starts later, or pushes out a good release" {
	project '[releases]' 'build = sh -n serve' 'keep = 2'
	deploy_version amber
	deploy_version birch
	version cedar 'if'
	run -1 brood deploy
	[[ $output == *"release 3 failed after"*"not deployed: the build exited with code 2" ]]
	run -1 brood rollback
	[[ $output == *"nothing to undo"*"rollback --to 1"* ]]
	echo 'workres = 2' >> brood.conf
	version typo
	run -78 brood deploy
	run -1 brood rollback
	sed -i '$d' brood.conf
	runs birch
	version dune 'exit 3'
	run -1 brood deploy
	[[ $output != *"[releases]"* ]]
	retry_until 20 releases_are "1 served, 2 live, 4 refused"
	current_is 2

	run -1 brood rollback
	[[ $output == *"nothing to undo: "*"--to 1"* ]]
	run -1 brood rollback --to 4
	run -0 brood restart
	[[ $output == *"staying on release 2"* ]]
	brood shutdown
	brood start
	runs birch
	[ "$(brood exec web pwd)" = "$STORE/releases/2" ]
	run -64 brood deploy web
	version elm
	brood apply
	runs elm
	run -0 brood apply
	[[ $output == *"nothing to change"* ]]
	retry_until 20 releases_are "2 served, 5 live"
	retry_until 20 test ! -e "$STORE/trash"
	[ "$(cd "$STORE/releases" && echo *)" = "2 5" ]
}

@test "each rollback goes one commit back, with today's shared files and no migration, even without a master" {
	KEYS="dotenv = .env"$'\n'"release = sh -c 'echo >> $T/migrated'"
	printf '%s\n' .env media > .gitignore
	echo SECRET=revoked > .env
	project '[releases]' 'shared = .env'
	deploy_version amber
	project '[releases]' 'shared = .env media/'
	deploy_version birch
	deploy_version cedar
	echo SECRET=valid > .env
	brood deploy
	echo photo > media/a
	rm "$T/migrated"

	run -64 brood rollback web
	brood rollback
	runs birch
	brood env web.0 | grep -x SECRET=valid
	brood history --json | json_holds '.history[-1].command == "rollback"'
	brood reload
	brood shutdown
	brood rollback
	runs amber
	[ "$(cat "$STORE/current/media/a")" = photo ]
	run -1 brood rollback
	[[ $output == *"no earlier release"* ]]
	brood rollback --to 2
	runs birch
	current_is 2
	[ ! -e "$T/migrated" ]
}

@test "a project adopts and drops the section under one master, and no deploy leaves data behind" {
	local master

	printf '%s\n' '*.db' deps 'uploads/*' media notes > .gitignore
	mkdir deps uploads
	touch deps/old uploads/.keep uploads/{a,b} notes
	printf 'SQLite format 3\0rows' > shop.db
	git add -f uploads/.keep
	project
	deploy_version amber
	master=$(brood pid)
	version broken 'exit 3'
	run -1 brood deploy
	[[ $output == *"add a [releases] section"* ]]

	set -- '[releases]' 'build = mkdir deps && touch deps/new shop.db'
	project "$@"
	version birch
	run -1 brood deploy
	[[ $output == *"untracked files: notes, shop.db, uploads/"*'`shared = notes shop.db uploads/`'* ]]
	runs amber
	set -- "$@" 'shared = shop.db uploads/' 'scratch = notes' 'keep = 1'
	project "$@"
	brood deploy
	runs birch

	mkdir -p "$STORE"/current/{media/2027,__pycache__}
	touch "$STORE"/current/{media/2027/{a,b},__pycache__/x.pyc,uploads/c}
	version cedar
	run -1 brood deploy
	[[ $output == *"$STORE/releases/2 would be left behind: media/"$'\n'*'`shared = media/`'* ]]
	project "$@" 'shared = media/'
	run -1 brood deploy
	cp -r "$STORE/current/media" .
	deploy_version dune
	deploy_version elm
	deploy_version fern
	retry_until 20 releases_are "2 served, 4 served, 5 live"
	brood releases | grep '^ *2 .* media/$'

	project
	deploy_version gorse
	runs gorse
	[ "$(brood pid)" = "$master" ]
	[ "$(brood exec web pwd)" = "$T/shop" ]
	[ ! -L "$STORE/current" ]
	[ "$(echo uploads/* media/*/*)" = "uploads/a uploads/b uploads/c media/2027/a media/2027/b" ]
}

@test "adopting the section replaces no database, even a tracked one or one in a directory that the build fills" {
	mkdir instance deps
	printf 'SQLite format 3\0%496s' '' > empty
	cp empty tracked.db
	cp empty deps/maps.db
	cat empty empty > instance/app.db
	touch instance/app.db-wal
	printf '%s\n' instance deps > .gitignore
	set -- '[releases]' 'build = mkdir -p instance deps && cp empty deps/maps.db && cp -n empty instance/app.db || true'
	project "$@"
	version amber
	echo row >> tracked.db
	run -1 brood deploy
	[[ $output == *"its own copy"*'`shared = tracked.db`'* ]]
	project "$@" 'shared = tracked.db'
	run -1 brood deploy
	[[ $output == *'`shared = instance/app.db`'* ]]
	project "$@" 'shared = tracked.db instance/app.db'
	brood deploy
	cmp instance/app.db "$STORE/current/instance/app.db"
}

@test "a shared path stays shared through several rollbacks, and a deploy does not drop it unasked" {
	printf '%s\n' media var > .gitignore
	project '[releases]' 'shared = var/'
	deploy_version amber
	deploy_version birch
	project '[releases]' 'shared = var/img/ media/'
	deploy_version cedar
	echo photo | tee media/a > var/img/b
	brood rollback
	brood rollback
	runs amber
	[ "$(cat "$STORE"/current/{media/a,var/img/b} | xargs)" = "photo photo" ]

	git revert --no-edit HEAD
	run -1 brood deploy --dry-run
	run -1 brood deploy
	[[ $output == *"no longer be shared: media/"$'\n'*'`shared = media/`'* ]]
	touch "$STORE/current/[id].html"
	project '[releases]' 'shared = var/' 'scratch = media/ [id].html'
	brood deploy
	runs birch
}

@test "state that a worker saves as it stops is not left behind twice" {
	project '[releases]'
	deploy_version amber
	deploy_version birch
	echo saved > "$STORE/releases/1/state"
	run -1 brood deploy
	[[ $output == *"releases/1 were left behind: state"$'\n'*'`shared = state`'* ]]
	echo newer > state
	project '[releases]' 'shared = state'
	brood deploy
	[ "$(cat "$STORE"/{releases/1,current}/state | xargs)" = "saved newer" ]
}

@test "a release that moves its socket is refused with advice that works" {
	need node
	printf '%s\n' '[releases]' '[app:web]' 'command = node web.js' 'workers = 1' 'min_uptime = 1ms' > brood.conf
	echo "require('http').createServer().listen('$T/a.sock')" > web.js
	deploy_version amber
	sed -i s/a.sock/b.sock/ web.js
	echo 'ready_timeout = 1s' >> brood.conf
	retry_until 30 sh -c "brood deploy 2>&1 | grep 'stop the app first: brood stop web'"
	sed -i '$d' brood.conf
	brood stop web
	brood deploy
	[ -S "$T/b.sock" ]
}

@test "deploys take turns, and one that is killed or does not wait leaves no lock and a correct link" {
	local first

	KEYS="release = $(gate migration)"
	project '[releases]' "build = $(gate build)"
	deploy_version amber

	touch "$T/slow-build"
	version birch
	spawn brood deploy
	first=$SPAWNED
	retry_until 20 test -e "$T/in-build"
	releases_are "1 live, 2 building"
	run -124 brood deploy --timeout 100ms
	[[ $output == *"waiting for another deploy"* ]]
	kill -HUP "$first"
	retry_until 20 releases_are "1 live, 2 failed"

	mv "$T"/slow-{build,migration}
	brood deploy --no-wait
	retry_until 20 test -e "$T/in-migration"
	releases_are "1 live, 2 failed, 3 deploying"
	brood rollback
	retry_until 20 releases_are "1 live, 3 refused"

	rm "$T/in-migration"
	spawn brood deploy
	retry_until 20 test -e "$T/in-migration"
	kill -KILL "$SPAWNED"
	current_is 1
	touch "$T/go"
	retry_until 20 current_is 4
	runs birch
}

@test "a submodule's tracked files are copied, and its untracked ones are data" {
	git init -q "$T/lib"
	(cd "$T/lib" && version library)
	git -c protocol.file.allow=always submodule add -q "$T/lib" "my lib"
	project '[releases]'
	version amber
	touch "my lib/state"
	run -1 brood deploy
	[[ $output == *'`shared = "my lib/state"`'* ]]
	project '[releases]' 'shared = "my lib/state"'
	brood deploy
	cmp {.,"$STORE/current"}/"my lib/serve"
	[ -L "$STORE/current/my lib/state" ]
}

@test "pruning spares a release in which a process is running" {
	project '[releases]' 'keep = 1'
	deploy_version amber
	touch "$T/slow-job"
	spawn env -C "$STORE/current" sh -c "exec $(gate job)"
	retry_until 20 test -e "$T/in-job"
	deploy_version birch
	deploy_version cedar
	deploy_version dune
	retry_until 20 releases_are "1 served, 3 served, 4 live"
	touch "$T/go"
	retry_until 20 ended "$SPAWNED"
	deploy_version elm
	retry_until 20 releases_are "4 served, 5 live"
}

@test "commands reach the project from its releases and from elsewhere, and a second clone has its own name" {
	project '[releases]'
	deploy_version amber
	git clone -q . "$T/staging"
	free_port
	(cd "$T/staging" && project '[releases]' && brood deploy)
	brood -i staging ping
	run -64 brood deploy -i third
	[[ $output == *"needs its own clone"* ]]

	version birch
	(cd "$STORE/current" && brood deploy)
	runs birch
	version cedar
	(cd / && brood deploy -i brood)
	runs cedar
	version dune
	(cd / && brood apply "$T/shop/brood.conf")
	runs dune
	brood upgrade
	(cd / && brood rollback -i brood)
	runs cedar
}

@test "a master that a service manager starts in current takes later releases" {
	project '[releases]'
	deploy_version amber
	brood shutdown
	spawn env -C "$STORE/current" -u PWD broodd -c brood.conf
	retry_until 20 all_ready
	version birch 'exit 3'
	run -1 brood deploy
	deploy_version cedar
	runs cedar
	[ "$(brood pid)" = "$SPAWNED" ]
	rm -r "$STORE/releases/1"
	run -1 brood rollback
	[[ $output == *"no earlier release"* ]]
}

@test "what would defeat releases is refused before anything is built" {
	version amber
	KEYS="directory = $PWD" project '[releases]'
	run -78 brood deploy
	[[ $output == *"app web: directory names $PWD, which is in the clone"* ]]
	run -78 brood check
	KEYS="log = file:log/web.log" project '[releases]'
	run -78 brood deploy
	[[ $output == *'add `shared = log/`'* ]]
	[ ! -e "$STORE" ]

	project '[releases]' 'build = rm data' 'shared = data/'
	run -78 env PATH="$top_builddir" brood deploy
	[[ $output == *"needs git"* ]]
	run -1 brood deploy
	[[ $output == *"the build removed the link to the shared data/"* ]]
	sed -i 's/"version": 2/"version": 3/' "$STORE/releases.json"
	run -78 brood deploy
	[[ $output == *"written by a later version"* ]]
	rm -r "$STORE" .git
	run -78 brood deploy
	[[ $output == *"at the top of a git clone"* ]]
}

@test "a build that fills the disk is removed, and the live release stays" {
	need_facility namespaces
	project '[releases]' "build = test ! -e $T/fill || cat /dev/zero > output"
	version amber
	mkdir "$STORE"
	unshare --mount sh -ec '
		mount -t tmpfs -o size=1m,mode=755 tmpfs "$1"
		trap "brood shutdown" EXIT
		brood deploy
		touch ../fill
		brood deploy || echo "exit $?"
		ls "$1/releases"
		rm ../fill
		brood deploy
		readlink "$1/current"' sh "$STORE" > "$T/output" 2>&1 3>&-
	[[ $(< "$T/output") == *"disk is nearly full"*$'exit 1\n1\n'*releases/3* ]]
}

@test "root builds for an app with a user, and never runs the build of another user's file" {
	need_facility users
	open_to_all
	KEYS='user = 65534' project '[releases]' "build = touch $T/built" 'shared = uploads/'
	deploy_version amber 'touch uploads/a'
	[ "$(stat -c %u uploads/a)" = 65534 ]
	rm "$T/built"
	chown 65534 brood.conf
	run -78 brood deploy
	[ ! -e "$T/built" ]
}
