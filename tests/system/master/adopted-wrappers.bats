# The leftover processes of an adopted worker are not children of the new master, which still has to
# stop them and wait for them.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need jq
	# Finishes its job after TERM, once the file "finish" exists.
	cat > job.sh <<- 'END'
		trap 'echo asked >> order' TERM
		echo $$ > pid
		until [ -e finish ]; do sleep 0.1; done
		echo job >> order
	END
}

other_master() {
	local now

	now=$(ctl pid 2> /dev/null) && [ "$now" != "$1" ]
}

# adopt COMMAND [LINE...]: starts a database and the app "web", and replaces the master.
adopt() {
	write_conf <<- END
		[app:db]
		command = sh -c 'trap "echo db >> order; exit" TERM; while sleep 0.1; do :; done'
		directory = $T
		workers = 1
		ready = delay:10ms
		orphans = keep
		[app:web]
		command = $1
		directory = $T
		workers = 1
		after = db
		orphans = keep
		$(printf '%s\n' "${@:2}")
	END
	start_master
	[[ $* != *schedule* ]] || ctl run-now --no-wait web
	retry_until 20 test -s pid
	kill -KILL "$MASTER"
	retry_until 20 other_master "$MASTER"
}

@test "a shutdown stops the database only after the wrapper's children and grandchildren" {
	adopt "sh -c 'sh -c \"sh job.sh; :\"; :'" 'ready = delay:10ms' 'stop_timeout = 10m'
	spawn brood -i "$NAME" shutdown
	retry_until 20 grep -qs asked order
	ctl ping
	touch finish
	wait "$SPAWNED"
	[ "$(xargs < order)" = 'asked job db' ]
}

@test "a child that ignores the signal is killed at stop_timeout, before the stop returns" {
	adopt "sh -c 'sh job.sh; :'" 'ready = delay:10ms' 'stop_timeout = 1s'
	ctl stop web
	ended "$(< pid)"
	ctl shutdown
}

@test "a scheduled job's background task may finish" {
	adopt "sh -c 'sh job.sh & until [ -e leave ]; do sleep 0.1; done'" 'schedule = 0 3 1 1 *'
	touch leave
	retry_until 20 eval 'ctl describe web --json | json_holds ".last_runs[0]"'
	touch finish
	retry_until 20 grep -qs job order
	[ "$(< order)" = job ]
	ctl shutdown
}
