# differential.bash: runs a command alone and under an installed brood, and compares the two. A
# difference fails the test unless brood-internals(7) lists it. Load this after common.
#
#	stage_brood			for setup_file: installs the build in $STAGE
#	install_for root|user		mounts $STAGE on /usr/local, or on ~/.local of an ordinary user, in a
#					private namespace. From then on `brood` and `inside` run there, in the
#					directory ~/shop.
#	same_server WAY LINE [ARG...]	LINE ends up running $OBSERVER or $NODE_OBSERVER. Compares the first
#					worker, those after a reload and a crash, and the exit code and output
#					of the one that crashed. WAY is direct, shell, script or procfile. The
#					ARGs are for brood.
#	same_job LINE [RECORD]		compares the exit code and output of a scheduled job and of `brood exec`,
#					and the observer's record if LINE writes one
#	same_record ALONE SEEN		compares two records of the observer
#
# If ALLOWED is set, it lists the names that may differ, instead of the manual.

STAGE=$BATS_FILE_TMPDIR/prefix

stage_brood() {
	local root=$BATS_FILE_TMPDIR/root program

	env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS make -s -C "$top_builddir" install DESTDIR="$root" > /dev/null
	program=$(find "$root" -path '*/sbin/broodd')
	mv "${program%/sbin/broodd}" "$STAGE"
	mkdir -p "$STAGE/lib/observer"
	${CC:-cc} -o "$STAGE/lib/observer/observer" "$TESTS_DIR/system/programs/observer.c"
	install "$TESTS_DIR/system/programs/observer.cjs" "$STAGE/lib/observer"
	echo '{}' > "$STAGE/lib/observer/package.json"
	ln -s ../lib/observer/observer.cjs "$STAGE/bin/node-observer"
	chmod -R go+rX "$STAGE"
}

install_for() {
	local mount=(-t overlay overlay -o "lowerdir=$STAGE:/usr/local" /usr/local) as=() path

	need_facility namespaces users
	need unshare nsenter setpriv jq node
	NAME=web
	OBSERVER="./observer seen $PORT 'two words' '' '\$HOME' '*'"
	NODE_OBSERVER="node-observer seen $PORT 'two words'"
	path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
	mkdir -p "$HOME"/{.local,shop} "$RUN_DIR" "$XDG_STATE_HOME"
	cd "$HOME/shop" || return
	cp "$STAGE/lib/observer/observer" .
	if [ "$1" = user ]; then
		mount=(--bind "$STAGE" "$HOME/.local") path=$HOME/.local/bin:$path
		as=(setpriv --reuid 65534 --regid 65534 --clear-groups)
		chmod 0755 "$T"
		chown -R 65534:65534 "$HOME" "$RUN_DIR" "$XDG_STATE_HOME"
	fi
	# shellcheck disable=SC2016 # for the inner shell
	spawn unshare -m sh -c 'mount "$@" && touch "$0" && exec sleep 3600' "$T/mounted" "${mount[@]}"
	retry_until 20 test -e "$T/mounted"
	INSIDE=(nsenter -t "$SPAWNED" -m "${as[@]}" env -i -C "$PWD" --default-signal "PATH=$path"
		"HOME=$HOME" "PWD=$PWD" "PORT=$PORT" LANG=C.UTF-8 npm_config_update_notifier=false
		"BROOD_RUN_DIR=$RUN_DIR" "BROOD_STATE_DIR=$BROOD_STATE_DIR" BROOD_SCOPE=no
		"BROOD_BUG_LOG=$BROOD_BUG_LOG")
}

# Replaces the shell by the command, without the descriptors of bats.
exec_inside() {
	local fd

	for fd in /proc/self/fd/*; do
		fd=${fd##*/}
		[ "$fd" -le 2 ] || exec {fd}>&-
	done
	exec "${INSIDE[@]}" "$@" < /dev/null
}

inside() {
	(exec_inside "$@")
}

brood() {
	inside brood "$@"
}

teardown() {
	[ -z "${INSIDE:-}" ] || ctl shutdown > /dev/null 2>&1 || true
	common_teardown
}

# Prints the names that the manual lists. The caller has no extra descriptors and ignores no signal,
# so these two must not differ here.
listed_differences() {
	sed -n '/^\.Sh DIFFERENCES FROM A SHELL/,/^\.El/s/^\.It //p' "$top_srcdir/man/brood-internals.7" |
		tr ' ' '\n' | grep -vxE 'descriptors|ignored-signals'
}

# Yarn puts a new temporary directory in PATH each time. Signals 32 and 33 are glibc's own: make leaves them
# ignored, and no shell can reset them.
read_record() {
	sed -E 's,/yarn--[0-9.-]+,/yarn,g; s,(SigIgn:\s0{7})[01][08],\100,' "$@"
}

same_record() {
	local allowed=${ALLOWED:-$(listed_differences)} names

	[ -s "$1" ] && [ -s "$2" ] || return
	# shellcheck disable=SC2086 # several names
	names=$(read_record "$1" "$2" | sort | uniq -u | cut -d ' ' -f 1 |
		grep -vxF -e "$(printf '%s\n' $allowed pid server BROOD_BUG_LOG)") || return 0
	echo "the manual does not list these differences:"
	awk 'NR == FNR { wanted[$1] } NR > FNR && $1 in wanted { print FILENAME ": " $0 }' - "$1" "$2" <<< "$names"
	return 1
}

# Waits for the next server's record, and moves it to $1.
take_record() {
	retry_until 60 test -e seen
	mv seen "$1"
}

crash_server() {
	kill -USR2 "$(sed -n 's/^server //p' "$1")"
}

# Sets EXIT to the latest exit record in a member of `describe`.
has_exited() {
	EXIT=$(ctl describe web --json | json_holds ".$1[0]")
}

same_output() {
	local stream

	for stream in out err; do
		ctl logs web --json -n 1000 | jq -r --argjson exit "$EXIT" --arg stream "$stream" \
			'select(.pid == $exit.pid and .stream == $stream).line' | diff "$T/alone.$stream" - || return
	done
}

# Compares the exit in a member of `describe` with CODE and the output of the command alone.
same_exit() {
	retry_until 60 has_exited "$1"
	diff <(echo "$CODE") <(jq .code <<< "$EXIT")
	retry_until 20 same_output > /dev/null || same_output
}

same_server() {
	local way=$1 line=$2 command pid step

	shift 2
	echo "--- $way: $line"
	case $way in
	direct) eval "command=($line)" ;;
	shell | procfile) command=(/bin/sh -c "$line") ;;
	script)
		# shellcheck disable=SC2016 # for the script
		printf '%s\n' '#!/bin/sh' 'echo "$0 $*"' "$line" > start.sh
		chmod +x start.sh
		ln -sf start.sh start
		command=(./start argument)
		;;
	esac
	exec_inside "${command[@]}" > "$T/alone.out" 2> "$T/alone.err" &
	pid=$! CODE=0
	PIDS+=("$pid")
	take_record alone || { cat "$T/alone.err" && false; }
	crash_server alone
	wait "$pid" || CODE=$?

	if [ "$way" = procfile ]; then
		echo "web: $line" > Procfile
		spawn exec_inside brood run -i web "$@"
		retry_until 60 all_ready
	else
		[ $# != 0 ] || set -- -n 1 --set "offer=127.0.0.1:$PORT"
		brood start -a web "$@" -- "${command[@]}"
	fi
	for step in first reload crash; do
		if [ $step = reload ]; then
			ctl reload
		elif [ $step = crash ]; then
			crash_server reload
			same_exit last_deaths
		fi
		take_record $step
		same_record alone $step
	done
	if [ "$way" = procfile ]; then
		ctl shutdown
		wait "$SPAWNED"
		rm Procfile
	else
		brood delete web
	fi
}

same_job() {
	local command code=0

	echo "--- job: $1"
	eval "command=($1)"
	CODE=0
	inside "${command[@]}" > "$T/alone.out" 2> "$T/alone.err" || CODE=$?
	[ "$CODE" -lt 126 ]
	[ -z "${2:-}" ] || mv "$2" alone
	brood start -a web --schedule '0 3 1 1 *' -- "${command[@]}"
	ctl run-now --no-wait web
	same_exit last_runs
	[ -z "${2:-}" ] || same_record alone "$2"
	rm -f "${2:-seen}"
	brood exec web -- "${command[@]}" > "$T/exec.out" 2> "$T/exec.err" || code=$?
	[ "$code" = "$CODE" ]
	diff "$T/alone.out" "$T/exec.out"
	diff "$T/alone.err" "$T/exec.err"
	[ -z "${2:-}" ] || same_record alone "$2"
	brood delete web
}
