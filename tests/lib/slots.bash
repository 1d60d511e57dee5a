# slots.bash: asking a master about the slots of its app web, and speaking for its workers.
#
#	app FILTER		jq's FILTER on the app, as: app .ready (plain paths cost no jq: see pick.c)
#	slot N FILTER		the same on a slot, as: slot 0 .worker.status
#	worker N		pid of the slot's worker
#	metric NAME		value of a metric of the app
#	death N FILTER		the newest obituary of a slot
#	app_is, slot_is		... FILTER VALUE: whether it is that, for retry_until
#	serves_anew N PID	slot N serves, and by another worker than PID
#	speaking N		options of a badworker that speaks on its channel; makes what they need for N slots
#	speakers N [OPTION...]	a master with N such workers. KEYS: further lines of the app
#	say N FRAME		the worker of slot N sends FRAME
#	heard N REGEX		the worker of slot N got such a line
#	workers_state		pids and starts of the workers, and the master's number of descriptors
#	workers_state_is STATE	whether that is the same
#	is_asleep PID		it is waiting for something, and not for the CPU
#	wakes_at_most PID N	it goes to sleep at most N times a second, measured for a second or more
#	event_count NAME	how many events of that name the master knows

app() {
	without_leak_check json_of ".apps[0]$1" status web
}

slot() {
	app ".slots[$1]$2"
}

worker() {
	slot "$1" .worker.pid
}

workers_state() {
	local master

	ctl pid web | sort
	ctl status --json | jq -c '.apps[] | {starts, deaths, generation}'
	master=$(ctl pid)
	retry_until 20 is_asleep "$master" # it has closed the connection of the last client
	find "/proc/$master/fd" -type l | wc -l
}

is_asleep() {
	[[ $(< "/proc/$1/stat") == *') S '* ]]
}

sleep_count() {
	awk '/^voluntary_ctxt_switches/ { print $2 }' "/proc/$1/status"
}

# A busy machine can only lower the result: preemptions do not count, and the time that really
# passed is measured around both samples.
wakes_at_most() {
	local began before count

	began=$(uptime_cs)
	before=$(sleep_count "$1")
	sleep 1
	count=$(($(sleep_count "$1") - before))
	echo "woke $count times"
	[ $((count * 100)) -le $(($2 * ($(uptime_cs) - began))) ]
}

workers_state_is() {
	diff <(echo "$1") <(workers_state)
}

metric() {
	ctl describe web --json | jq -r ".metrics[]|select(.name==\"$1\").value"
}

death() {
	json_of ".slots[0].obituaries[0]$2" why "web.$1"
}

# death_of SLOT PID FILTER: the obituary of that process.
death_of() {
	ctl why "web.$1" --json | jq -r ".slots[0].obituaries[]|select(.pid == $2)|$3"
}

app_is() {
	[ "$(app "$1")" = "$2" ]
}

slot_is() {
	[ "$(slot "$1" "$2")" = "$3" ]
}

serves_anew() {
	local state pid leaving

	{ read -r state && read -r pid && read -r leaving; } < <(slot "$1" '|.state,.worker.pid,.leaving[0].pid')
	[ "$state" = serving ] && [ "$pid" != "$2" ] && [ "$leaving" = null ]
}

speaking() {
	local i

	for ((i = 0; i < $1; i++)); do
		mkfifo "$T/say.$i"
	done
	echo "--ready channel --agree --messages $T/heard.%s --speak $T/say.%s"
}

speakers() {
	local n=$1

	shift
	write_conf << END
[app:web]
command = badworker $(speaking "$n") $*
workers = $n
listen = 127.0.0.1:$PORT
ready = channel
${KEYS:-}
END
	start_master
	retry_until 20 app_is .ready "$n"
}

# A worker that has just been started opens its end a moment after it is ready; one that is stopped
# in the middle of a long frame is no failure of the test. cat writes several frames as one.
say() {
	timeout 30 bash -c 'trap "" PIPE; cat <<< "$1" 2> /dev/null > "$2" || true' say "$2" "$T/say.$1"
}

heard() {
	grep -Eq -- "$2" "$T/heard.$1"
}

event_count() {
	json_of .event events -n 1000 | grep -cx -- "$1" || true
}
