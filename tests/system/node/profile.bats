# `brood profile` and `brood heap`. The app is programs/leaky.cjs.

load ../../lib/common
load ../../lib/slots
load ../../lib/sandbox

# web [KEY...]: one worker of leaky.cjs, unless COMMAND or WORKERS say otherwise
web() {
	need node jq python3
	mkdir "$T/app"
	cd "$T/app" || return
	cp "$TESTS_DIR/system/programs/leaky.cjs" .
	write_conf << END
${MASTER_KEYS:-}
[app:web]
command = ${COMMAND:-node leaky.cjs}
directory = $T/app
workers = ${WORKERS:-1}
listen = ${LISTEN:-127.0.0.1:$PORT}
$(printf '%s\n' "$@")
[env:web]
APP_PORT = $PORT
END
	start_master
}

# begin STEP ARG...: runs brood in the background until it has announced that step
begin() {
	brood -i "$NAME" "${@:2}" > out 2> err 3>&- &
	CLI=$!
	PIDS+=("$CLI")
	retry_until 30 grep -q "$1" err
}

no_file_is_left() {
	[ -z "$(find "$T" -name '*.heap*' -o -name '*.cpuprofile*')" ]
}

is_snapshot() {
	grep -q 'kept by the app' "$1"
	json_holds '.snapshot.node_count > 0' < "$1"
}

@test "profile names the hot function of the busiest worker, which stays the same" {
	WORKERS=2 web
	pid=$(get /burn)
	retry_until 30 app_is '.slots | map(.worker | select(.beat.busy > 0.02).pid) | join(" ")' "$pid"
	run -0 ctl profile web --for 500ms
	[[ $output =~ \(pid\ $pid\).*burnCpu\ +leaky.cjs:[0-9]+ ]]
	[ "$(stat -c %a web.?-*.cpuprofile)" = 600 ]
	json_holds '.samples | length > 0' < web.?-*.cpuprofile
	ctl profile web --for 100ms --json -o /dev/null | python3 "$TESTS_DIR/lib/shapes.py" recording
	[ -c /dev/null ]
	[[ " $(worker 0) $(worker 1) " == *" $pid "* ]]
}

@test "in a sandbox, heap names the function that leaks, not the one that makes garbage, and sees Buffers grow" {
	need_landlock
	web 'sandbox = yes'
	get /leak
	ctl heap web --for 1s --json -o out.heapprofile > out
	python3 "$TESTS_DIR/lib/shapes.py" recording < out
	json_holds '.functions[0].function == "keepObjects" and .after.buffer_bytes > .before.buffer_bytes' < out
	json_holds .head.children < out.heapprofile
}

@test "a recording excludes others, and one that is canceled leaves no file" {
	web
	fds=$(fd_count "$MASTER")
	begin Recording profile web --for 1h
	run -1 ctl heap web
	[[ $output == *'another recording is under way'* ]]
	kill -TERM "$CLI"
	retry_until 30 ended "$CLI"
	no_file_is_left
	retry_until 30 ctl profile web --for 10ms
	retry_until 30 fds_at_most "$MASTER" "$fds"
}

@test "a recording outlasts the watchdog and an upgrade, and a worker that exits sends what it has" {
	web 'watchdog = 500ms'
	begin Recording profile web --for 1h
	ctl upgrade
	[ "$(get /block)" = "$(worker 0)" ]
	ctl reload web
	wait "$CLI"
	grep -q 'blockLoop' out
	grep -q 'ended early' out
}

@test "a worker that stays blocked is explained by its stack" {
	web 'stop_timeout = 100ms' 'abort_timeout = 0'
	get /hang
	run -1 ctl profile web
	[[ $output == *'is blocked in '*'blocked for 5 seconds'* ]]
	no_file_is_left
}

@test "a snapshot is taken after the replacement serves, and the stop signal waits for it" {
	web 'stop_timeout = 1s'
	old=$(get /handle)
	mkfifo pipe
	# Nobody reads the pipe yet, so the snapshot cannot end.
	exec {pipe}<> pipe
	begin Taking heap web.0 --snapshot -o pipe
	[ "$(get /)" != "$old" ]
	sleep 1.5
	[ ! -e signaled ]
	exec {reader}< pipe {pipe}>&-
	cat <&"$reader" > out.heapsnapshot
	wait "$CLI"
	is_snapshot out.heapsnapshot
	retry_until 30 ended "$old"
	[ -e signaled ]
}

@test "an app that exits as soon as it is drained still gives its snapshot" {
	web 'balance = dispatch'
	get /exit-on-disconnect
	ctl heap web.0 --snapshot -o out.heapsnapshot
	is_snapshot out.heapsnapshot
}

@test "a replacement that fails ends the snapshot, and the worker keeps serving" {
	web
	old=$(worker 0)
	echo 'throw new Error("broken on disk")' > leaky.cjs
	run -1 ctl heap web.0 --snapshot
	[[ $output == *'keeps serving'*'broken on disk'* ]]
	[ "$(get /)" = "$old" ]
	no_file_is_left
}

@test "an app that cannot overlap needs --in-place, and a tight limit needs --force" {
	web 'handover = after' 'max_memory_hard = 250M'
	old=$(get /grow)
	run -1 ctl heap web.0 --snapshot
	[[ $output == *--in-place* ]]
	run -1 ctl heap web.0 --snapshot --in-place
	[[ $output == *'max_memory_hard is 250'*--force* ]]
	ctl heap web.0 --snapshot --in-place --force -o out.heapsnapshot
	is_snapshot out.heapsnapshot
	[ "$(get /)" = "$old" ]
}

@test "an operator may profile, but gets no snapshot, even over the profiler's socket" {
	need_facility users
	need setpriv
	open_to_all
	MASTER_KEYS='control_group = 65533' web
	operator=(setpriv --reuid 65534 --regid 65534 --groups 65533)
	"${operator[@]}" brood -i "$NAME" profile web --for 10ms -o /dev/null
	run -77 "${operator[@]}" brood -i "$NAME" heap web.0 --snapshot -o /dev/null
	run -0 python3 - "$RUN_DIR/$NAME.sock" "$(worker 0)" << 'END'
import json, socket, sys
master = socket.socket(socket.AF_UNIX)
master.connect(sys.argv[1])
params = {"app": "web", "pid": int(sys.argv[2])}
master.sendall(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "record", "params": params}).encode() + b"\n")
recorder = socket.socket(fileno=socket.recv_fds(master, 4096, 1)[1][0])
recorder.settimeout(30)
recorder.sendall(b"snapshot\nfinish\n")
print(recorder.makefile().read())
END
	[[ $output == *'does not allow'* && $output != *'"data"'* ]]
}

@test "a queue worker behind a wrapper has a stack and a profile" {
	printf '#!/bin/sh\nnode -e "require(\\"child_process\\").spawnSync(\\"node\\", [\\"leaky.cjs\\", \\"queue\\"])"\n' > "$T/run.sh"
	chmod +x "$T/run.sh"
	COMMAND=$T/run.sh LISTEN=none web 'ready = delay:100ms' 'stop_group = yes'
	retry_until 30 test -s queue.pid
	ctl stack web --json | json_holds "any(.[0].processes[]; .pid == $(< queue.pid) and .note == null)"
	ctl profile web --for 500ms --json |
		json_holds ".pid == $(< queue.pid) and any(.functions[]; .function == \"burnCpu\")"
	run -1 ctl profile web.0 --pid "$MASTER"
	[[ $output == *'no such process'* ]]
}

@test "the children of such a worker get no preload script, and are not taken for it" {
	cat > "$T/parent.cjs" << 'END'
const child = `require("fs").writeFileSync("options", process.env.NODE_OPTIONS ?? "none"); setInterval(() => {}, 1e6)`;
require("fs").writeFileSync("parent.pid", String(process.pid));
require("child_process").spawn("node", ["-e", child]);
END
	printf '#!/bin/sh\ncp ../parent.cjs .\nnode parent.cjs\n' > "$T/run.sh"
	chmod +x "$T/run.sh"
	COMMAND=$T/run.sh LISTEN=none web 'ready = delay:100ms' 'stop_group = yes'
	retry_until 30 test -s options
	[ "$(< options)" = none ]
	ctl profile web --for 100ms --json | json_holds ".pid == $(< parent.pid)"
}

@test "without a recorder, the commands name the cause or another tool" {
	cat > "$T/idle.py" <<< 'import signal; open("'"$T"'/started", "w"); signal.pause()'
	web 'node_preload = no' '[app:py]' "command = python3 $T/idle.py" 'listen = none' 'ready = delay:100ms' \
		'[app:c]' 'command = sleep 1000' 'listen = none' 'ready = delay:100ms'
	run -1 ctl profile web
	[[ $output == *node_preload* ]]
	retry_until 30 test -e "$T/started"
	run -1 ctl profile py --for 3s
	[[ $output == *"  py-spy record --pid $(ctl pid py) --duration 3 "* ]]
	run -1 ctl heap py
	[[ $output == *'  memray attach '* ]]
	run -1 ctl profile c
	[[ $output == *"  perf record -g -p $(ctl pid c) -- sleep 10"* ]]
	no_file_is_left
}

@test "source maps give the same positions as Node.js's own reader" {
	need node
	node "$TESTS_DIR/node/sourcemap.test.cjs" "$top_builddir/node-sourcemap.cjs" "$T"
}
