# Every check of common_teardown fails on a planted fault. Each test here runs an inner test whose own
# commands succeed, so that only the teardown can object.

load ../../lib/common

setup() {
	common_setup
	mkdir bin
	ln -s "$TOOLS_DIR/badmaster" bin/broodd
	export top_srcdir top_builddir BROOD_BROODD=$T/bin/broodd
}

START='brood start -a web -n 1 -l "127.0.0.1:$PORT" -- brood-hello'

# run_inner LINE...
run_inner() {
	printf '%s\n' 'load "$top_srcdir/tests/lib/common"' '@test inner {' "$@" '}' > inner.bats
	run corral "$BATS_ROOT/bin/bats" --tap inner.bats 3>&-
	echo "$output"
}

# teardown_reports PATTERN LINE...
teardown_reports() {
	run_inner "${@:2}"
	[ "$status" = 1 ]
	[[ $output == *'not ok 1 inner'*$1*'the test itself passed'* ]]
}

@test "a test without a fault passes" {
	run_inner "$START" 'brood shutdown'
	[ "$status" = 0 ]
}

@test "a broken invariant fails the test" {
	BADMASTER=invariant teardown_reports 'the count of processes is wrong' \
		'PATH=${BROOD_BROODD%/*}:$PATH' \
		'printf "[app:web]\ncommand = brood-hello\nlisten = 127.0.0.1:$PORT\n" | write_conf' \
		start_master
}

@test "a broken invariant in a background master fails the test, even if the log is gone" {
	BADMASTER=invariant teardown_reports 'the count of processes is wrong' \
		"$START" 'brood shutdown' 'rm "$BROOD_STATE_DIR"/*.log'
}

@test "a refused transition fails the test, also after an upgrade and a crash recovery" {
	BADMASTER=transition teardown_reports 'refused * -> dead' \
		"$START" 'brood upgrade' 'old=$(brood pid)' 'kill -KILL "$old"' \
		'has_new_master() { new=$(brood pid) && [ "$new" != "$old" ]; }' \
		'retry_until 60 has_new_master' '[ ! -s "$BROOD_BUG_LOG" ]' 'brood shutdown'
}

@test "a bug that a master cannot record fails the test" {
	BADMASTER=transition teardown_reports 'cannot write to BROOD_BUG_LOG: refused' \
		'BROOD_BUG_LOG=$T/missing' "$START" 'brood shutdown'
	teardown_reports 'cannot read BROOD_BUG_LOG' 'rm "$BROOD_BUG_LOG"'
}

@test "a leftover process fails the test, even a daemon" {
	TEARDOWN_WAIT_MS=0 teardown_reports 'left behind: * sleep 3600' \
		'setsid -f sleep 3600 > /dev/null 2>&1 3>&-' \
		'is_sleeping() { [[ $(left_processes) =~ [0-9]\ sleep\ 3600 ]]; }' \
		'retry_until 20 is_sleeping'
}

@test "a leftover file in the run directory fails the test" {
	teardown_reports 'left in the run directory: web.pid' 'touch "$RUN_DIR/web.pid"'
}

@test "a port that is still in use fails the test" {
	busy=$(freeport)
	printf '[app:web]\ncommand = brood-hello\nlisten = 127.0.0.1:%d\n' "$busy" | write_conf
	start_master
	TEARDOWN_WAIT_MS=0 teardown_reports "still in use: port: $busy" "PORTS+=($busy)"
}

@test "a sanitizer's report or a failed assertion fails the test, wherever it is written" {
	need cc
	unset LAG_SEED LD_PRELOAD # AddressSanitizer refuses to run behind the laggard
	cat > faulty.c <<-'END'
		#include <assert.h>
		#include <limits.h>
		#include <stdlib.h>
		int main(int argc, char **argv) {
			char *volatile bytes = malloc(1);
			assert(argv[1][0] != 'a');
			if (argv[1][0] == 'h')
				return bytes[argc];
			if (argv[1][0] == 'i')
				return INT_MAX + argc;
			for (int i = 0; i < 100; i++)
				bytes = malloc(1);
			return 0;
		}
	END
	cc -fsanitize=address,undefined -o faulty faulty.c
	teardown_reports 'sanitizer.*heap-buffer-overflow' "$T/faulty heap || true"
	for log in log state/brood/web.log; do
		teardown_reports "$log: *AddressSanitizer*signed integer overflow*LeakSanitizer*Assertion" \
			'mkdir state/brood' 'ulimit -c 0' \
			"for fault in heap integer leak assert; do env -i $T/faulty \$fault 2>> $log || true; done"
	done
}

@test "corral passes on an exit code, and fails a file that leaves a process behind" {
	run -3 corral sh -c 'exit 3'
	run -1 corral setsid -f sleep 3600 3>&-
	[[ $output == 'corral: left behind: '*'sleep 3600' ]]
}

@test "a bug in the master fails a soak test" {
	need python3 node
	export BROOD_LIBEXEC_DIR=$top_builddir:$top_builddir/src/brood-bind/.libs
	BADMASTER=invariant run -1 python3 -B "$TESTS_DIR/soak/year" --replay reopen
	echo "$output"
	[[ $output == *'the count of processes is wrong'* ]]
}

@test "the helpers that assert something fail when it is false" {
	run -1 run_failing true
	run -1 run_failing sh -c 'kill -KILL $$'
	run -1 retry_until 0 false
	run ! json_holds . < /dev/null
	run ! json_holds .a <<< '{"a": false}'
	run ! answers
	run -1 ended $$
	run -1 fds_at_most $$ 1
	run -1 fds_at_most "$(sh -c 'echo $$')" 100
	run -1 logged .
	run -1 log_count_is . 1
	CI=true run -1 need no-such-program
	run ! need_facility no-such-facility
}

@test "log_is_calm notices a real warning" {
	printf '[app:web]\ncommand = brood-hello\nlisten = 127.0.0.1:%d\n' "$PORT" | write_conf
	start_master
	kill -KILL "$(json_of '.apps[0].slots[0].worker.pid' status)"
	log_has SIGKILL
	run -1 log_is_calm
	[[ $output == *SIGKILL* ]]
}
