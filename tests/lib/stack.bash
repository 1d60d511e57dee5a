# stack.bash: takes a whole stack of contrib/recipes through its life, with an installed brood, as an
# ordinary user, and under light load. Both stacks store notes, whose words a queue worker counts.
#
#	stack_open NAME		for setup: installs brood, copies the recipe, and creates its database
#	stack_close		for teardown
#	stack_lives		the test, with releases that the user makes
#	stack_adopts_releases	the test, with a git clone that gets a [releases] section
#
# The test file defines these functions, which run in the directory of a new release:
#	install_release		prepares a copy of the recipe's code
#	add_title		adds the column "title", and code that sets it to "new"
#	add_bad_migration	adds a migration that runs $BAD_SQL
#	add_uploads		makes the site write each note to a file in uploads/, too
# It also sets BUILD, the command that does what install_release does; STEP, the app that migrates; TABLE, which has the notes; and MIGRATED, a line that the
# deploy shows when it adds the column. WEB_WORKERS is the value of `workers` for the site.

# shellcheck disable=SC2034 # the test files use it
BAD_SQL='ALTER TABLE no_such_table ADD x int'

as_user() {
	if [ "$EUID" = 0 ]; then
		setpriv --reuid 65534 --regid 65534 --clear-groups "$@" 3>&-
	else
		"$@" 3>&-
	fi
}

# create_once DIR COMMAND...: the command creates that directory. Later tests of the same file get a copy.
create_once() {
	local kept=$BATS_FILE_TMPDIR/${1##*/}

	if [ -d "$kept" ]; then
		cp -a "$kept" "$1"
	else
		"${@:2}" &> "$T/${1##*/}.log"
		cp -a "$1" "$kept"
	fi
}

stack_install() {
	local bin

	create_once "$T/root" env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS \
		make -s -C "$top_builddir" install-exec DESTDIR="$T/root"
	bin=$(find "$T/root" -path '*/bin/brood')
	PATH=${bin%/*}:$PATH
	# `brood enable` must leave the machine's systemd alone.
	printf '#!/bin/sh\nexit 127\n' | install /dev/stdin "${bin%/*}/systemctl"
}

stack_open() {
	local servers=(/usr/lib/postgresql/*/bin/postgres)

	need make curl jq redis-server pg_isready "${servers[-1]}"
	stack_install
	NAME=$1 DIR=$T/$1 SITE=http://127.0.0.1:$PORT PG_BIN=${servers[-1]%/*}
	export NO_COLOR=1
	free_port
	PG_PORT=$PORT
	free_port
	cp -R "$top_srcdir/contrib/recipes/$1" "$DIR"
	chmod -R u+w,go-w,a+rX "$DIR"
	sed -i -e "s/\b8080\b/${SITE##*:}/; s/\b5433\b/$PG_PORT/; s/\b6380\b/$PORT/" \
		-e "s|/usr/lib/postgresql/15/bin|$PG_BIN|" -e '/^\[app:web]/a stall_after = 10s' "$DIR/brood.conf"
	mkdir -p "$DIR/releases" "$HOME" "$XDG_STATE_HOME" "$XDG_CONFIG_HOME"
	[ "$(id -u)" != 0 ] || chown -R 65534:65534 "$T"
	cd "$DIR" || return 1
	as_user mkdir data
	create_once data/postgres as_user "$PG_BIN/initdb" -A trust -D data/postgres --no-sync
}

stack_close() {
	touch "$T/enough"
	[ -n "${BATS_TEST_COMPLETED:-}" ] || tail -n 100 "$BROOD_STATE_DIR/$NAME.log" || true
	as_user brood shutdown --all > /dev/null 2>&1 || true
}

# stack_release N [FUNCTION...]: makes a release from the recipe's code, changes it, and links to it.
stack_release() {
	local change

	cp -R app "releases/$1"
	cd "releases/$1" || return 1
	for change in install_release "${@:2}"; do "$change"; done
	cd "$DIR" || return 1
	ln -sfn "releases/$1" current
}

stack_sql() {
	as_user "$PG_BIN/psql" -XAt -h 127.0.0.1 -p "$PG_PORT" -d postgres -c "$1"
}

# Adds a note of three words, and remembers it if the site has accepted it.
post_note() {
	curl -fsS -m 60 -o /dev/null -d "text=note number $1" "$SITE/notes" 2>> "$T/failures" &&
		echo "note number $1" >> "$T/accepted"
}

post_notes() {
	local n=0

	until [ -e "$T/enough" ]; do
		post_note "$1-$((n += 1))" || true
		sleep 0.1
	done
}

load_on() {
	rm -f "$T/enough"
	spawn post_notes "$1"
	LOAD=$SPAWNED
}

load_off() {
	touch "$T/enough"
	wait "$LOAD"
	diff /dev/null "$T/failures"
}

# Succeeds if the site has exactly the notes that it has accepted, and the worker has seen each of them.
has_all_notes() {
	curl -fsS -m 60 "$SITE/notes" | jq -r '.[] | select(.words == 3) | .text' | sort |
		cmp -s - <(sort "$T/accepted")
}

stack_runs() {
	stack_runs_in "$DIR/releases/$1"
}

# stack_runs_in DIRECTORY: every process of the site and of the worker is there.
stack_runs_in() {
	local pid pids

	pids=$(as_user brood status --json |
		jq -r '.apps[] | select(.name == "web" or .name == "worker") | .slots[].worker.pid')
	[ "$(wc -w <<< "$pids")" = $((WEB_WORKERS + 1)) ]
	for pid in $pids; do
		[ "$(as_user readlink "/proc/$pid/cwd")" = "$1" ]
	done
}

database_pids() {
	as_user brood status --json |
		jq -c '[.apps[] | select(.name == "db" or .name == "queue") | .slots[].worker.pid]'
}

has_titles() {
	[ "$(stack_sql "SELECT count(*) FROM $TABLE WHERE title = 'new'")" -gt 0 ]
}

# has_logged REGEX: a line of the instance's log, after the line number in $SINCE, matches.
has_logged() {
	tail -n "+$SINCE" "$BROOD_STATE_DIR/$NAME.log" | grep -Eq -- "$1"
}

# Does what the boot unit does. First the database's files are missing, as if their volume were not
# mounted yet. Then it is up, but refuses the migration.
stack_boot_late() {
	local boot hba=data/postgres/pg_hba.conf

	SINCE=$(($(wc -l < "$BROOD_STATE_DIR/$NAME.log") + 1))
	cp -p "$hba" "$T/hba"
	echo "host all all all reject" > "$hba"
	mv data/postgres data/unmounted
	cd /
	spawn as_user brood start --all --timeout 90s
	boot=$SPAWNED
	cd "$DIR" || return 1
	retry_until 60 has_logged 'db\.0 .*could not access directory'
	mv data/unmounted data/postgres
	retry_until 90 has_logged " $STEP\.0 (out|err) .*pg_hba.conf rejects connection"
	cat "$T/hba" > "$hba"
	as_user "$PG_BIN/pg_ctl" reload -s -D data/postgres
	wait "$boot"
}

# shellcheck disable=SC2154 # run sets output
stack_lives() {
	local databases

	stack_release 1
	as_user brood deploy
	as_user brood enable
	databases=$(database_pids)
	stack_runs 1
	load_on before

	stack_release 2 add_title
	run -0 as_user brood deploy
	[[ $output == *"$MIGRATED"* ]]
	stack_runs 2
	retry_until 60 has_titles

	stack_release 3 add_title add_bad_migration
	run -1 as_user brood deploy
	[[ $output == *'relation "no_such_table" does not exist'* ]]
	run -0 as_user brood why "$STEP"
	[[ $output == *'relation "no_such_table" does not exist'* ]]
	stack_runs 2
	as_user brood status

	run -1 as_user brood rollback
	stack_runs 2
	ln -sfn releases/2 current
	as_user brood rollback
	ln -sfn releases/3 current
	stack_runs 1
	post_note rolled-back
	load_off
	[ "$(database_pids)" = "$databases" ]

	# The link still leads to release 3, and the schema is that of release 2.
	as_user brood shutdown --all
	stack_boot_late
	stack_runs 1
	as_user brood status
	post_note booted
	retry_until 90 has_all_notes
	has_titles
}

# stack_commit [FUNCTION...]: changes the code in the clone, and commits it.
stack_commit() {
	local change

	cd app || return 1
	for change; do "$change"; done
	cd "$DIR" || return 1
	echo $((COMMITS += 1)) > app/version
	as_user git add --all
	as_user git -c user.name=test -c user.email=test@example.com commit -qm "version $COMMITS"
}

# releases_are TEXT: `brood releases` lists exactly these, as in "2:served 3:live", and no other is on disk.
releases_are() {
	local listed

	listed=$(as_user brood releases --json | jq -r '[.releases[] | "\(.release):\(.state)"] | join(" ")')
	[ "$listed" = "$1" ] && [ "$(find "$DIR.brood/releases" -mindepth 1 -maxdepth 1 | wc -l)" = "$(wc -w <<< "$1")" ]
}

has_all_uploads() {
	sort app/uploads/* | cmp - <(sort "$T/accepted")
}

# shellcheck disable=SC2154 # run sets output
stack_adopts_releases() {
	local databases

	need git
	rmdir releases
	sed -i 's/^directory = current/directory = app/' brood.conf
	printf '%s\n' data uploads node_modules __pycache__ > .gitignore
	as_user mkdir app/uploads
	as_user git init -q
	stack_commit install_release add_uploads
	as_user brood deploy
	databases=$(database_pids)
	load_on first
	retry_until 60 test -s "$T/accepted"

	printf '[releases]\nbuild = cd app && %s\nkeep = 2\n' "$BUILD" >> brood.conf
	stack_commit
	run_failing as_user brood deploy
	[[ $output == *app/uploads* && $output == *data* ]]
	stack_runs_in "$DIR/app"

	echo 'shared = data/ app/uploads/' >> brood.conf
	stack_commit
	as_user brood deploy
	stack_runs_in "$DIR.brood/releases/2/app"
	stack_commit
	as_user brood deploy

	stack_commit add_title
	run -0 as_user brood deploy
	[[ $output == *"$MIGRATED"* ]]
	retry_until 60 has_titles
	retry_until 60 releases_are "3:served 4:live"

	stack_commit add_bad_migration
	run -1 as_user brood deploy
	[[ $output == *'relation "no_such_table" does not exist'* ]]
	run -1 as_user brood rollback
	stack_runs_in "$DIR.brood/releases/4/app"

	SINCE=$(($(wc -l < "$BROOD_STATE_DIR/$NAME.log") + 1))
	as_user brood rollback --to 3
	stack_runs_in "$DIR.brood/releases/3/app"
	retry_until 60 releases_are "3:live 4:rolled_back 5:refused"
	load_off
	[ "$(database_pids)" = "$databases" ]

	# The clone has a bad migration, and the schema is newer than the live release.
	as_user brood shutdown --all
	(cd / && as_user brood start all)
	stack_runs_in "$DIR.brood/releases/3/app"
	run -1 has_logged " $STEP\.0 (out|err) .*[Mm]igrat"
	post_note booted
	retry_until 90 has_all_notes
	has_all_uploads
	[ "$(stack_sql "SELECT count(*) FROM $TABLE")" = "$(wc -l < "$T/accepted")" ]
	echo "# $NAME: $(wc -l < "$T/accepted") requests, uploads and rows; none lost" >&3
}
