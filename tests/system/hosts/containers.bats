# brood says what a container takes away, and the remedy that it names works.

load ../../lib/common
load ../../lib/state
load ../../lib/binds

without_ptrace=(setpriv --bounding-set -sys_ptrace)

# nobody_conf [TEXT]
nobody_conf() {
	need_facility users
	need jq setpriv
	open_to_all
	write_conf << END
[app:web]
command = badworker
listen = 127.0.0.1:$PORT
workers = 1
user = nobody
${1:-}
END
}

# start_under COMMAND...
start_under() {
	spawn "$@" broodd -c "$CONF"
	MASTER=$SPAWNED
}

# doctor_warns_in [COMMAND...]: prints the parts of doctor's report that name the remedy.
doctor_warns_in() {
	"$@" brood doctor --json -c "$CONF" | jq -c '[.checks[] | select(.name == "other-user") |
		select(.remedy | test("USER.*--cap-add SYS_PTRACE")).part]'
}

@test "with user = and no CAP_SYS_PTRACE, a reload and doctor warn that requests can be cut off" {
	nobody_conf
	start_under "${without_ptrace[@]}"
	retry_until 20 all_ready
	run -0 ctl reload web
	[[ $output == *"in-flight requests"*USER*"--cap-add SYS_PTRACE"* ]]
	log_has 'cannot detect in-flight requests'
	[ "$(doctor_warns_in "${without_ptrace[@]}")" = '["configuration","master"]' ]
}

@test "drain = self silences the warning about CAP_SYS_PTRACE" {
	nobody_conf 'drain = self'
	start_under "${without_ptrace[@]}"
	retry_until 20 all_ready
	[ "$(doctor_warns_in "${without_ptrace[@]}")" = '[]' ]
	stop_master
	run ! logged in-flight
}

@test "doctor does not ask for CAP_SYS_PTRACE with take = node" {
	nobody_conf
	[ "$(doctor_warns_in "${without_ptrace[@]}")" = '["configuration"]' ]
	nobody_conf 'take = node'
	[ "$(doctor_warns_in "${without_ptrace[@]}")" = '[]' ]
}

@test "with CAP_SYS_PTRACE, the master sees another user's requests" {
	need_facility sys_ptrace
	nobody_conf
	start_master
	run -0 ctl reload web
	[ "$(doctor_warns_in)" = '[]' ]
	stop_master
	run ! logged in-flight
}

@test "without bind() interception, the advice keeps a server at its own address" {
	local app="[app:web]
command = python3 $BINDS threads 0.0.0.0 $PORT
workers = 2"

	need curl python3
	write_conf <<< "$app"$'\n'"offer = 127.0.0.1:$PORT"
	start_under confine gvisor
	log_has 'as in listen = \*:PORT'
	stop_master
	run ! logged 'take = bind'

	write_conf <<< "$app"$'\n'"listen = *:$PORT"
	start_under confine gvisor
	retry_until 60 all_ready
	curl -fsS --max-time 20 "http://127.0.0.2:$PORT/"
}

@test "without bind() interception, a second worker's collision names listen" {
	need python3
	write_conf << END
[app:web]
command = python3 $BINDS threads 127.0.0.1 $PORT
workers = 2
ready = notify
ready_timeout = 1h
END
	start_under confine gvisor
	retry_until 60 logged 'as in listen = \*:PORT'
}

@test "a worker that is denied access names its user and the path" {
	local start=(brood run -a web -n 1 --set user=nobody --set restart=never --set ready=notify)

	need_facility users
	open_to_all
	mkdir -p private/app
	install /bin/sleep private/app/
	touch private/app/script
	chmod 755 "$T"
	chmod 700 private
	run_failing "${start[@]}" --set "directory=$T/private/app" -- sleep 600
	[[ $output == *"user nobody may not enter $T/private;"* ]]
	run_failing "${start[@]}" -- private/app/sleep 600
	[[ $output == *"user nobody may not enter $T/private;"* ]]
	run_failing "${start[@]}" -- sh private/app/script
	[[ $output == *"user nobody may not enter $T/private;"* ]]
	run_failing "${start[@]}" -- false private/app/script
	[[ $output != *"may not"* ]]
	retry_until 20 logs_are_complete
}

@test "under Yama, a stack that cannot be taken names the sysctl" {
	need_facility namespaces users
	need setpriv unshare
	plain_build_only
	mkdir -p bin kernel/yama
	printf '#!/bin/sh\necho Operation not permitted >&2\nexit 2\n' > bin/eu-stack
	chmod +x bin/eu-stack
	spawn sleep 600
	retry_until 20 grep -qx sleep "/proc/$SPAWNED/comm"
	stack_with_scope() {
		echo "$1" > kernel/yama/ptrace_scope
		unshare -m sh -c 'mount --bind kernel /proc/sys/kernel && exec "$@"' sh \
			"${without_ptrace[@]}" brood-stack "$SPAWNED" 0 pause '' "$T/bin" < /dev/null 3>&-
	}
	[[ $(stack_with_scope 0) == *'eu-stack failed: Operation not permitted"'* ]]
	[[ $(stack_with_scope 1) == *'sysctl kernel.yama.ptrace_scope=0'* ]]
}
