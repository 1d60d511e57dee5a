# Programs that are left alone for weeks: they crash again and again, grow too old, or too large.

load ../../lib/common
load ../../lib/slots

# web KEYS OPTION...: a master with one badworker; KEYS are further lines of the app.
web() {
	local keys=$1

	shift
	write_conf << END
[app:web]
command = badworker $*
workers = 1
listen = 127.0.0.1:$PORT
limit_core = 0
$keys
END
	start_master
}

# crash N: the worker exits with its --drain-exit once it is ready, which is the app's Nth death.
crash() {
	retry_until 20 slot_is 0 .state serving
	kill -TERM "$(worker 0)"
	retry_until 20 app_is .deaths "$1"
}

@test "min_uptime: a program that dies soon after it was ready waits longer each time" {
	web "min_uptime = 5m
restart_delay = 50ms" --drain-exit 3
	for n in 1 2 3; do crash $n; done
	# The pause doubles, and up to a quarter of it is added.
	retry_until 20 logged 'next start in (5[0-9]|6[0-2])ms: exit 3, .* after it was ready'
	retry_until 20 logged 'next start in 1[0-2][0-9]ms: exit 3, .* after it was ready'
	retry_until 20 logged 'next start in 2[0-5][0-9]ms: exit 3, .* after it was ready'
	retry_until 20 why_has 'exit 3'
	stop_master
}

why_has() {
	[[ $(ctl why -v web) == *"$1"* ]]
}

@test "crash_limit: a program that crashes too often is given up, and it is said" {
	web "crash_limit = 3/10m" --drain-exit 3
	for n in 1 2 3; do crash $n; done
	retry_until 20 slot_is 0 .state failed
	[ "$(app .deaths)" = 3 ]
	log_has 'gave up: 3 crashes within 10m \(crash_limit\), last: exit 3'
	run -1 ctl status
	[[ $output == *"3 crashes within 10m (crash_limit)"* ]]
	run -0 ctl why web
	[[ $output == *"3 crashes within 10m (crash_limit)"* && $output == *"The master has given up"* ]]
	ctl start web
	for n in 4 5 6; do crash $n; done
	stop_master
}

@test "max_lifetime, max_requests: old workers go one after the other, without a lost request" {
	write_conf << END
[app:web]
command = brood-hello
workers = 3
listen = 127.0.0.1:$PORT
max_requests = 50
[app:api]
command = badworker --no-listen
workers = 2
max_lifetime = 1s
END
	start_master
	"$top_builddir/tests/bench/load" -p "$PORT" -r 50 -d 0 -t 30000 > "$T/load.json" 2>> "$LOG" 3>&- &
	load=$!
	PIDS+=("$load")
	retry_until 20 load_runs "$load"
	for i in 0 1 2; do
		retry_until 60 logged "web\.$i .*exit 0: has served [0-9]+ requests \(max_requests = 50\)"
	done
	for i in 0 1; do
		retry_until 60 logged "api\.$i .*exit 0: has been running for [0-9.]+m?s \(max_lifetime = 1s\)"
	done
	kill -TERM "$load"
	wait "$load"
	[ "$(jq .new.failed "$T/load.json")" = 0 ]
	# After the first start, each new worker is ready before the next one is started.
	grep -Eo ' web\.[0-2] pid [0-9]+: (starting: started|ready after)' "$LOG" | tail -n +7 > "$T/story"
	run ! grep -v 'starting: started' <(sed -n 'p;n' "$T/story")
	run ! grep -v 'ready after' <(sed -n 'n;p' "$T/story")
	[ "$(death 0 .cause)" = limit ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "max_memory counts what a worker has started; max_memory_hard kills; uncounted requests are told" {
	write_conf << END
[app:web]
command = sh -c 'badworker --no-listen --memory 80; true'
workers = 1
max_memory = 60M
[app:big]
command = badworker --no-listen --memory 80
workers = 1
max_memory_hard = 60M
[app:mute]
command = badworker --no-listen
workers = 1
max_requests = 5
END
	start_master
	retry_until 60 logged 'web\.0 .*using [0-9]+M of memory \(max_memory = 60M\)'
	retry_until 60 logged 'big\.0 .*killed by SIGKILL: using [0-9]+M of memory \(max_memory_hard = 60M\)'
	retry_until 60 logged 'mute\.0 .*max_requests has no effect'
	run -0 ctl why big
	[[ $output == *"cause: limit (killed by SIGKILL: using "* ]]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "max_memory and the list count a worker's orphans" {
	write_conf << END
[app:web]
command = sh -c '(setsid badworker --no-listen --memory 80 &); exec sleep 1000'
workers = 1
max_memory = 60M
[app:shown]
command = sh -c '(setsid badworker --no-listen --memory 80 &); exec sleep 1000'
workers = 1
END
	start_master
	retry_until 60 logged 'web\.0 .*using [0-9]+M of memory \(max_memory = 60M\)'
	retry_until 20 member_above '.apps[1].memory_bytes' $((80 << 20))
	stop_master
}

member_above() {
	[ "$(json_of "$1" ls)" -gt "$2" ]
}

@test "the memory that is shown counts shared pages once" {
	need python3
	cat > app.py << 'END'
import os, time
pages = b"x" * (50 << 20)
os.fork() and os.fork() and os.fork()
time.sleep(1000)
END
	write_conf <<< $'[app:web]\ncommand = python3 app.py\nworkers = 1\nlisten = none'
	start_master
	retry_until 20 member_above '.apps[0].rss_bytes' $((200 << 20))
	run ! member_above '.apps[0].memory_bytes' $((100 << 20))
	[[ $(ctl ls) =~ \ [5-9][0-9]M ]]
	stop_master
}
