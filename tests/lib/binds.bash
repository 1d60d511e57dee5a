# binds.bash: workers that bind for themselves (programs/binds.py). To be loaded after common and state.
#
#	BINDS			the program: KIND ADDRESS...
#	serves [PORT]		a worker answers there, and it is one that the master knows
#	both_serve		both of two workers answer
#	has_unread PID		a message between the master and the keeper is waiting for that one of them
#	lives_well		starts the master; a reload under load, then the death of a worker, lose nothing

BINDS=$TESTS_DIR/system/programs/binds.py

# A worker answers, and it is one that the master knows.
# shellcheck disable=SC2120 # tests give it a port
serves() {
	local answer

	answer=$(get / "${1:-$PORT}") || return 1
	[[ $answer =~ ^"pid "([0-9]+), ]] && [[ " $(pids) " == *" ${BASH_REMATCH[1]} "* ]]
}

# Each request uses its own connection.
both_serve() {
	[ "$(curl -sS --max-time 60 "http://127.0.0.1:$PORT/?[1-40]" | cut -d, -f1 | sort -u | wc -l)" = 2 ]
}

# The third column of ss is the number of unread bytes.
has_unread() {
	ss -Hxp | grep -Eq "^u_seq +[A-Z]+ +[1-9].*pid=$1,"
}

healed() {
	ready_is 2 && [ "$(slot_pid 0)" != "$1" ]
}

# Reloads the app under load, then kills a worker: no connection fails.
lives_well() {
	local killed

	start_master
	retry_until 20 ready_is 2
	# A program that is slow to begin is taken for ready before it listens.
	retry_until 20 serves
	retry_until 20 both_serve
	begin_load -d 0 -t 60000 -k 0 -r 50
	run -0 ctl reload
	retry_until 20 left_all
	kill -TERM "$LOAD"
	nothing_lost
	killed=$(slot_pid 0)
	kill -KILL "$killed"
	retry_until 20 healed "$killed"
	retry_until 20 both_serve
	stop_master
	[ "$MASTER_EXIT" = 0 ]
	run ! grep -q 'Traceback\|brood-bind' "$LOG"
}
