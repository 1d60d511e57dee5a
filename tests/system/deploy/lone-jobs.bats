# By default, a worker without a port is told to stop first, and its successor waits for at most ten seconds.
# tests/sim/lonejobs.c has the exact times.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need flock
	# After its signal, the first worker keeps running for as long as the file "busy" exists.
	cat > job.sh <<- 'END'
		[ -e broken ] && exit 1
		exec 9> lock
		flock -n 9 || { echo $$ >> overlaps && [ ! -e exclusive ]; } || exit 1
		[ -e first ] || { : > first; is_first=1; }
		trap ': > told; while [ "$is_first" ] && [ -e busy ]; do sleep 0.2 9>&-; done; exit' TERM
		echo $$ >> starts
		echo >&4
		while :; do sleep 0.2 9>&-; done
	END
	: > busy
}

teardown() {
	rm -f "$T/busy"
	brood shutdown --all > /dev/null
	common_teardown
}

# start_job [LINE...]
start_job() {
	printf '%s\n' '[app:web]' "command = ${COMMAND:-sh job.sh}" 'listen = none' 'ready = fd:4' "$@" > brood.conf
	brood deploy
	OLD=$(slot_pid 0)
}

@test "a long job does not keep the next worker from starting, also if the master is killed" {
	start_job 'stop_timeout = 1h'
	brood reload --no-wait web
	retry_until 20 test -e told
	kill_and_wait "$(brood pid)"
	retry_until 60 test -e overlaps
	retry_until 20 ready_is 1
	run ! ended "$OLD"
	brood events --json | grep -q '"workers_overlap"'
}

@test "a written stop_timeout does not make a job run twice" {
	rm busy
	start_job 'stop_timeout = 1h'
	brood deploy
	[ "$(wc -l < starts)" = 2 ]
	[ ! -e overlaps ]
}

@test "a successor that meets the old worker's lock is tried again after its exit" {
	: > exclusive
	start_job
	spawn brood deploy
	retry_until 60 test -e overlaps
	retry_until 20 has_deaths 1
	rm busy
	wait "$SPAWNED"
	[ "$(wc -l < starts)" = 2 ]
	[ "$(wc -l < overlaps)" = 1 ]
}

has_deaths() {
	[ "$(app_field .deaths)" = "$1" ]
}

@test "a refused release does not stop a known queue worker" {
	{ echo '#!/bin/sh' && cat job.sh; } > celery
	chmod +x celery
	COMMAND='./celery -A tasks worker' start_job
	: > broken
	run -1 brood deploy
	[ "$(slot_pid 0)" = "$OLD" ]
	[ ! -e told ]
}
