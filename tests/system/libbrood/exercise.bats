# What a worker in C does with work that takes long: wait, compute, or compute elsewhere. How long that
# takes is measured by tests/bench/runtime; here is that nobody waits for it.

load ../../lib/common
load ../../lib/slots

hello_conf() {
	write_conf << END
[app:web]
command = $top_builddir/brood-hello
workers = $1
listen = 127.0.0.1:$PORT
${2:-}
END
}

# in_background NAME PATH: its answer is in $T/NAME once it is there.
in_background() {
	curl -sS --max-time 60 "http://127.0.0.1:$PORT$2" > "$T/$1" 2>> "$LOG" 3>&- &
	PIDS+=("$!")
}

@test "a worker that computes off its loop answers others meanwhile" {
	hello_conf 1
	start_master
	for by in offload thread; do
		long=$(get "/cpu-offload?ms=200&by=$by")
		run -0 get "/cpu-offload?ms=1&by=$by"
		[ "${output//[0-9]/}" = "${long//[0-9]/}" ]
	done
	in_background offload "/cpu-offload?ms=60000&by=offload"
	in_background thread "/cpu-offload?ms=60000&by=thread"
	retry_until 20 slot_is 0 .worker.beat.conns 2
	run -0 get /
	[ ! -s "$T/offload" ]
	[ ! -s "$T/thread" ]
	pid=$(worker 0)
	kill -KILL "$pid"
	retry_until 20 serves_anew 0 "$pid"
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

# Sends requests, and succeeds once one of the workers in pids has ended. Sets slot to its number.
asks_until_one_ends() {
	get / > /dev/null || touch "$T/failed"
	for slot in 0 1 2; do
		! ended "${pids[slot]}" || return 0
	done
	return 1
}

@test "a worker that never comes back holds up nobody, and the watchdog replaces it" {
	hello_conf 3 "watchdog = 6s
abort_timeout = 200ms"
	start_master
	pids=("$(worker 0)" "$(worker 1)" "$(worker 2)")
	in_background forever "/cpu?ms=60000"
	retry_until 60 asks_until_one_ends
	[ ! -e "$T/failed" ]
	[ "$(app .deaths)" = 1 ]
	retry_until 20 serves_anew "$slot" "${pids[slot]}"
	run -0 ctl why "web.$slot"
	[[ $output == *watchdog* ]]
	for _ in {1..20}; do
		run -0 get /
	done
	stop_master
}
