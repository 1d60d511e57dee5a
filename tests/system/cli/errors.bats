# What a user can get wrong, one test each: one clear answer that names the place and the remedy, an
# exit code that tells the kind, and what runs goes on untouched. The same at a first start, where
# nothing may be left.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	MAIN_PORT=$PORT
	write_conf << END
[app:web]
command = badworker
listen = 127.0.0.1:$PORT
workers = 2
END
	cp "$CONF" "$T/good"
}

# Starts from the good configuration and notes what runs.
running() {
	cp "$T/good" "$CONF"
	start_master
	before=$(pids)
}

# A failed reload also says what is left on disk.
one_line_and_disk_hint() {
	[ "${#lines[@]}" = 2 ]
	[[ ${lines[1]} == *"a crash or a reboot starts what is on disk" ]]
}

# The answer is one line, with what may follow it as explanation.
one_line() {
	[ "${#lines[@]}" = 1 ] || {
		printf 'more than one line:\n%s\n' "$output"
		return 1
	}
}

ends_well() {
	unchanged "$before"
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "a typo in a key" {
	sed 's/^workers/wokers/' "$T/good" > "$CONF"
	said="brood.conf:7:1: unknown key wokers in \[app:web\]; did you mean workers\?"
	for command in "broodd -t" broodd "brood check" "brood run" "brood start"; do
		refused 78 "$said" $command -c "$CONF"
		one_line
	done
	running
	sed 's/^workers/wokers/' "$T/good" > "$CONF"
	refused 78 "$said" ctl reload
	one_line_and_disk_hint
	ends_well
}

@test "a port in use" {
	free_port
	taken=$PORT
	spawn badworker --port "$taken"
	retry_until 20 answers "$taken"
	said="127.0.0.1:$taken: Address already in use: .* is listening on it; stop it or choose another port"
	sed "s/:$MAIN_PORT/:$taken/" "$T/good" > "$CONF"
	refused 73 "brood.conf:6:10: app web: listen: $said" broodd -c "$CONF"
	refused 73 "brood.conf:6:10: app web: listen: $said" brood start -c "$CONF"
	refused 73 "$said" brood run -l "127.0.0.1:$taken" -- badworker
	refused 73 "$said" brood start -l "127.0.0.1:$taken" -- badworker
	running
	sed "s/:$MAIN_PORT/:$taken/" "$T/good" > "$CONF"
	refused 1 "brood.conf:6:10: app web: listen: $said" ctl reload
	ends_well
	answers "$taken"
}

@test "a missing program" {
	sed 's/badworker/badwroker/' "$T/good" > "$CONF"
	said="brood.conf:5:11: app web: command = badwroker: not found \(PATH "
	for command in "broodd -t" broodd "brood check" "brood run" "brood start"; do
		refused 78 "$said" $command -c "$CONF"
	done
	# as a shell says it
	refused 127 "command = badwroker: not found" brood run -l "127.0.0.1:$PORT" -- badwroker
	refused 127 "command = badwroker: not found" brood start -l "127.0.0.1:$PORT" -- badwroker
	touch "$T/app.js"
	cd "$T"
	refused 127 "use command = node app.js" brood run -l "127.0.0.1:$PORT" -- app.js
	refused 126 "command = $T/good: Permission denied" \
		brood run -l "127.0.0.1:$PORT" -- "$T/good"
	touch job.sh
	refused 126 "\`chmod \+x ./job.sh\`" \
		brood start -l "127.0.0.1:$PORT" -- ./job.sh
	running
	sed 's/badworker/badwroker/' "$T/good" > "$CONF"
	refused 78 "$said" ctl reload
	one_line_and_disk_hint
	ends_well
}

@test "a directory as configuration" {
	for command in "broodd -t" broodd "brood check" "brood run" "brood start"; do
		refused 78 "$T: is a directory; expected a regular file" $command -c "$T"
		one_line
	done
	running
	mv "$CONF" "$T/kept"
	mkdir "$CONF"
	refused 78 "brood.conf: is a directory; expected a regular file" ctl reload
	one_line_and_disk_hint
	ends_well
}

@test "a worker that dies at boot" {
	printf '%s\n' 'restart_delay = 10ms' 'restart_limit = 4/60s' 'workers = 2' > "$T/more"
	sed -e "s/badworker/& --if-file ${T//\//\\/}\/bad --say-err nodatabase --exit-before-ready 3/" \
		-e "/workers/{r $T/more" -e 'd}' "$T/good" > "$CONF"
	cp "$CONF" "$T/good"
	: > "$T/bad"
	refused 1 "not started: web: 2 of 2 slots failed: 4 failed starts.*: exit 3" \
		brood start -c "$CONF"
	[[ $output == *"last words:"*"nodatabase"* ]]
	refused 1 "error: web: 2 of 2 slots failed: 4 failed starts.*: exit 3" \
		brood run -c "$CONF"
	[[ $output == *"web.0 | nodatabase"* ]]
	rm "$T/bad"
	running
	: > "$T/bad"
	refused 1 "brood: web.0: exit 3; the previous version is still running" ctl reload
	[[ $output == *"last words:"*"nodatabase"* ]]
	[[ $output == *"brood why"*"web.0"* ]]
	ends_well
}

@test "a program that ends when its work is done, started like a server" {
	write_conf << END
[app:migrate]
command = echo the tables are up to date
workers = 1
restart_delay = 10ms
restart_limit = 2/60s
END
	refused 1 "not started: migrate: .* exit 0" brood start -c "$CONF"
	[[ $output == *"the tables are up to date"*"--set restart=never"* ]]
}

@test "a full disk under the log" {
	need_root
	need unshare
	write_conf << END
[app:web]
command = badworker --flood-out 2000
listen = 127.0.0.1:$PORT
workers = 2
log = file:$T/small/web.log
END
	mkdir "$T/small"
	# a disk of 64 KiB that only this master sees
	MASTER_EXIT=
	unshare -m -- bash -c "mount -t tmpfs -o size=64k,mode=0711 none '$T/small' &&
		exec broodd -c '$CONF'" >> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 20 master_settled
	[ -z "$MASTER_EXIT" ]
	before=$(pids)
	said="log writer: $T/small/web.log: No space left on device: dropping log lines.*Free up space, or change log"
	retry_until 20 logged "warn: $said"
	ctl events --json | grep -q '"event": *"log_writer"'
	retry_until 20 log_count_is 'dropping log lines' 1
	unchanged "$before"
	# the workers are not held up, and reloads work
	lines=$(app | jq '[.slots[].worker.log_lines] | add')
	more() { [ "$(app | jq '[.slots[].worker.log_lines] | add')" -gt $((lines + 1000)) ]; }
	retry_until 20 more
	ctl reload
	answers
	# room is made, and the file tells what it has missed
	nsenter -t "$MASTER" -m -- truncate -s 0 "$T/small/web.log"
	missed() { nsenter -t "$MASTER" -m -- grep -q 'lost: No space left on device' "$T/small/web.log"; }
	retry_until 20 missed
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "a second start of the same instance" {
	running
	said="brood is already running \(pid $MASTER\); see .brood -i brood status.,.* a different name"
	for command in broodd "brood run"; do
		refused 73 "$said" $command -c "$CONF"
		one_line
	done
	refused 73 "$said.*brood deploy" brood start -c "$CONF"
	refused 73 "$said" brood run -i brood -l "127.0.0.1:$PORT" -- badworker
	refused 1 "an instance named brood is already running \(pid $MASTER\)" \
		brood start -i brood -l "127.0.0.1:$PORT" -- badworker
	[[ $output == *"brood start -i NAME"* ]]
	ends_well
}

@test "start: a server that leaves without serving its address hears how brood finds the port" {
	run brood start -a web -n 2 -l "127.0.0.1:$PORT" -- true
	[ "$status" != 0 ]
	[[ $output == *"the program has to serve 127.0.0.1:$PORT"*take=bind* ]]
	run brood start -a web -n 2 -l "127.0.0.1:$PORT" -- false
	[ "$status" != 0 ]
	[[ $output != *"has to serve"* ]]
}

@test "a script that is not there: refused at once, with the name that may be meant" {
	need node
	echo 'setInterval(() => {}, 1000)' > server.js
	for verb in start run; do
		run -1 brood $verb -- node sever.js
		[[ $output == *"node would not find sever.js"*"did you mean server.js?"* ]]
		[ "${#lines[@]}" = 2 ]
	done
	run_failing brood start sever.js
	[[ $output == *"no such file"*"did you mean server.js?"* ]]
	run -64 brood server.js
	[[ $output == *'`brood run -- node server.js`'* ]]
	run -64 brood nod server.js
	[[ $output == *'`brood run -- nod server.js`'* ]]
}

@test "start: a port that another app of brood has: its name, whoever opens the port" {
	running
	cat > second.py << END
import http.server
http.server.HTTPServer(("127.0.0.1", $PORT), http.server.SimpleHTTPRequestHandler).serve_forever()
END
	free_port # in place of the default offer, 8080
	run_failing brood start --set "offer=127.0.0.1:$PORT" -- python3 second.py
	PORT=$MAIN_PORT
	[[ $output == *"bind: port $PORT: Address already in use"*"port $PORT is used by brood's app web"* ]]
	run_failing brood start -l "127.0.0.1:$PORT" -- python3 second.py
	[[ $output == *"port $PORT is used by brood's app web"* ]]
	ends_well
}

@test "a name with a blank, a state directory that is none: the remedy" {
	run -64 brood start -a "my shop" -- sleep 1000
	[[ $output == *"for instance: -a my-shop"* ]]
	BROOD_STATE_DIR=/dev/null/brood run_failing brood start -l none -- sleep 1000
	[[ $output == *"; set HOME or BROOD_STATE_DIR to a writable directory"* ]]
}
