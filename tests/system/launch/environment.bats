# Programs find the environment that they would have had without brood.

load ../../lib/common
load ../../lib/state

# has_event NAME [APP]
has_event() {
	ctl events --json | json_holds -s --arg name "$1" --arg app "${2:-web}" \
		'any(.. | objects; .event == $name and .app == $app)'
}

has_exited() {
	has_event worker_exit "$1"
}

@test "a script without the execute bit runs under the interpreter in its #! line" {
	cd "$T"
	# shellcheck disable=SC2016
	printf '#!/bin/bash -e\n[[ $- == *e* ]] && echo "$BASH_VERSION" > ran\nexec sleep 600\n' > mailer.sh
	printf '#!/usr/bin/env bash\nexec sleep 600\n' > plain
	printf '#!/no/such/shell\nexec sleep 600\n' > moved.sh
	for script in mailer.sh plain moved.sh; do
		brood start -l none --set ready=delay:50ms "$script"
		brood pid "${script%.sh}"
	done
	retry_until 20 test -s ran
	brood shutdown --all
}

@test "TERM from a worker is ignored, and TERM from anyone else is not" {
	write_conf << 'END'
[app:web]
command = sh -c 'kill $$PPID; kill $$PPID; exec sleep 600'
workers = 1
listen = none
ready = delay:50ms
END
	mark_events
	start_master
	await_event signal_ignored app=web
	ready_is 1
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "as PID 1, the master stops when a worker sends it TERM" {
	need_facility namespaces
	need unshare
	write_conf << 'END'
[app:web]
command = sh -c 'kill 1; exec sleep 600'
workers = 1
listen = none
END
	run -0 timeout -s KILL 60 unshare --pid --fork --mount-proc --kill-child broodd -c "$CONF"
	[[ $output == *"exit code 0"* ]]
}

@test "a Node.js worker exits when it has nothing left to do, unless it waits for messages" {
	need node
	cd "$T"
	: > ends.js
	echo "const s = require('net').createServer().listen(0, '127.0.0.1', () => s.close());" > closes.js
	echo "process.removeAllListeners('message').on('message', () => {}).send('ready');" > waits.js
	echo "require('cluster').worker.on('message', () => {}); process.send('ready');" > member.js
	for script in ends closes waits member; do
		printf '[app:%s]\ncommand = node %s.js\nworkers = 1\nrestart = on-failure\n' $script $script
	done > apps
	printf '[app:dispatched]\ncommand = node closes.js\nworkers = 1\nrestart = on-failure\nbalance = dispatch\n' >> apps
	write_conf < apps
	start_master_unready
	retry_until 60 ready_is 1 waits
	retry_until 60 ready_is 1 member
	before="$(pids waits) $(pids member)"
	for name in ends closes dispatched; do
		retry_until 60 has_exited $name
	done
	[ "$(pids waits) $(pids member)" = "$before" ]
	run ! has_exited waits
	run ! has_exited member
}

@test "a worker can still notify the master after setuid()" {
	need_facility users
	need python3
	chmod 755 "$T" "$RUN_DIR"
	cat > "$T/drops.py" << 'END'
import os, signal, socket
os.setuid(65534)
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
signal.pause()
END
	write_conf << END
[app:web]
command = python3 $T/drops.py
workers = 1
listen = none
ready = notify
END
	start_master
	ready_is 1
}

@test "programs whose privileges no_new_privs denies get the cause and the remedy" {
	need_facility users
	need python3
	open_to_all
	cp /bin/sleep "$T/capable"
	cp /bin/sleep "$T/setuid"
	chmod 4755 "$T/setuid"
	python3 -c 'import os, struct, sys
os.setxattr(sys.argv[1], "security.capability", struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0))' "$T/capable"
	cat > "$T/calls" << 'END'
#!/bin/sh
echo 'sudo: The "no new privileges" flag is set, which prevents sudo from running as root.' >&2
exec sleep 600
END
	chmod 755 "$T/calls" "$T/capable"
	section='[app:%s]\ncommand = %s 600\nworkers = 1\nuser = nobody\nlisten = none\nready = delay:50ms\n'
	for name in capable setuid calls; do
		# shellcheck disable=SC2059
		printf "${section}no_new_privs = yes\n" $name "$T/$name"
	done > "$T/apps"
	# shellcheck disable=SC2059
	printf "${section}no_new_privs = no\n" allowed "$T/calls" >> "$T/apps"
	# A start script finds its node in PATH.
	mkdir -m 755 "$T/bin" && ln "$T/capable" "$T/bin/node"
	printf '#!/bin/sh\nexec node "$@"\n' > "$T/start" && chmod 755 "$T/start"
	# shellcheck disable=SC2059
	printf "${section}no_new_privs = yes\n[env:script]\nPATH = $T/bin\n" script "$T/start" >> "$T/apps"
	write_conf < "$T/apps"
	mark_events
	start_master
	for name in capable setuid calls script; do
		await_event privileges_denied app=$name
	done
	log_has 'allowed.*sudo: The'
	run ! has_event privileges_denied allowed
}

@test "without root, a node with a file capability finds its modules behind a script" {
	need_facility users
	need python3 node
	open_to_all
	install -d -m 755 "$T/bin" "$T/lib"
	install -d -o nobody "$T/own"
	install -m 755 "$(command -v node)" "$T/bin/node"
	python3 -c 'import os, struct, sys
os.setxattr(sys.argv[1], "security.capability", struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0))' "$T/bin/node"
	install -m 644 /dev/null "$T/lib/mine.js"
	printf '#!/bin/sh\nNODE_PATH=%s node -e "require(\\"mine\\"); console.log(\\"found\\")"\n' "$T/lib" > "$T/start"
	chmod 755 "$T/start"
	cd "$T/own"
	as=(setpriv --reuid=nobody --regid=65534 --clear-groups env -i "PATH=$T/bin:$PATH" "HOME=$T/own"
		"BROOD_RUN_DIR=$T/own/run" "BROOD_STATE_DIR=$T/own/state")
	"${as[@]}" "$T/start" || skip "file capabilities have no effect here"
	run "${as[@]}" timeout 60 brood run --single --set restart=never -- "$T/start"
	[[ $output == *found* && $output != *'Cannot find module'* ]]
}

@test "by default, a job can run a setgid program, and only a filter without privileges sets no_new_privs" {
	need_facility users
	open_to_all
	install -d -m 730 -g 4242 "$T/spool"
	install -m 2755 -g 4242 "$(command -v touch)" "$T/enqueue"
	setpriv --reuid=nobody --regid=65534 --clear-groups "$T/enqueue" "$T/spool/alone" ||
		skip "setgid programs have no effect here"
	write_conf <<- END
		[app:job]
		command = $T/enqueue $T/spool/job
		user = nobody
		schedule = @yearly
		[app:web]
		command = sleep 600
		release = $T/enqueue $T/spool/release
		user = nobody
		workers = 1
		ready = delay:50ms
	END
	start_master
	ctl run-now job
	retry_until 20 test -e "$T/spool/job"
	[ -e "$T/spool/release" ]
	ctl describe web --json > described
	if has_facility namespaces || json_holds '[.. | .added? | objects][0].filter == []' < described; then
		grep -x $'NoNewPrivs:\t0' "/proc/$(ctl pid web.0)/status"
	else
		grep -x $'NoNewPrivs:\t1' "/proc/$(ctl pid web.0)/status"
	fi
}

is_replaced() {
	local pid

	ready_is 2 || return 1
	for pid in $(pids); do
		[[ " $1 " != *" $pid "* ]] || return 1
	done
}

@test "workers that outlive the keeper are replaced, also one that was starting, but no one-off job" {
	need python3
	cd "$T"
	cat > app.py << END
import os, socket, time
server = socket.create_server(("127.0.0.1", $PORT))
open("bound" + os.environ["BROOD_SLOT"], "w").close()
while os.environ["BROOD_SLOT"] == "1" and not os.path.exists("go"):
    time.sleep(0.05)
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
while True:
    server.accept()[0].close()
END
	write_conf << END
[app:web]
command = python3 -S app.py
workers = 2
listen = 127.0.0.1:$PORT
ready = notify
[app:once]
command = sleep 600
workers = 1
listen = none
restart = on-failure
ready = delay:50ms
END
	start_master_unready
	retry_until 20 ready_is 1
	retry_until 20 ready_is 1 once
	retry_until 20 test -e bound1
	before=$(pids) job=$(pids once)
	kill -KILL "$(pgrep -P "$MASTER" -f 'broodd: keeper')"
	log_has 'the keeper exited'
	touch go
	retry_until 60 is_replaced "$before"
	[ "$(pids once)" = "$job" ]
}

@test "a server that refuses to share its PID file is told what to run" {
	write_conf << 'END'
[app:web]
command = sh -c 'echo "A server is already running. Check tmp/pids/server.pid." >&2; exit 1'
workers = 1
restart = never
END
	launch_master
	log_has 'run `bundle exec puma`'
}

@test "a program that is not dumpable gets the cause, and a remedy that works" {
	local start=(brood start -a web -n 1 -l "127.0.0.1:$PORT" --set restart_limit=1/1m)

	need python3 setpriv
	cd "$T"
	cat > app.py << END
import ctypes, http.server as h
ctypes.CDLL(None).prctl(4, ctypes.c_ulong(0))  # PR_SET_DUMPABLE
h.HTTPServer(("127.0.0.1", $PORT), h.SimpleHTTPRequestHandler).serve_forever()
END
	[ "$(id -u)" != 0 ] || start=(setpriv --bounding-set -sys_ptrace "${start[@]}")
	run -1 "${start[@]}" -- python3 app.py
	[[ $output == *'not dumpable'*'take = bind'* ]]
	"${start[@]}" --set take=bind -- python3 app.py
	answers
	brood delete web
}

@test "a known server keeps its defaults behind npm start" {
	mkdir "$T/bin" "$T/flows"
	printf '#!/bin/sh\n' > "$T/bin/npm"
	chmod +x "$T/bin/npm"
	echo '{"scripts": {"start": "NODE_ENV=production node-red -u ."}}' > "$T/flows/package.json"
	write_conf << END
[app:web]
command = npm start
directory = $T/flows
END
	PATH=$T/bin:$PATH run -0 broodd -T -c "$CONF"
	grep -qx 'workers = 1' <<< "$output"
	grep -qx 'handover = after' <<< "$output"
}

@test "an app without a socket gets no LISTEN_ variables, and PWD names its directory" {
	mkdir elsewhere
	NAME=web
	brood start -a web -l none --set directory=elsewhere --set ready=delay:1ms -- sleep 600
	pid=$(pids)
	retry_until 20 grep -q BROOD_APP "/proc/$pid/environ"
	[ "$(grep -zE '^(LISTEN_|BROOD_PID|PWD)' "/proc/$pid/environ" | sort -z | xargs -0)" = \
		"BROOD_PID=$pid PWD=$T/elsewhere" ]
	ctl shutdown
}

@test "a worker of another user can open /dev/stdout" {
	need_facility users
	open_to_all
	write_conf << END
[app:web]
command = sh -c 'echo "by its" name > /dev/stdout; exec sleep 600'
user = nobody
workers = 1
ready = delay:1ms
END
	start_master
	log_has 'by its name'
}

has_status() {
	ctl describe web --json | grep -qF "$1"
}

@test "the server behind a wrapper may say that it is stopping, and a program that it starts may not" {
	need python3
	cat > app.py << 'END'
import os, signal, socket
def notify(text):
    socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(text, os.environ["NOTIFY_SOCKET"])
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
print(os.getpid(), file=open("server", "w"), flush=True)
notify(b"READY=1")
signal.sigwait({signal.SIGUSR1})
if os.fork() == 0:
    for text in b"READY=1", b"STOPPING=1", b"STATUS=the child is done":
        notify(text)
    os._exit(0)
signal.sigwait({signal.SIGUSR1})
notify(b"STOPPING=1")
signal.pause()
END
	write_conf << END
[app:web]
command = sh -c 'python3 $T/app.py; echo ended'
directory = $T
workers = 1
ready = notify
stop_timeout = 1s
END
	start_master
	before=$(pids) server=$(cat server)
	ctl upgrade
	kill -USR1 "$server"
	retry_until 20 has_status 'the child is done'
	[ "$(pids)" = "$before" ]
	kill -USR1 "$server"
	log_has 'draining on its own'
}
