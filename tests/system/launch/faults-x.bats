# Faults of the surroundings, X1 to X7: planted files, rights, what a launcher hands down, and
# containers in which half of the system is missing.

load ../../lib/common

web_conf() {
	write_conf << END
${MASTER_KEYS:-}
[app:web]
command = badworker $*
workers = 1
listen = 127.0.0.1:$PORT
ready = notify
${MORE:-}
END
}

app() {
	json_of ".apps[0].$1" status
}

app_is() {
	[ "$(app "$1")" = "$2" ]
}

worker_pid() {
	app 'slots[0].worker.pid'
}

replaced() {
	[ "$(app 'slots[0].state')" = serving ] && [ "$(worker_pid)" != "$1" ]
}

fails_with() {
	launch_master
	wait_master
	[ "$MASTER_EXIT" = "$1" ]
	log_has "$2"
}

# ---- X1, X2: what others have put in our way

@test "X1 a run directory that is a link, or that others may write, is refused" {
	web_conf
	mv "$RUN_DIR" "$T/real"
	ln -s "$T/real" "$RUN_DIR"
	fails_with 73 'run: is not a directory \(links are not followed\)'
	rm "$RUN_DIR"
	mv "$T/real" "$RUN_DIR"
	chmod 0777 "$RUN_DIR"
	fails_with 77 'run: the directory is writable by others'
	chmod 0711 "$RUN_DIR"
	mkdir -m 0777 "$T/open"
	sed -i "s|^run_dir = .*|run_dir = $T/open/run|" "$CONF"
	fails_with 77 'open/?: the directory'
}

@test "X1 a run directory of somebody else is refused" {
	need_root
	web_conf
	chown 65534 "$RUN_DIR"
	fails_with 77 'run: is owned by uid 65534'
	chown 0 "$RUN_DIR"
}

@test "X1 a planted lock is not followed" {
	web_conf
	echo precious > "$T/victim"
	ln -s "$T/victim" "$RUN_DIR/brood.lock"
	fails_with 73 'brood.lock: is a symbolic link: remove it'
	rm "$RUN_DIR/brood.lock"
	ln "$T/victim" "$RUN_DIR/brood.lock"
	fails_with 77 'brood.lock: is not a regular file owned by this user'
	rm "$RUN_DIR/brood.lock"
	mkfifo "$RUN_DIR/brood.lock"
	fails_with 77 'brood.lock: is not a regular file owned by this user'
	rm "$RUN_DIR/brood.lock"
	[ "$(cat "$T/victim")" = precious ]
}

@test "X1 what lies at the socket's path and is no socket stays" {
	web_conf
	echo precious > "$RUN_DIR/brood.sock"
	launch_master
	wait_master
	[ "$MASTER_EXIT" = 73 ]
	log_has 'brood.sock'
	[ "$(cat "$RUN_DIR/brood.sock")" = precious ]
	rm "$RUN_DIR/brood.sock"
	ln -s "$T/victim" "$RUN_DIR/brood.sock"
	launch_master
	wait_master
	[ "$MASTER_EXIT" = 73 ]
	[ -L "$RUN_DIR/brood.sock" ]
	[ ! -e "$T/victim" ]
	rm "$RUN_DIR/brood.sock"
}

@test "X1 a planted log is not followed, and root writes none where everybody may" {
	MORE="log = file:$T/logs/web.log" web_conf
	mkdir "$T/logs"
	ln -s "$T/victim" "$T/logs/web.log"
	launch_master
	wait_master
	[ "$MASTER_EXIT" = 73 ]
	log_has 'web.log: is a symbolic link'
	[ ! -e "$T/victim" ]
	rm "$T/logs/web.log"
	echo precious > "$T/victim"
	ln "$T/victim" "$T/logs/web.log"
	fails_with 73 'web.log: has more than one hard link'
	[ "$(cat "$T/victim")" = precious ]
	rm "$T/logs/web.log"
	if [ "$(id -u)" = 0 ]; then
		chmod 0777 "$T/logs"
		fails_with 73 'logs: refusing to log as root in a directory that others can write to'
	fi
}

@test "X2 the number in the lock file is nobody to be signalled" {
	web_conf
	sleep 1000 3>&- &
	stranger=$!
	PIDS+=("$stranger")
	echo "$stranger" > "$RUN_DIR/brood.lock"
	start_master
	echo "$stranger" > "$RUN_DIR/brood.lock"
	ctl reload
	ctl shutdown
	wait_master
	[ "$MASTER_EXIT" = 0 ]
	run_failing ctl shutdown
	kill -0 "$stranger"
}

# ---- X3: giving up rights

@test "X3 a worker of another user has no right left and no way back" {
	need_root
	need setpriv
	open_to_all
	mkdir -m 0777 "$T/dumps"
	MORE=$'user = nobody\nno_new_privs = yes' web_conf --dump "$T/dumps/%s"
	# Groups that the master was started with must not go along.
	setpriv --groups 0,4,27 broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ "$(jq -c .ids "$T/dumps/0")" = \
		'{"uid":[65534,65534,65534],"gid":[65534,65534,65534],"groups":[65534]}' ]
	pid=$(worker_pid)
	for set in CapInh CapPrm CapEff CapAmb; do
		[ "$(sed -n "s/^$set:[[:space:]]*//p" "/proc/$pid/status")" = 0000000000000000 ]
	done
	[ "$(jq .no_new_privs "$T/dumps/0")" = 1 ]
	[ "$(jq .pdeathsig "$T/dumps/0")" = 15 ]
	[ "$(jq -r '.environment.USER + " " + .environment.HOME' "$T/dumps/0")" = \
		"nobody $(getent passwd nobody | cut -d : -f 6)" ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

# starts_with_only CAPABILITIES: a master of root in a container that has dropped the others.
starts_with_only() {
	: > "$LOG"
	setpriv --inh-caps=-all --bounding-set="-all,$1" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
}

@test "X3 a master that lacks rights for workers of another user says which" {
	need_root
	need setpriv
	open_to_all
	mkfifo -m 0644 "$T/end"
	write_conf <<- END
		[app:web]
		command = sh -c 'read -r _ < $T/end'
		listen = none
		workers = 1
		user = nobody
		restart = never
		ready = delay:50ms
		stop_timeout = 100ms
	END
	starts_with_only +chown
	wait_master
	[ "$MASTER_EXIT" = 78 ]
	log_has 'user = nobody: the master lacks CAP_SETGID, CAP_SETUID'
	starts_with_only +setuid,+setgid,+chown
	log_has 'needs CAP_CHOWN and CAP_KILL to pass sockets to these workers and stop them; it lacks CAP_KILL'
	retry_until 20 master_settled
	await_exec "$(ctl pid web)"
	kill -TERM "$MASTER"
	log_has 'web.0 .*cannot be signaled: .*lacks CAP_KILL'
	echo > "$T/end"
	wait_master
	log_count_is 'cannot be signaled' 1
}

# The worker must not run at all when a step to fewer rights fails, or only pretends to work.
never_runs_when() {
	rm -f "$T/dumps/"*
	: > "$LOG"
	strace -f -q -o /dev/null -e "inject=$1" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	wait_master
	[ "$MASTER_EXIT" = 1 ]
	log_has "$2"
	[ -z "$(ls "$T/dumps")" ]
}

@test "X3 a failing or lying setgroups, setgid or setuid ends the child" {
	need_root
	plain_build_only
	need strace
	chmod 0755 "$T"
	mkdir -m 0777 "$T/dumps"
	MORE="user = nobody
restart_limit = 1/1m" web_conf --dump "$T/dumps/%s"
	never_runs_when setgroups:error=EPERM 'change the group: Operation not permitted'
	never_runs_when setresgid:error=EAGAIN 'change the group: '
	never_runs_when setresgid:retval=0 'change the group: '
	never_runs_when setresuid:error=EAGAIN 'change the user: '
	never_runs_when setresuid:retval=0 'change the user: '
}

@test "X3 where the kernel forbids setgroups nobody runs with the wrong groups" {
	need_root
	need unshare
	unshare -U -r true 2> /dev/null || skip "no user namespaces here"
	mkdir -m 0777 "$T/dumps"
	MORE="user = 0
group = 0
restart_limit = 1/1m" web_conf --dump "$T/dumps/%s"
	unshare -U -r broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	wait_master
	[ "$MASTER_EXIT" != 0 ]
	log_has 'change the group: Operation not permitted'
	[ -z "$(ls "$T/dumps")" ]
}

# ---- X4: what root reads and executes

@test "X4 root takes no configuration, program or directory that others may write" {
	need_root
	mkdir "$T/bin"
	cp "$TOOLS_DIR/badworker" "$T/bin/worker"
	write_conf << END
[app:web]
command = $T/bin/worker
workers = 1
listen = 127.0.0.1:$PORT
END
	for mode in 0666 0664; do
		chmod $mode "$CONF"
		fails_with 78 'is writable by others'
	done
	chmod 0644 "$CONF"
	chown 65534 "$CONF"
	fails_with 78 'is owned by user 65534'
	chown 0 "$CONF"
	chmod 0777 "$T/bin"
	fails_with 78 'bin is world-writable'
	chmod 0755 "$T/bin"
	chmod 0777 "$T/bin/worker"
	fails_with 78 'worker is world-writable'
	chmod 0755 "$T/bin/worker"
	mkdir -m 0777 "$T/work"
	echo "directory = $T/work" >> "$CONF"
	fails_with 78 'work is world-writable'
	chmod 1777 "$T/work"
	start_master
	# Nor at a reload, and what runs goes on.
	chmod 0666 "$CONF"
	run_failing ctl reload
	[[ $output == *"is writable by others"* ]]
	app_is generation 1
	answers
	stop_master
}

@test "X4 root checks the file behind its link, and the environment files of a command line" {
	need_facility users
	web_conf
	install -d -o 65534 theirs
	mv "$CONF" theirs/real.conf
	ln -s "$T/theirs/real.conf" "$CONF"
	fails_with 78 'its directory is owned by user 65534'
	chown 0 theirs
	broodd -t -c "$CONF"

	echo A=1 > theirs/.env
	chown -R 65534:65534 theirs
	job=(timeout 60 brood run -l none --set restart=never --set master.exit_when=all-exited --env-file "$T/theirs/.env" -- true)
	run -78 "${job[@]}"
	[[ $output == *'.env is owned by user 65534'* ]]
	# In that user's own project, root runs what that user wants anyway.
	cd theirs
	chmod g+w . .env
	"${job[@]}"
	chmod o+w .env
	run -78 "${job[@]}"
	[[ $output == *'.env is writable by others'* ]]
}

@test "a dotenv file that expands to more than 2 MiB is refused" {
	printf 'A=%0100000d\n' 0 > .env
	seq -f 'V%g=${A}' 19 >> .env
	MORE=$'dotenv_expand = yes\ndotenv = .env' web_conf
	broodd -t -c "$CONF"
	seq -f 'V%g=${A}' 4000 >> .env
	fails_with 78 '.env:21:1: the values exceed 2 MiB'
}

# ---- X5, X6: what a launcher hands down

@test "X5 what the master inherited is not handed on" {
	web_conf --dump "$T/dump"
	LD_LIBRARY_PATH=/nowhere LD_BIND_NOW=1 LISTEN_FDS=3 LISTEN_PID=1 LISTEN_FDNAMES=a:b:c \
		NOTIFY_SOCKET=/nowhere WATCHDOG_USEC=1000000 WATCHDOG_PID=1 MAINPID=1 SECRET=1 \
		BROOD_SLOT=9 BROOD_APP=forged BROOD_GENERATION=9 BROOD_CHANNEL_FD=0 \
		NODE_CHANNEL_FD=0 NODE_UNIQUE_ID=9 INVOCATION_ID=9 JOURNAL_STREAM=8:9 \
		start_master
	[ "$(jq -r '.environment | keys | map(select(test("^(LD_|WATCHDOG|MAINPID|SECRET|NODE_(CH|UN)|INVOC|JOURNAL)"))) | length' "$T/dump")" = 0 ]
	[ "$(jq -r '.environment | .BROOD_SLOT + .BROOD_APP + .BROOD_GENERATION + .LISTEN_FDS' "$T/dump")" = 0web11 ]
	[ "$(jq -r '.pid == (.environment.LISTEN_PID | tonumber)' "$T/dump")" = true ]
	[[ $(jq -r .environment.NOTIFY_SOCKET "$T/dump") == "$RUN_DIR"/n/* ]]
	stop_master
}

@test "X5 inherit_env hands on what is the launcher's and nothing that is the master's" {
	MORE="inherit_env = yes" web_conf --dump "$T/dump"
	LISTEN_FDS=3 LISTEN_PID=1 LISTEN_FDNAMES=a:b:c NOTIFY_SOCKET=/nowhere WATCHDOG_USEC=1000000 \
		BROOD_SLOT=9 BROOD_CHANNEL_FD=0 NODE_CHANNEL_FD=0 NODE_UNIQUE_ID=9 KEPT=1 start_master
	[ "$(jq -r .environment.KEPT "$T/dump")" = 1 ]
	[ "$(jq -r '.environment | keys | map(select(test("^(WATCHDOG|NODE_(CH|UN))"))) | length' "$T/dump")" = 0 ]
	[ "$(jq -r '.environment | .BROOD_SLOT + .LISTEN_FDS' "$T/dump")" = 01 ]
	[ "$(jq -r .environment.BROOD_CHANNEL_FD "$T/dump")" != 0 ]
	stop_master
}

@test "X6 argc = 0" {
	need python3
	web_conf
	cat > "$T/launch.py" << 'END'
import ctypes, os, sys
libc = ctypes.CDLL(None, use_errno=True)
env = [b"%s=%s" % (k, v) for k, v in os.environb.items()] + [None]
libc.execve(sys.argv[1].encode(), (ctypes.c_char_p * 1)(None), (ctypes.c_char_p * len(env))(*env))
sys.exit(os.strerror(ctypes.get_errno()))
END
	# It reads ./brood.conf then.
	python3 "$T/launch.py" "$(command -v broodd)" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ -z "$MASTER_EXIT" ]
	answers
	stop_master
	[ "$MASTER_EXIT" = 0 ]
	run python3 "$T/launch.py" "$(command -v brood)"
	[ "$status" = 64 ]
}

@test "X6 descriptors 0 to 2 closed" {
	web_conf --dump "$T/dump" --say hello --say-err trouble
	broodd -c "$CONF" <&- >&- 2>&- 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ -z "$MASTER_EXIT" ]
	for fd in 0 1 2; do
		[ "$(readlink "/proc/$MASTER/fd/$fd")" = /dev/null ]
	done
	[ "$(jq -r '.fds["0"].link' "$T/dump")" = /dev/null ]
	[ "$(jq -r '[.fds | to_entries[] | select(.value.listening) | .key] | join(",")' "$T/dump")" = 3 ]
	answers
	says_hello() { ctl logs | grep -q hello; }
	retry_until 20 says_hello
	ctl reload
	stop_master
	[ "$MASTER_EXIT" = 0 ]
	run -78 bash -c 'echo "bad line" > "$1"; exec broodd -c "$1" <&- >&- 2>&-' - "$T/other.conf"
}

@test "X6 whatever the umask is, files are as private as they should be, and it is the workers'" {
	for mask in 0777 0000; do
		MORE="log = file:$T/$mask.log" web_conf --say hello --dump "$T/dump.$mask"
		old=$(umask)
		umask $mask
		launch_master
		umask "$old"
		retry_until 20 master_settled
		[ -z "$MASTER_EXIT" ]
		[ "$(stat -c %a "$RUN_DIR/$NAME.sock")" = 600 ]
		if [ "$(id -u)" = 0 ]; then # the worker may call setuid(), so its socket has a secret name
			[ "$(stat -c %a "$RUN_DIR/n")" = 711 ]
			[ "$(stat -c %a "$RUN_DIR/n/"*)" = 666 ]
			run ! grep -F "$RUN_DIR/n/"* /proc/net/unix
		else
			[ "$(stat -c %a "$RUN_DIR/n/"*)" = 600 ]
		fi
		retry_until 20 test -s "$T/$mask.log"
		[ "$(stat -c %a "$T/$mask.log")" = 640 ]
		chmod 0600 "$T/dump.$mask"
		[ "$(jq -r .umask "$T/dump.$mask")" = "$((mask))" ]
		stop_master
		[ "$MASTER_EXIT" = 0 ]
		[ $((0$(stat -c %a "$RUN_DIR/$NAME.lock") & 0177)) = 0 ]
		rm -rf "$RUN_DIR"
	done
	mkdir "$RUN_DIR"
}

@test "X6 a limit on the size of files ends neither the master nor its logs' writers" {
	MORE="log = file:$T/web.log" web_conf --flood-out 2000
	(
		ulimit -f 8
		exec broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&-
	) &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	retry_until 20 file_is_full
	pid=$(worker_pid)
	answers
	ctl reload
	replaced "$pid"
	app_is generation 2
	answers
	file_is_full
	# A file that has room again says what is missing.
	mv "$T/web.log" "$T/web.log.1"
	kill -USR1 "$MASTER"
	retry_until 20 grep -qs 'lines lost: File too large' "$T/web.log"
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

file_is_full() {
	[ "$(stat -c %s "$T/web.log")" = 8192 ]
}

# ---- X7: containers

# The master as PID 1 of a namespace; INIT is its pid out here. The arguments are a command that
# prepares the namespace and then executes what follows it.
start_as_init() {
	need_root
	need unshare
	MASTER_EXIT=
	unshare -fp --mount-proc "$@" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ -z "$MASTER_EXIT" ]
	read -r INIT < <(children_of "$MASTER")
	PIDS+=("$INIT")
}

stop_init() {
	kill -"${1:-TERM}" "$INIT"
	wait_master "${2:-20}"
}

zombies_inside() {
	local pid n=0

	for pid in $(children_of "$INIT"); do
		if grep -q '^State:[[:space:]]*Z' "/proc/$pid/status" 2> /dev/null; then
			n=$((n + 1))
		fi
	done
	echo "$n"
}

no_zombies() {
	[ "$(zombies_inside)" = 0 ]
}

@test "X7 PID 1 heeds TERM, INT and HUP" {
	web_conf
	start_as_init
	kill -HUP "$INIT"
	retry_until 20 app_is generation 2
	stop_init TERM
	[ "$MASTER_EXIT" = 0 ]
	start_as_init
	stop_init INT
	[ "$MASTER_EXIT" = 0 ]
	start_as_init
	stop_init QUIT
	[ "$MASTER_EXIT" = 0 ]
}

@test "X7 PID 1 heeds a TERM that comes before its handlers" {
	need_root
	need unshare
	need python3
	web_conf
	# The kernel keeps a signal that is blocked, also over an exec, and drops for PID 1 one that is
	# neither blocked nor handled.
	cat > "$T/early.py" << 'END'
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
os.kill(os.getpid(), signal.SIGTERM)
os.execvp(sys.argv[1], sys.argv[1:])
END
	for program in broodd "brood run -n 1 -l none --"; do
		# shellcheck disable=SC2086 # several words
		[ "$program" = broodd ] && set -- broodd -c "$CONF" || set -- $program badworker --no-listen
		unshare -fp --mount-proc python3 "$T/early.py" "$@" >> "$LOG" 2>&1 < /dev/null 3>&- &
		MASTER=$!
		PIDS+=("$MASTER")
		wait_master 20
		log_has 'stopping: graceful'
		: > "$LOG"
	done
}

@test "X7 PID 1 says once that workers may take longer to stop than Docker waits" {
	web_conf
	start_as_init
	log_has 'web: .*docker stop.*--stop-timeout 35'
	stop_init
	: > "$LOG"
	echo 'stop_timeout = 8s' >> "$CONF"
	start_as_init
	stop_init
	run ! logged 'docker stop'
}

@test "X7 PID 1 reaps strangers and lets them live" {
	need nsenter
	web_conf
	start_as_init
	# As docker exec does: its orphans become children of PID 1, none of our workers.
	nsenter -t "$INIT" -p -m sh -c 'sleep 1000 & sleep 1001 & for i in 1 2 3 4 5; do true & done' \
		< /dev/null > /dev/null 2>&1 3>&-
	retry_until 20 strangers_are 2
	retry_until 20 no_zombies
	pid=$(worker_pid)
	ctl kill web.0 KILL
	retry_until 20 replaced "$pid"
	ctl reload
	retry_until 20 strangers_are 2
	stop_init
	[ "$MASTER_EXIT" = 0 ]
}

strangers_are() {
	[ "$(pgrep -c -P "$INIT" -x sleep)" = "$1" ]
}

@test "X7 PID 1 ends when all its workers failed" {
	need_root
	need unshare
	web_conf --exit-before-ready 3
	echo 'restart_limit = 1/1m' >> "$CONF"
	unshare -fp --mount-proc broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	wait_master
	[ "$MASTER_EXIT" = 1 ]
}

# As a container with a read-only root: only the run directory can be written.
read_only_root() {
	cat > "$T/ro" << END
#!/bin/sh
set -e
mount --make-rprivate /
mount -t tmpfs -o mode=0755 tmpfs $RUN_DIR
mount -o remount,bind,ro /
exec "\$@"
END
	chmod +x "$T/ro"
}

@test "X7 a read-only root" {
	need nsenter
	read_only_root
	web_conf
	need_root
	unshare -m "$T/ro" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 answers
	within() {
		nsenter -t "$MASTER" -m "$@"
	}
	retry_until 20 within brood -i "$NAME" status
	within brood -i "$NAME" reload
	run ! within touch "$T/x"
	log_is_calm
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "X7 a log on a read-only root is one clear complaint" {
	need_root
	read_only_root
	MORE="log = file:$T/web.log" web_conf
	unshare -m "$T/ro" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	wait_master
	[ "$MASTER_EXIT" = 73 ]
	retry_until 20 log_count_is 'web.log: Read-only file system' 1
}

@test "X7 no /proc, no control groups: what needs them degrades" {
	local steers

	need_root
	plain_build_only # the sanitizers themselves read /proc
	# With CAP_BPF the master need not know what is in the kernel's lists.
	steers=$(brood doctor --json | jq '[.checks[] | select(.name == "ebpf-steer" and .answer == "ok")] | length')
	cat > "$T/bare" << END
#!/bin/sh
set -e
mount --make-rprivate /
mount -t tmpfs -o ro tmpfs /sys
umount -l /proc
exec "\$@"
END
	chmod +x "$T/bare"
	web_conf --grandchildren 1
	unshare -m "$T/bare" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ -z "$MASTER_EXIT" ]
	answers
	pid=$(worker_pid)
	kill -KILL "$pid"
	retry_until 20 replaced "$pid"
	ctl reload
	ctl status --json > /dev/null
	# One warning for each thing that is missing, and the death.
	retry_until 20 log_count_is ' warn: /proc: ' 1
	retry_until 20 log_count_is ' warn: neither ' $((1 - steers))
	retry_until 20 has_warned $((3 - steers))
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

# has_warned TIMES: not counting warnings about a worker or master that waited for the CPU
has_warned() {
	[ "$(grep -E ' (warn|error)' "$LOG" | grep -Evc 'not accepting connections: |master was suspended')" = "$1" ]
}

@test "X7 a seccomp filter that refuses what it does not know" {
	need python3
	[ "$(uname -m)" = x86_64 ] || skip "the filter is written for x86_64"
	web_conf --dump "$T/dump" --grandchildren 1
	# EPERM, as old container engines answer: close_range, pidfd_open, pidfd_send_signal,
	# clone3, epoll_pwait2, openat2, faccessat2, statx, memfd_create, signalfd4, io_uring.
	cat > "$T/filter.py" << 'END'
import ctypes, os, struct, sys
calls = [436, 434, 424, 435, 441, 437, 439, 332, 319, 289, 425, 426, 427]
code = [(0x20, 0, 0, 0)]
for n in calls:
    code += [(0x15, 0, 1, n), (0x06, 0, 0, 0x00050000 | 1)]
code.append((0x06, 0, 0, 0x7fff0000))
flat = b"".join(struct.pack("HBBI", *c) for c in code)
buf = ctypes.create_string_buffer(flat)
prog = struct.pack("HxxxxxxP", len(code), ctypes.addressof(buf))
libc = ctypes.CDLL(None, use_errno=True)
assert libc.prctl(38, 1, 0, 0, 0) == 0
assert libc.prctl(22, 2, ctypes.c_char_p(prog), 0, 0) == 0, ctypes.get_errno()
os.execvp(sys.argv[1], sys.argv[1:])
END
	python3 "$T/filter.py" broodd -c "$CONF" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ -z "$MASTER_EXIT" ]
	answers
	[ "$(jq -r '.fds | keys | length' "$T/dump")" = 5 ]
	pid=$(worker_pid)
	kill -KILL "$pid"
	retry_until 20 replaced "$pid"
	ctl reload
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}
