# built-data: what a build gets from the clone, and how a shared file stays one file in every release.

load ../../lib/common
load ../../lib/built

# Gives the app a counter in $1, which it saves by renaming as it stops.
count_stops() {
	echo "echo \$((\$(cat $1) + 1)) > $1.next && mv $1.next $1 && kill \$MAINPID" > count
	KEYS="${KEYS:-}"$'\nhandover = after\nstop_command = sh count'
}

# An app that is ready after a delay may not have entered its directory yet.
directory_of() {
	local pid

	pid=$(brood pid "$1")
	retry_until 20 child_is_under_way "$pid" && readlink "/proc/$pid/cwd"
}

add_submodule() {
	git init -q "$T/$1"
	(cd "$T/$1" && version library)
	git submodule add -q "$T/$1" "$1"
}

@test "a build has a repository of its own that answers as the clone's, and the variables that it can use" {
	local head

	mkdir 'up[1]'
	touch 'up[1]/.keep'
	git config brood.odd $'a "b"\\\nc'
	KEYS=$'[env:web]\nVITE_SITE = 100%%\nVITE_OWN = file\nVITE_SLOT = %(slot)\nDATABASE = orders\nPUBLIC_DIR = up'
	project '[releases]' 'shared = up[1]/' "build = . $T/build"
	version amber
	version birch
	git update-ref ORIG_HEAD HEAD~
	git tag -a -m first v1
	git update-index --split-index
	head=$(git rev-parse HEAD)
	cat > "$T/build" <<- 'END'
		[ "$(git rev-parse ORIG_HEAD HEAD@{1} @{1} | uniq)" = "$(git rev-parse HEAD~)" ] || exit
		git diff-index --quiet HEAD && [ -z "$(git status --porcelain)" ] && git clean -dfq &&
			git reset -q --hard && git config brood.odd > odd && git tag built &&
			echo "$(git describe --dirty),$VITE_SITE,$VITE_OWN,$VITE_SLOT,$DATABASE,$PUBLIC_DIR" > seen
	END
	env -u DATABASE VITE_OWN=caller brood deploy
	[ "$(cat "$STORE/current/seen")" = v1,100%,caller,,, ]
	git config brood.odd | cmp - "$STORE/current/odd"
	[ "$(git tag)" = v1 ]

	echo 'git commit -q --allow-empty -m moved' > "$T/build"
	run -1 brood deploy
	[[ $output == *"moved to another commit"* ]]
	[ "$(git rev-parse HEAD)" = "$head" ]
	[ -z "$(find "$STORE/releases" -name .git)" ]
}

@test "a submodule must be at its commit, unless the build updates it, or the apps do without it" {
	git config --global protocol.file.allow always
	add_submodule theme
	add_submodule docs
	project '[releases]'
	version amber
	git submodule -q deinit docs
	run -1 brood deploy
	[[ $output == *"submodule docs is not checked out"*'`scratch = docs`'* ]]
	project '[releases]' 'scratch = docs'
	brood deploy

	(cd theme && version newer)
	project '[releases]' 'build = true'
	run -1 brood deploy
	[[ $output == *"submodule theme is not at the commit"* ]]
	project '[releases]' 'build = git submodule update theme'
	brood deploy
	grep library "$STORE/current/theme/serve"
	grep newer theme/serve
	[ "$(git -C theme rev-parse --show-toplevel)" = "$PWD/theme" ]

	project '[releases]' 'build = git submodule update --init'
	brood deploy
	[ -e "$STORE/current/docs/serve" ]
	[ -z "$(find "$STORE/releases" -name .git)" ]
}

@test "a file that is saved by renaming goes through deploys, a refusal and a rollback, and yields to an edit" {
	echo state > .gitignore
	echo 0 > state
	count_stops state
	project '[releases]' 'shared = state' 'keep = 2'
	deploy_version amber
	deploy_version birch "cp state $T/seen"
	[ "$(cat state "$T/seen" "$STORE"/replaced/1/*/state | xargs)" = "1 1 0" ]
	version cedar 'exit 3'
	run -1 brood deploy
	retry_until 20 all_ready
	deploy_version dune
	retry_until 20 test ! -e "$STORE/replaced/1"
	brood restart
	run -0 brood rollback
	[[ $output != *warning* ]]
	[ "$(cat state "$T/seen" | xargs)" = "5 5" ]
	[ "$(readlink "$STORE"/releases/*/state | sort -u)" = "$PWD/state" ]

	brood stop web
	retry_until 20 sh -c "echo edited > state && [ state -nt $STORE/current/state ]"
	version elm
	run -1 brood deploy
	[[ $output == *"would be left behind: state"* ]]
	[ "$(cat state)" = edited ]
}

@test "root moves a file that an app's own user has saved" {
	need_facility users
	open_to_all
	echo var > .gitignore
	install -d -o 65534 var
	install -o 65534 -m 600 <(echo 0) var/state
	KEYS='user = 65534'
	count_stops var/state
	project '[releases]' 'shared = var/state'
	deploy_version amber
	deploy_version birch
	brood rollback
	[ "$(cat var/state) $(stat -c %u var/state)" = "2 65534" ]
	[ "$(stat -c '%u %a' "$STORE/replaced")" = "0 700" ]
}

@test "a shared source file is in each release, and follows edits, even in a release from before it was shared" {
	echo 'one = __file__' > settings.py
	project '[releases]'
	deploy_version amber
	git rm -q --cached settings.py
	echo settings.py > .gitignore
	project '[releases]' 'shared = settings.py'
	deploy_version birch
	[ ! -L "$STORE/current/settings.py" ]
	[ settings.py -ef "$STORE/current/settings.py" ]
	echo 'two = __file__' > settings.py
	cp -p settings.py "$T/backup"
	sed -i s/two/three/ settings.py
	brood rollback
	grep three "$STORE/releases/1/settings.py"
	mv "$T/backup" settings.py
	brood reload
	[ settings.py -ef "$STORE/releases/1/settings.py" ]
	deploy_version cedar
}

@test "a store on another disk gets copies of shared source files, and an old symbolic link prevents no restart" {
	need_facility namespaces
	echo settings.py > .gitignore
	echo 'one = __file__' > settings.py
	project '[releases]' 'shared = settings.py'
	version amber
	mkdir "$STORE"
	unshare --mount sh -ec '
		mount -t tmpfs -o mode=755 tmpfs "$1"
		trap "brood shutdown" EXIT
		brood deploy
		echo "three = __file__" > settings.py
		brood reload
		[ ! -L "$1/current/settings.py" ]
		cmp settings.py "$1/current/settings.py"
		brood deploy
		ln -sf "$PWD/settings.py" "$1/current"
		mount --bind -o ro "$1" "$1"
		brood restart
		umount -l "$1"' sh "$STORE" 3>&-
}

@test "a database starts in the clone unless it names a file of the release, and a release in use gets new links" {
	printf '%s\n' '#!/bin/sh' 'exec sleep 600' > "$T/etcd"
	chmod +x "$T/etcd"
	touch state
	KEYS=$(printf '[app:%s]\ncommand = %s\nredeploy = no\nlisten = none\nready = delay:1ms\n' \
		plain "$T/etcd . state" tracked "$T/etcd --config=serve" other 'sleep 600')
	project '[releases]' 'shared = state'
	deploy_version amber
	[ "$(directory_of plain)" = "$PWD" ]
	[ "$(directory_of tracked)" = "$STORE/releases/1" ]
	[ "$(directory_of other)" = "$STORE/releases/1" ]
	project '[releases]' 'shared = state data/'
	deploy_version birch
	[ "$STORE/releases/1/data" -ef data ]
}

@test "a service that has saved a file in an old release is not renamed onto the older copy" {
	echo state > .gitignore
	echo old > state
	touch -d yesterday state
	KEYS=$(printf '%s\n' '[app:redis]' 'command = sleep 600' 'redeploy = no' 'listen = none' 'ready = delay:1ms')
	project '[releases]' 'shared = state'
	deploy_version amber
	deploy_version birch
	echo new > "$T/saved"
	mv "$T/saved" "$STORE/releases/1/state"
	deploy_version cedar
	sed -i s/app:redis/app:cache/ brood.conf
	version dune
	run -1 brood deploy
	[[ $output == *"releases/1 were left behind: state"* ]]
	cp "$STORE/releases/1/state" state
	brood deploy
	[ "$(cat "$(directory_of cache)/state")" = new ]
}

@test "the first release lacks no settings, uploads or empty directories, and later ones no ignored files" {
	printf '%s\n' .env* 'dist/*' tmp keys '*.log' > .gitignore
	mkdir -p dist/{old,uploads,spool} tmp/parts
	touch dist/old/a.js dist/uploads/a.jpg core.4242
	echo SECRET=1 > .env
	set -- '[releases]' 'build = mkdir -p dist && touch dist/a.js .env'
	project "$@"
	version amber
	git rm -q --cached core.4242
	run -1 brood deploy
	[[ $output == *'`shared = .env dist/uploads/`'* ]]
	set -- "$@" 'shared = .env dist/uploads/'
	project "$@"
	brood deploy
	[ -d "$STORE/current/tmp/parts" ]
	[ -d "$STORE/current/dist/spool" ]

	mkdir keys notes
	touch .env.{bak,local} keys/{a,b} notes/{todo,a.log} "$STORE/current/core"
	run -1 brood deploy
	[[ $output == *'`shared = .env.local keys/`'* ]]
	project "$@" 'shared = .env.local keys/'
	brood deploy
}

@test "a write to a tracked file during the first build, and a path that leaves the release, are refused" {
	echo 0 > orders
	project
	deploy_version amber
	project '[releases]' "build = echo 1 > $PWD/orders"
	run -1 brood deploy
	[[ $output == *"changed during the build"* ]]

	mkdir "$T/data"
	KEYS=$'[env:web]\nURL = sqlite:///../data?mode=rw' project '[releases]'
	run -78 brood check
	[[ $output == *"URL names ../data"*"absolute path $T/data"* ]]
	KEYS='release = sh -c "cd web && ls ../data"' project '[releases]'
	brood check
	KEYS='release = sh -c "cd web && ls ../../data"' project '[releases]'
	run -78 brood check
	KEYS=$'[env:web]\nA = ../none\nB = lib/../data\nC = ..' project '[releases]'
	brood deploy
	ln -s "$STORE/current" "$T/live"
	KEYS="release = sh $T/live/migrate" project '[releases]'
	run -78 brood deploy
	[[ $output == *"previous release"*"./migrate"* ]]
}
