# common.bash: what every process test uses. A test file begins with
#
#	load ../lib/common
#
# and has by that setup() and teardown(). A file that needs more of its own defines them again and
# calls common_setup first and common_teardown last.
#
# Each test gets
#	$T		a directory of its own, removed after a test that passed
#	$RUN_DIR	run directory of its masters (also BROOD_RUN_DIR, which brood reads)
#	$PORT		a TCP port that no other test uses; free_port gives further ones
#	$LOG		what its master wrote to stderr and stdout
# and HOME, XDG_RUNTIME_DIR, XDG_STATE_HOME, XDG_CONFIG_HOME and BROOD_STATE_DIR below $T. The programs
# of the build come first in PATH.
#
# Helpers
#	write_conf [NAME] < TEXT	$T/NAME.conf (default: brood) with [master] name and run_dir and
#					then TEXT; sets CONF, NAME
#	start_master [ARG...]		broodd -c $CONF ARG..., until every worker is ready or one has
#					died, and then await_children; sets MASTER. Fails if the master
#					ends first: then MASTER_EXIT is its exit code.
#	start_master_unready [ARG...]	the same for workers that are not ready by themselves: until the
#					master answers
#	all_ready			whether every worker is ready
#	launch_master [ARG...]		the same without waiting
#	stop_master [SECONDS]		TERM and wait; sets MASTER_EXIT; fails if it does not end
#	wait_master [SECONDS]		waits for it to end by itself; sets MASTER_EXIT
#					After both, its logs are complete.
#	spawn COMMAND...		any other background process; its pid is in SPAWNED
#	retry_until SECONDS COMMAND...	until COMMAND succeeds; fails when the time is over
#	freeze PID...			STOP, and wait until all their threads have stopped
#	kill_and_wait PID...		KILL, and wait until they have ended. A signal only takes effect once its
#					process runs, and one that waits in accept() can still take a client.
#	ctl VERB...			brood -i $NAME VERB...
#	run_failing COMMAND...		like "run !", but a crash or a missing program fails the test
#	json_of PATH VERB...		what stands at PATH in the answer of ctl VERB... --json (see pick.c)
#	json_holds ARG...		jq ARG..., which must give a result that is neither false nor null
#	get PATH [PORT]			body of http://127.0.0.1:PORT/PATH (see get.c)
#	answers [PORT]			something answers HTTP there
#	is_asked [PORT]			a process there has read a request, and keeps the connection open
#	log_has REGEX			a line of $LOG matches, or soon does: what is true of the master may not
#					be written yet
#	logged REGEX			a line of $LOG matches now. While a master runs, a test asks for what is
#					true already with log_has, as another process writes the log.
#	log_count_is REGEX N		N lines of $LOG match now
#	log_is_calm [REGEX]		no line of $LOG matches (default: warnings and errors), except those
#					about a worker or a master that had to wait for the CPU
#	await_exec PID			until it has called execve(), or ended. With ready = delay:, a worker can
#					be ready while it still has the master's directory, user and environment.
#	await_children PID		until each current child of that master has called execve(), and its keeper
#					has set its title. Use it after "brood start", a reload or a restart.
#	mark_events			call this before the action that will cause an event; it needs no master
#	await_event NAME [KEY=REGEX...]	until such an event has occurred since the last mark_events. NAME is a
#					regex too, and each regex has to match the whole value:
#					await_event worker_exit app=web 'text=.*exit 3.*'
#	load_runs PID			that tests/bench/load has begun: TERM ends it with a report
#	fd_count PID			open descriptors of PID
#	fds_at_most PID N		no more than N of them (a client that left is let go a turn later,
#					so ask with retry_until)
#	anon_kb PID			its resident memory without the pages of files, which come and go
#	need PROGRAM...			skips without PROGRAM; where CI=true it fails instead
#	need_facility NAME...		skips if one of these is missing; tests/README lists the names
#	has_facility NAME...		all of these are available
#	need_root			skips without uid 0; for the long suite, which assumes full privileges
#	open_to_all			for tests with a second user: where the checkout is in a directory that
#					others cannot enter, it sets top_builddir and PATH to copies in $T
#	plain_build_only		skips under sanitizers (strace, memory limits): not counted
#					as skipped, as the normal build runs the test
#
# With LAG_SEED=N in the environment, half of each master's children start late; see laggard.c.
#
# A test waits for conditions with a deadline, never for time. Processes are ended by their pid, and
# only those that the test started.
#
# After each test, teardown stops the masters and fails the test if
#	a process of the test is left,
#	the run directory holds more than locks, configuration, and what was found out about steering,
#	somebody still listens on one of its ports,
#	a sanitizer reported anything, or a log shows a failed assertion,
#	a master broke an invariant or refused a state transition. Masters report these to the file
#	$BROOD_BUG_LOG, so a test that clears a master's environment must pass that variable on.
# system/scenarios/teardown.bats plants each of these faults.

: "${top_builddir:=$(cd "$BATS_TEST_DIRNAME/../../.." && pwd)/build}"
: "${top_srcdir:=$(cd "$BATS_TEST_DIRNAME/../../.." && pwd)}"
TESTS_DIR=$top_srcdir/tests
TOOLS_DIR=$top_builddir/tests/lib

bats_require_minimum_version 1.5.0

setup() {
	common_setup
}

teardown() {
	common_teardown
}

# bats saves a stack trace before every command, which can take a third of a test's CPU time. In helper
# functions, it is enough to save one after a failure.
trace_only_failures() {
	# These two remove the DEBUG trap, so they must inherit it.
	declare -ft bats_error_trap bats_check_status_from_trap || return 0
	set +T
	trap 'bats_error_trap; [ "$FUNCNAME" = "$BATS_TEST_NAME" ] || bats_debug_trap "$BASH_SOURCE"' ERR
}

common_setup() {
	trace_only_failures
	open_test_bed
}

open_test_bed() {
	local bed

	mapfile -t bed < <(exec "$TOOLS_DIR/bed" open "${BROOD_CORRAL:-$PPID}")
	T=${bed[0]:?no directory for the test} PORT=${bed[1]:?no port for the test}
	BEFORE=("${bed[@]:2}") PORTS=("$PORT")
	RUN_DIR=$T/run
	LOG=$T/log
	NAME=brood
	CONF=$T/brood.conf
	MASTER="" MASTER_EXIT="" SPAWNED="" EVENT_MARK=""
	PIDS=()

	export BROOD_TEST_DIR=$T BROOD_RUN_DIR=$RUN_DIR HOME=$T/home
	export XDG_RUNTIME_DIR=$T/xdg XDG_STATE_HOME=$T/state XDG_CONFIG_HOME=$T/config
	export BROOD_STATE_DIR=$T/state/brood # root's would be that of the machine
	export BROOD_BUG_LOG=$T/.bugs
	export BROOD_SCOPE=no # leaves the machine's systemd alone
	export PATH=$top_builddir:$TOOLS_DIR:$PATH
	export ASAN_OPTIONS=log_path=$T/sanitizer:exitcode=99:detect_leaks=1
	export UBSAN_OPTIONS=log_path=$T/sanitizer:print_stacktrace=1
	export LC_ALL=C.UTF-8 TERM=xterm
	unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY NOTIFY_SOCKET WATCHDOG_USEC
	unset LISTEN_FDS LISTEN_PID LISTEN_FDNAMES WEB_CONCURRENCY BROOD_CHANNEL_FD
	unset NO_COLOR COLUMNS LINES
	export -n NODE_EXTRA_CA_CERTS # Node.js parses them at every start, which can take 200 ms
	umask 022 # brood refuses a configuration file that others can write
	[ -z "${LAG_SEED:-}" ] || preload_laggard || return 1
	cd "$T" || return 1
}

# Other users may be unable to enter the build directory, so they need a copy.
preload_laggard() {
	install -m 0644 "$TOOLS_DIR/.libs/laggard.so" "$T/.laggard.so" && export LD_PRELOAD=$T/.laggard.so
}

common_teardown() {
	local code=0 word passed=() known=() ports=()

	[ -z "${LAG_SEED:-}" ] || unset LD_PRELOAD
	stop_all
	[ -z "${BATS_TEST_COMPLETED:-}${BATS_TEST_SKIPPED:-}" ] || passed=(-c)
	for word in "${BEFORE[@]}"; do known+=(-k "$word"); done
	for word in "${PORTS[@]}"; do ports+=(-p "$word"); done
	cd /
	"$TOOLS_DIR/bed" close "${passed[@]}" "${known[@]}" "${ports[@]}" ${TEARDOWN_WAIT_MS:+-w "$TEARDOWN_WAIT_MS"} \
		"$T" "${BROOD_CORRAL:-$PPID}" $$ || code=1
	[ $code = 1 ] || [ ${#passed[@]} = 0 ] || return 0
	[ ${#passed[@]} = 0 ] || echo "the test itself passed, but the checks of common_teardown did not"
	kill_left
	show_log
	[ -n "${BROOD_KEEP:-}" ] || rm -rf "$T"
	return $code
}

# ---- masters

write_conf() {
	NAME=${1:-brood}
	CONF=$T/$NAME.conf
	{
		printf '[master]\nname = %s\nrun_dir = %s\n' "$NAME" "$RUN_DIR"
		cat
	} > "$CONF"
}

launch_master() {
	MASTER_EXIT=
	broodd -c "$CONF" "$@" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
}

# For polled commands, in which the leak check would take half the time.
without_leak_check() {
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 "$@"
}

all_ready() {
	without_leak_check ctl status > /dev/null 2>&1
}

# The deadline allows for a JVM on a busy machine.
start_master() {
	launch_master "$@"
	retry_until 120 master_settled && [ -z "$MASTER_EXIT" ] && await_children "$MASTER"
}

start_master_unready() {
	launch_master "$@"
	retry_until 20 master_answers_or_ended && [ -z "$MASTER_EXIT" ]
}

master_settled() {
	local status

	if ended "$MASTER"; then
		reap_master
		return 0
	fi
	status=$(without_leak_check brood -i "$NAME" status --json 2> /dev/null) ||
		[[ $status =~ \"deaths\":\ *[1-9] ]]
}

master_answers_or_ended() {
	if ended "$MASTER"; then
		reap_master
		return 0
	fi
	brood -i "$NAME" ping > /dev/null 2>&1
}

stop_master() {
	kill -TERM "$MASTER" 2> /dev/null || true
	wait_master "${1:-20}"
}

wait_master() {
	retry_until "${1:-20}" ended "$MASTER" || return 1
	reap_master
}

reap_master() {
	MASTER_EXIT=0
	wait "$MASTER" || MASTER_EXIT=$?
	retry_until 20 logs_are_complete 2> /dev/null || true
}

# Log writers end after their master, which corral has followed as their parent.
logs_are_complete() {
	local pid program word

	[ -n "${BROOD_CORRAL:-}" ] || return 0
	for pid in $(< "/proc/$BROOD_CORRAL/task/$BROOD_CORRAL/children"); do
		program='' word=''
		{ read -r -d '' program && read -r -d '' word; } 2> /dev/null < "/proc/$pid/cmdline" || true
		[[ "$program $word" != broodd*log?writer* ]] || return 1
	done
}

spawn() {
	"$@" >> "$LOG" 2>&1 < /dev/null 3>&- &
	SPAWNED=$!
	PIDS+=("$SPAWNED")
}

ctl() {
	brood -i "$NAME" "$@"
}

# brood's own exit codes end at 78. Higher ones come from a sanitizer, the shell or a signal.
run_failing() {
	run "$@"
	((status >= 1 && status <= 78)) && return 0
	printf 'expected an error, but the exit code was %d:\n%s\n' "$status" "$output" >&2
	return 1
}

json_of() {
	local path=$1

	shift
	pick "$path" brood -i "$NAME" "$@" --json
}

# "jq -e" is not enough: jq 1.6 exits 0 on empty input, as after a refused connection.
json_holds() {
	local result

	result=$(jq --exit-status "$@") && [ -n "$result" ] && printf '%s\n' "$result"
}

# ---- waiting and asking

# The time is that of the clock that never jumps back, in hundredths.
uptime_cs() {
	local up rest

	read -r up rest < /proc/uptime
	echo "${up/./}"
}

# Within it, bats takes no stack trace before each command: that is most of what a turn costs.
retry_until() {
	local -

	set +T
	retry "$@"
}

# Its own turns start no process: the conditions cost enough. The pause is a read of what nobody
# writes; it is short first, as most of what is waited for comes soon.
retry() {
	local up rest deadline=$1 pause=2

	read -r up rest < /proc/uptime
	deadline=$((${up/./} + deadline * 100))
	shift
	while ! "$@"; do
		read -r up rest < /proc/uptime
		if [ "${up/./}" -ge "$deadline" ]; then
			echo "timed out: $*" >&2
			return 1
		fi
		printf -v rest '0.%02d' "$pause"
		read -r -t "$rest" rest <> "${T:?}/.never" || true
		[ "$pause" -ge 20 ] || pause=$((pause + pause / 2))
	done
}

# A zombie has ended, unless other threads of it still hold its files and sockets.
ended() {
	local status=

	{ read -r -d '' status < "/proc/$1/status"; } 2> /dev/null || true
	[[ -z $status || $status == *$'\nState:\tZ'*$'\nThreads:\t1\n'* ]]
}

has_stopped_or_ended() {
	! grep -qs '^State:.[RSD]' "/proc/$1"/task/*/status
}

# signal_and_wait SIGNAL CONDITION PID...
signal_and_wait() {
	local pid

	kill "-$1" "${@:3}" || return 1
	for pid in "${@:3}"; do
		retry_until 20 "$2" "$pid" || return 1
	done
}

freeze() {
	signal_and_wait STOP has_stopped_or_ended "$@"
}

kill_and_wait() {
	signal_and_wait KILL ended "$@"
}

# The flag is PF_FORKNOEXEC. execve() then sets up the command line, the environment, and last the address of
# the code. For another user's process, that address always reads as 1.
has_execed_or_ended() {
	local stat fields

	! ended "$1" || return 0
	read -r stat < "/proc/$1/stat" && read -r -a fields <<< "${stat##*) }" &&
		((!(fields[6] & 0x40) && fields[23] != 0)) && read -r -n 1 _ < "/proc/$1/cmdline"
}

await_exec() {
	retry_until 20 has_execed_or_ended "$1"
}

# A master also inherits processes that its workers have abandoned. These may never call execve(), and a zombie
# leader has no command line although its other threads are running.
child_is_under_way() {
	local stat='' fields program='' option=''

	{ read -r stat < "/proc/$1/stat"; } 2> /dev/null || return 0
	read -r -a fields <<< "${stat##*) }"
	[ "${fields[0]}" != Z ] || return 0
	if ((fields[6] & 0x40)); then
		[[ $stat != "$1 (broodd) "* ]]
		return
	fi
	{ read -r -d '' program && read -r -d '' option; } 2> /dev/null < "/proc/$1/cmdline" || true
	((fields[23] != 0)) && [[ -n $program && "$program $option" != 'broodd --keeper' ]]
}

await_children() {
	local pid children=()

	{ read -r -a children < "/proc/$1/task/$1/children"; } 2> /dev/null || true
	for pid in "${children[@]}"; do
		retry_until 20 child_is_under_way "$pid" || return 1
	done
}

# The mark is a time, because a new master numbers its events from 1 again. Once the master has answered the ping, it
# has finished the turn in which it answered the previous command. Events have whole milliseconds, so the mark is the
# start of the next one.
mark_events() {
	local ms

	without_leak_check ctl ping > /dev/null 2>&1 || true
	ms=$((${EPOCHREALTIME/[.,]/} / 1000 + 1))
	read -r -t 0.001 _ <> "$T/.never" || true
	TZ=UTC printf -v EVENT_MARK '%(%FT%T)T.%03dZ' $((ms / 1000)) $((ms % 1000))
}

has_event_since_mark() {
	local line member pattern

	while read -r line; do
		for member in "event=$1" "${@:2}"; do
			pattern="[{,]\"${member%%=*}\":\"?(${member#*=})\"?[,}]"
			[[ $line =~ $pattern ]] || continue 2
		done
		return 0
	done <<< "$(without_leak_check ctl events --json --since "$EVENT_MARK" 2> /dev/null)"
	return 1
}

await_event() {
	if [ -z "$EVENT_MARK" ]; then
		echo "call mark_events before the action that causes $1" >&2
		return 1
	fi
	retry_until 60 has_event_since_mark "$@"
}

get() {
	"$TOOLS_DIR/get" "${2:-$PORT}" "$1"
}

answers() {
	"$TOOLS_DIR/get" "${1:-$PORT}" / > /dev/null 2>&1
}

# ss prints the number of unread bytes in the first column.
is_asked() {
	ss -HtniO state established "sport = :${1:-$PORT}" | grep -q '^0 .* bytes_received:[1-9]'
}

logged() {
	grep -Eq -- "$1" "$LOG"
}

log_has() {
	retry_until 20 logged "$1"
}

log_count_is() {
	[ "$(grep -Ec -- "$1" "$LOG")" = "$2" ]
}

log_is_calm() {
	! grep -E -- "${1:- (warn|error)}" "$LOG" | grep -Ev 'not accepting connections: |master was suspended'
}

load_runs() {
	local name value

	read -r name 2> /dev/null < "/proc/$1/comm" && [ "$name" = load ] || return 1
	while read -r name value; do
		[ "$name" != SigCgt: ] || return $((!(0x$value & 0x4000)))
	done < "/proc/$1/status"
	return 1
}

anon_kb() {
	awk '/^RssAnon:/ { print $2 }' "/proc/$1/status"
}

fd_count() {
	local fds=("/proc/$1/fd"/*)

	echo "${#fds[@]}"
}

fds_at_most() {
	! ended "$1" && [ "$(fd_count "$1")" -le "$2" ]
}

# ---- ports

free_port() {
	PORT=$(exec "$TOOLS_DIR/freeport") && PORTS+=("$PORT")
}

# ---- what a test may need

need() {
	local program

	for program; do
		command -v "$program" > /dev/null && continue
		if [ "${CI:-}" = true ]; then
			echo "$program is not installed, and CI skips nothing" >&2
			return 1
		fi
		skip "$program is not installed"
	done
	if [[ -n ${TEST_NODE_VERSION:-} && " $* " == *" node "* && $(node --version) != "$TEST_NODE_VERSION" ]]; then
		echo "$(command -v node) is not Node.js $TEST_NODE_VERSION, which this run is meant to test" >&2
		return 1
	fi
}

need_facility() {
	local reason

	reason=$("$TOOLS_DIR/lacks" "$@") || return
	[ -z "$reason" ] || skip "$reason"
}

has_facility() {
	[ -z "$("$TOOLS_DIR/lacks" "$@")" ]
}

need_root() {
	[ "$(id -u)" = 0 ] || skip "unavailable: root"
}

open_to_all() {
	local from=$top_builddir to=$T/build

	chmod 0755 "$T"
	[ "$(id -u)" = 0 ] || return 0
	setpriv --reuid 65534 --regid 65534 --clear-groups test -x "$from/broodd" && return 0
	mkdir -p "$to/src/brood-bind/.libs" "$to/tests/lib"
	cp "$from"/{brood,broodd} "$to/"
	[ ! -e "$from/brood-hello" ] || cp "$from"/{brood-hello,brood-httpd} "$to/"
	cp "$from/src/brood-bind/.libs/brood-bind.so" "$to/src/brood-bind/.libs/"
	cp "$from"/tests/lib/{badworker,pick} "$to/tests/lib/"
	top_builddir=$to PATH=$to:$to/tests/lib:$PATH
}

plain_build_only() {
	if [ -n "${BROOD_SANITIZED:-}" ]; then
		skip "only in the normal build"
	fi
}

# ---- teardown

stop_all() {
	local pid

	for pid in "${PIDS[@]}"; do
		ended "$pid" || kill -TERM "$pid" 2> /dev/null || true
	done
	for pid in "${PIDS[@]}"; do
		retry_until 20 ended "$pid" || kill -KILL "$pid" 2> /dev/null || true
		wait "$pid" 2> /dev/null || true
	done
}

children_of() {
	"$TOOLS_DIR/descendants" "$1"
}

# "PID COMMAND", a line each. Under corral nothing escapes this; without it (bats by hand) what has
# lost its parent does.
left_processes() {
	"$TOOLS_DIR/descendants" -l $$ "${BROOD_CORRAL:-$PPID}" "${BEFORE[@]}"
}

nothing_left() {
	local left

	left=$(left_processes) && [ -z "$left" ]
}

# A master that went on after another one was killed is no child of the test, nor is its keeper, which would
# start the next one. So the masters are asked to end first.
kill_left() {
	local pid socket _

	for socket in "$RUN_DIR"/*.sock; do
		[ ! -S "$socket" ] || timeout 20 brood -i "$(basename "$socket" .sock)" shutdown > /dev/null 2>&1 || true
	done
	while read -r pid _; do
		kill -KILL "$pid" 2> /dev/null || true
	done < <(left_processes)
}

show_log() {
	echo "--- the master's log (its end)"
	tail -n 60 "$LOG"
	# Masters in the background
	tail -v -n 40 "$BROOD_STATE_DIR"/*.log 2> /dev/null || true
}
