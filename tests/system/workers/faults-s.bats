# Faults of signals, S1 to S11 (S8 is in master/upgrade.bats): none lost, none doubled, none astray.

load ../../lib/common

web_conf() {
	write_conf << END
[app:web]
command = badworker $*
workers = ${WORKERS:-1}
ready = notify
listen = 127.0.0.1:$PORT
${MORE:-}
END
}

app() {
	json_of ".apps[0].$1" status
}

app_is() {
	[ "$(app "$1")" = "$2" ]
}

slot_is() {
	[ "$(app "slots[$1].state")" = "$2" ]
}

worker_pid() {
	app "slots[$1].worker.pid"
}

replaced() {
	[ "$(app "slots[$1].state")" = serving ] && [ "$(worker_pid "$1")" != "$2" ]
}

dumped_clean() {
	[ "$(jq -r '.signals | .ignored + .blocked' "$1")" = 00000000000000000000000000000000 ]
}

@test "S1 signals to the whole group while workers are forked" {
	need python3 setsid
	WORKERS=4 web_conf --dump "$T/dump.%p"
	setsid broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	# CHLD goes to those who are between fork and setsid, too, and means nothing to them: a
	# handler of the master that ran there would write into the pipe that both share.
	cat > "$T/storm.py" << 'END'
import os, signal, sys, time
master = int(sys.argv[1])
print("the storm begins", flush=True)
while True:
    os.killpg(master, signal.SIGCHLD)
    time.sleep(0.0002)
END
	spawn python3 "$T/storm.py" "$MASTER"
	log_has 'the storm begins'
	for _ in 1 2 3; do
		ctl reload > /dev/null
	done
	kill -TERM "$SPAWNED"
	retry_until 20 ended "$SPAWNED"
	ctl ping
	app_is ready 4
	app_is generation 4
	log_is_calm 'warn web'
	for dump in "$T"/dump.*; do
		dumped_clean "$dump"
	done
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "TERM does not interrupt a master that is cleaning up" {
	plain_build_only
	need strace
	need_facility attach
	web_conf
	start_master
	# Each change of a signal's action is followed by TERM.
	strace -o /dev/null -p "$MASTER" -e inject=rt_sigaction:signal=TERM 2> "$T/attached" 3>&- &
	PIDS+=("$!")
	retry_until 20 grep -qs attached "$T/attached"
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "S2 a worker that is dead before fork returns is not lost" {
	plain_build_only
	need strace
	write_conf << END
exit_when = all-exited
[app:jobs]
command = /bin/true
workers = 4
restart = never
ready = notify
END
	# The child is a zombie by the time the master learns its pid.
	strace -q -o /dev/null -e inject=clone,clone3,fork,vfork:delay_exit=150000 \
		broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	wait_master
	[ "$MASTER_EXIT" = 0 ]
	retry_until 20 log_count_is 'jobs\.[0-3] pid [0-9]+: exit 0 ' 4
}

@test "S3 a hundred workers killed at once are all seen and replaced" {
	WORKERS=100 web_conf --only-slot 200
	start_master
	retry_until 20 app_is ready 100
	before=$(fd_count "$MASTER")
	mapfile -t pids < <(json_of '.apps[0].slots[].worker.pid' status)
	[ "${#pids[@]}" = 100 ]
	kill -KILL "${pids[@]}"
	retry_until 20 app_is deaths 100
	retry_until 20 app_is ready 100
	mapfile -t pids < <(json_of '.apps[0].slots[].worker.pid' status | sort -u)
	[ "${#pids[@]}" = 100 ]
	retry_until 20 log_count_is 'killed by SIGKILL' 100
	retry_until 20 fds_at_most "$MASTER" "$before"
	stop_master 120 # in a container, this takes the master half a second of CPU time
	[ "$MASTER_EXIT" = 0 ]
}

@test "S4 a thousand HUPs make one rollout and one more" {
	need python3
	web_conf --ready-after "$T/go" --from-generation 2
	start_master
	kill -HUP "$MASTER"
	retry_until 20 app_is rollout forward
	# All of them within the first rollout.
	python3 -c 'import os, sys
for _ in range(1000):
    os.kill(int(sys.argv[1]), 1)' "$MASTER"
	has_next
	touch "$T/go"
	retry_until 20 log_count_is '/[0-9]+ ready$' 2
	ctl ping
	retry_until 20 app_is rollout none
	app_is generation 3
	app_is ready 1
	stop_master
}

@test "S5 HUP while starting is done when the start is" {
	web_conf --ready-after "$T/go" --until-generation 1
	launch_master
	retry_until 20 test -S "$RUN_DIR/$NAME.sock"
	kill -HUP "$MASTER"
	touch "$T/go"
	retry_until 20 app_is generation 2
	retry_until 20 app_is rollout none
	app_is ready 1
	log_is_calm
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "S5 HUP while stopping does nothing" {
	web_conf --drain-until "$T/go"
	start_master
	retry_until 20 app_is ready 1
	kill -TERM "$MASTER"
	retry_until 20 logged 'shutdown|stopping'
	kill -HUP "$MASTER"
	ctl ping
	touch "$T/go"
	wait_master
	[ "$MASTER_EXIT" = 0 ]
	run ! logged 'generation 2'
}

@test "S5 TERM during a reload stops both generations" {
	web_conf --ready-delay 60000 --from-generation 2
	start_master
	old=$(worker_pid 0)
	kill -HUP "$MASTER"
	retry_until 20 has_next
	new=$(app 'slots[0].next.pid')
	kill -0 "$old" "$new"
	kill -TERM "$MASTER"
	wait_master
	[ "$MASTER_EXIT" = 0 ]
	ended "$old"
	ended "$new"
}

has_next() {
	[ "$(app 'slots[0].next.pid')" != null ]
}

@test "S6 a second TERM kills now" {
	MORE="stop_timeout = 1h" web_conf --ignore TERM --slow-drain 60000
	start_master
	pid=$(worker_pid 0)
	kill -TERM "$MASTER"
	retry_until 20 app_is state stopping
	sleep 0.1 # the master ignores a repeat within 50 ms of the first signal
	kill -0 "$pid"
	kill -TERM "$MASTER"
	wait_master
	log_has 'stopping: now'
	ended "$pid"
}

@test "S6 a second INT kills now" {
	MORE="stop_timeout = 1h" web_conf --ignore TERM,INT --slow-drain 60000
	start_master
	pid=$(worker_pid 0)
	kill -INT "$MASTER"
	retry_until 20 app_is state stopping
	sleep 0.1
	kill -0 "$pid"
	kill -INT "$MASTER"
	wait_master
	log_has 'stopping: now'
	ended "$pid"
}

@test "S6 only time escalates, not wake-ups" {
	MORE="stop_timeout = 1h" web_conf --drain-until "$T/go"
	start_master
	pid=$(worker_pid 0)
	kill -TERM "$MASTER"
	log_has "web\.0 pid $pid: stopping"
	for _ in {1..20}; do
		kill -USR1 "$MASTER"
		kill -CHLD "$MASTER"
		ctl ping > /dev/null
	done
	touch "$T/go"
	wait_master
	log_has "web\.0 pid $pid: exit 0"
	run ! logged 'aborting it|SIGKILL'
}

file_grows() {
	local size

	size=$(stat -c %s "$1")
	retry_until 20 file_is_larger "$1" "$size"
}

file_is_larger() {
	[ "$(stat -c %s "$1" 2> /dev/null || echo 0)" -gt "$2" ]
}

@test "S7 USR1 with the directory gone keeps the old file and says so" {
	mkdir "$T/logs"
	MORE="log = file:$T/logs/web.log" web_conf --flood-out 50
	start_master
	retry_until 20 test -s "$T/logs/web.log"
	mv "$T/logs" "$T/moved"
	kill -USR1 "$MASTER"
	retry_until 20 logged '/logs: No such file or directory'
	file_grows "$T/moved/web.log"
	mkdir "$T/logs"
	kill -USR1 "$MASTER"
	retry_until 20 test -s "$T/logs/web.log"
	app_is deaths 0
	stop_master
}

@test "S7 USR1 in the middle of a rotation loses no line" {
	MORE="log = file:$T/web.log" web_conf --flood-out 200
	start_master
	retry_until 20 test -s "$T/web.log"
	for i in 1 2 3 4 5; do
		mv "$T/web.log" "$T/web.log.$i"
		kill -USR1 "$MASTER"
		retry_until 20 test -s "$T/web.log"
	done
	stop_master
	# The lines carry a number each.
	sed -n 's/.* flood line \([0-9]*\) of .*/\1/p' "$T"/web.log.[1-5] "$T/web.log" > "$T/numbers"
	[ "$(wc -l < "$T/numbers")" -gt 5 ]
	sort -n "$T/numbers" | awk 'NR > 1 && $1 != last + 1 { bad = 1 } { last = $1 } END { exit bad }'
}

all_signals_work() {
	local generation deaths pid

	generation=$(app generation)
	kill -HUP "$MASTER"
	retry_until 20 generation_is_above "$generation"
	kill -TTIN "$MASTER"
	retry_until 20 app_is workers 2
	retry_until 20 app_is ready 2
	kill -TTOU "$MASTER"
	retry_until 20 app_is workers 1
	retry_until 20 app_is leaving 0
	kill -USR1 "$MASTER"
	retry_until 20 logged 'log files reopened'
	kill -USR2 "$MASTER"
	retry_until 20 logged 'has taken over from brood'
	pid=$(worker_pid 0)
	deaths=$(app deaths)
	kill -KILL "$pid"
	retry_until 20 replaced 0 "$pid"
	[ "$(app deaths)" = $((deaths + 1)) ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

generation_is_above() {
	[ "$(app generation)" -gt "$1" ] && [ "$(app rollout)" = none ]
}

@test "S9 all signals work after a reload that was refused" {
	web_conf
	start_master
	cp "$CONF" "$T/good"
	echo 'nonsense = 1' >> "$CONF"
	kill -HUP "$MASTER"
	retry_until 20 logged "$CONF:[0-9]+.*nonsense"
	app_is generation 1
	cp "$T/good" "$CONF"
	all_signals_work
}

@test "S9 all signals work after a rollout that failed" {
	touch "$T/bad"
	web_conf --exit-before-ready 3 --from-generation 2 --if-file "$T/bad"
	start_master
	kill -HUP "$MASTER"
	retry_until 20 logged 'the previous version is still running'
	retry_until 20 app_is rollout none
	app_is ready 1
	rm "$T/bad"
	all_signals_work
}

@test "S10 what a launcher left blocked or ignored does not stay so" {
	need python3
	web_conf --dump "$T/dump.%p"
	cat > "$T/launch.py" << 'END'
import os, signal, sys
for s in (signal.SIGHUP, signal.SIGCHLD, signal.SIGUSR1, signal.SIGRTMIN + 3):
    signal.signal(s, signal.SIG_IGN)
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGINT, signal.SIGCHLD,
                                          signal.SIGTTIN, signal.SIGRTMIN + 3})
os.execvp(sys.argv[1], sys.argv[1:])
END
	python3 "$T/launch.py" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	dumped_clean "$T/dump.$(worker_pid 0)"
	# The master blocks signals briefly whenever it forks.
	retry_until 20 grep -q '^SigBlk:[[:space:]]*0*$' "/proc/$MASTER/status"
	all_signals_work
}

# Process 1 in the space of process $1 is a master that waits; sets FIRST.
first_waits() {
	FIRST=$(tr -d ' ' < "/proc/$1/task/$1/children")
	[ -n "$FIRST" ] && grep -q '(broodd) S' "/proc/$FIRST/stat"
}

# The kernel drops a signal to process 1 that is neither handled nor blocked. Here the master waits in its first
# moments, since nobody reads the warning that it has about its configuration.
@test "S10 process 1 ends by a stop signal that comes before it has started anything" {
	need_facility namespaces
	write_conf <<< $'[app:job]\ncommand = sleep 600\nrestart = never'
	mkfifo "$T/pipe"
	for signal in TERM QUIT; do
		# The reader's end is open all the time, or the master would write to a pipe without a reader.
		exec 9<> "$T/pipe" 8< "$T/pipe"
		dd if=/dev/zero of="$T/pipe" bs=4096 oflag=nonblock 2> /dev/null || true
		unshare -fp --mount-proc --kill-child broodd -c "$CONF" 2> "$T/pipe" 3>&- 8<&- 9>&- &
		space=$!
		PIDS+=("$space")
		retry_until 20 first_waits "$space"
		kill "-$signal" "$FIRST"
		cat <&8 > "$T/said" 3>&- 9>&- &
		reader=$!
		exec 8<&- 9>&-
		timeout 20 tail --pid="$space" -f /dev/null
		wait "$space"
		wait "$reader"
		tr -d '\0' < "$T/said" | grep 'stopping: graceful'
	done
}

@test "S11 a pid that somebody else has by now is not signalled" {
	need_facility namespaces users
	need python3 unshare
	MORE="restart = never
stop_timeout = 500ms
abort_timeout = 100ms" web_conf --slow-drain 100
	# A namespace of its own: what the next pid is there concerns nobody else.
	cat > "$T/reuse.py" << 'END'
import json, os, signal, subprocess, sys, time

def until(what, seconds=60):
    end = time.monotonic() + seconds
    while not what():
        if time.monotonic() > end:
            sys.exit("timed out")
        time.sleep(0.02)

def brood(*args):
    return subprocess.run(["brood", "-i", "brood", *args], capture_output=True, text=True)

def slot():
    status = json.loads(brood("status", "--json").stdout or "{}")
    return status["apps"][0]["slots"][0] if "apps" in status else None

def take(pid):
    """A stranger, a child of ours and not of the master, that has just this pid."""
    for _ in range(100):
        with open("/proc/sys/kernel/ns_last_pid", "w") as f:
            f.write(str(pid - 1))
        stranger = subprocess.Popen(["sleep", "1000"], start_new_session=True)
        if stranger.pid == pid:
            return stranger
        stranger.kill()
        stranger.wait()
    sys.exit("the pid could not be had")

def serving():
    s = slot()
    return s and s["state"] == "serving"

master = subprocess.Popen(["broodd", "-c", sys.argv[1]])
until(serving)
pid = slot()["worker"]["pid"]
os.kill(pid, signal.SIGKILL)
until(lambda: slot()["worker"] is None)
first = take(pid)
assert brood("kill", "web.0", "KILL").returncode != 0
brood("signal", "web", "KILL")
brood("restart", "web")
until(serving)
brood("reload", "web")
assert first.poll() is None, "killed by the master"
# In the middle of a stop: its deadlines must not find the new owner.
until(serving)
pid = slot()["worker"]["pid"]
stop = subprocess.Popen(["brood", "-i", "brood", "stop", "web"])
until(lambda: not os.path.exists("/proc/%d" % pid))
second = take(pid)
stop.wait()
time.sleep(1)
master.send_signal(signal.SIGTERM)
assert master.wait(60) == 0
assert first.poll() is None and second.poll() is None, "killed by the master"
for p in (first, second):
    p.kill()
    p.wait()
print("strangers alive")
END
	unshare -fp --mount-proc --kill-child python3 "$T/reuse.py" "$CONF" >> "$LOG" 2>&1 3>&-
	log_has 'strangers alive'
}
