# One program records its environment, alone and under each way of starting it. Every difference must
# be listed in brood-internals(7), and the program must exit by itself.

load ../../lib/common
load ../../lib/state

setup_file() {
	${CC:-cc} -o "$BATS_FILE_TMPDIR/observer" "$TESTS_DIR/system/programs/observer.c"
}

setup() {
	common_setup
	cd "$T" || return
	cp "$BATS_FILE_TMPDIR/observer" .
	echo "require('child_process').execFileSync('./observer', ['seen'], {stdio: 'inherit'});" > app.js
	NAME=brood
}

# Runs a command with settings that are not the defaults, so that losing one shows.
from_shell() {
	local kept

	mapfile -t kept < <(env | grep -E '^(PATH|HOME|BROOD_(RUN_DIR|STATE_DIR|BUG_LOG)|[A-Z]+SAN_OPTIONS)=')
	(
		umask 027
		ulimit -Sn 900
		ulimit -Ss 4096
		trap '' USR1
		exec env -i "${kept[@]}" LANG=C.UTF-8 TZ=UTC CUSTOM=1 nice -n 1 "$@" \
			< app.js 9< app.js >> "$LOG" 2>&1 3>&-
	)
}

# Prints the names that the manual lists.
listed() {
	sed -n '/^\.Sh DIFFERENCES FROM A SHELL/,/^\.El/s/^\.It //p' "$top_srcdir/man/brood-internals.7" |
		tr ' ' '\n'
}

# compare WAY [NAME]: the program has run and exited, and it saw only listed differences and NAME.
compare() {
	local name process=parent unlisted=()

	echo "$1"
	retry_until 60 test -e seen
	[ "${COMMAND[0]}" != ./observer ] || process=pid
	retry_until 60 ended "$(sed -n "s/^$process //p" seen)"
	for name in $(sort alone seen | uniq -u | cut -d ' ' -f 1 | sort -u); do
		if [[ $name != @(pid|BROOD_BUG_LOG|*SAN_OPTIONS|${2:-pid}) ]] && ! grep -qxF "$name" <(listed); then
			unlisted+=("$name")
			grep -H "^$name " alone seen
		fi
	done
	[ ${#unlisted[@]} = 0 ]
	# These two are listed because the caller's are dropped. The master must not add its own.
	run ! grep '^descriptors ' seen
	grep -Eq '^ignored-signals SigIgn:\s0+$' seen
	rm seen
}

other_master() {
	local now

	now=$(ctl pid 2> /dev/null) && [ "$now" != "$1" ]
}

from_the_command_line() {
	local once=(-a brood -n 1 --set restart=on-failure)

	spawn from_shell brood run "${once[@]}" -l none -- "${COMMAND[@]}"
	compare run
	ctl shutdown
	wait "$SPAWNED"
	# The program exits without serving its port, so each start fails.
	run -1 from_shell brood start "${once[@]}" -l "127.0.0.1:$PORT" -- "${COMMAND[@]}"
	compare start
	run -1 ctl restart brood
	compare restart
	ctl upgrade
	run -1 ctl restart brood
	compare upgrade
	master=$(ctl pid)
	kill -KILL "$master"
	retry_until 20 other_master "$master"
	run -1 ctl restart brood
	compare "crash recovery"
	brood delete brood
	from_shell brood start -a brood --schedule '0 3 1 1 *' -- "${COMMAND[@]}"
	ctl run-now brood
	compare job
	brood delete brood
}

# With a file, the caller's own variables need inherit_env.
from_a_file() {
	printf '[app:web]\ncommand = %s\nworkers = 1\nlisten = none\nrestart = on-failure\n' "${COMMAND[*]}" > brood.conf
	from_shell brood apply
	compare apply CUSTOM
	ctl shutdown
	spawn from_shell broodd -c brood.conf
	compare broodd CUSTOM
	ctl shutdown
	wait "$SPAWNED"
}

under_each_way() {
	COMMAND=("$@")
	from_shell "$@"
	mv seen alone
	from_the_command_line
	from_a_file
}

@test "a native program sees only the documented differences" {
	under_each_way ./observer seen
}

@test "a Node.js program sees only the documented differences, and exits by itself" {
	need node
	under_each_way node app.js
}

@test "a program behind a shell sees only the documented differences" {
	need node
	COMMAND=(sh -c 'exec node app.js')
	from_shell "${COMMAND[@]}"
	mv seen alone
	run -1 from_shell brood start -a brood -n 1 -l "127.0.0.1:$PORT" --set restart=on-failure -- "${COMMAND[@]}"
	compare shell
	brood delete brood
}
