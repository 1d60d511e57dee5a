# Ports belong to the app, whether its program asks for them by Node's cluster protocol or by bind().

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need node curl
	MAIN=$PORT
	free_port
	SECOND=$PORT
	PORT=$MAIN
	# Listens on the addresses in the file "ports", but not while the file "hold" exists.
	cat > app.js << 'END'
const fs = require('fs');
if (fs.existsSync('broken')) process.exit(3);
fs.writeFileSync('loading', '');
(function start() {
	if (fs.existsSync('hold')) return setTimeout(start, 20);
	for (const line of fs.readFileSync('ports', 'utf8').trim().split(/\s+/)) {
		const [host, port] = line.split(':');
		require('http').createServer((q, s) => s.end(`${process.pid}`)).listen(+port, host);
	}
})();
END
	echo "127.0.0.1:$MAIN" > ports
}

# Node.js joins the cluster if it is the command itself, and calls bind() behind a shell.
ADAPTERS=("node app.js" 'sh -c "node app.js; exit"')

# start_web COMMAND [SETTING...]
start_web() {
	printf '%s\n' "[app:web]" "command = $1" "directory = $T" "workers = 2" "min_uptime = 100ms" \
		"${@:2}" | write_conf
	start_master
	retry_until 30 ready_is 2
}

ask() {
	curl -sSf -m 60 "http://127.0.0.1:$1/"
}

# is_refused PORT [SECONDS]
is_refused() {
	local code=0
	curl -s -m "${2:-30}" "http://127.0.0.1:$1/" > /dev/null || code=$?
	[ "$code" = 7 ]
}

# A client is neither answered nor refused.
is_held() {
	run -28 curl -s -m 0.3 "http://127.0.0.1:$1/"
}

@test "a port stays open across a restart, a drain and a crash, and its clients wait" {
	local command client way
	for command in "${ADAPTERS[@]}"; do
		start_web "$command"
		for way in restart resume crash; do
			rm loading
			touch hold
			[ "$way" != resume ] || ctl drain web
			if [ "$way" = crash ]; then
				ctl signal web KILL
				retry_until 30 ready_is 0
			else
				ctl "$way" --no-wait web
			fi
			retry_until 30 test -e loading
			retry_until 30 left_all
			is_held "$MAIN"
			ask "$MAIN" 3>&- &
			client=$!
			rm hold
			wait "$client"
			retry_until 30 ready_is 2
		done
		stop_master
	done
}

@test "a port that the new release does not use is closed, also after an upgrade" {
	local command
	for command in "${ADAPTERS[@]}"; do
		echo "127.0.0.1:$MAIN 127.0.0.1:$SECOND" > ports
		start_web "$command"
		ask "$SECOND"
		echo "127.0.0.1:$MAIN" > ports
		ctl restart web
		ctl upgrade
		retry_until 30 is_refused "$SECOND" 0.3
		ask "$MAIN"
		stop_master
	done
}

@test "a restart may move a port to another host, or change the balance" {
	local command
	for command in "${ADAPTERS[@]}"; do
		echo "127.0.0.1:$MAIN" > ports
		start_web "$command"
		echo "0.0.0.0:$MAIN" > ports
		ctl restart web
		curl -sSf -m 60 "http://127.0.0.2:$MAIN/"
		echo "balance = shared" >> "$CONF"
		ctl restart web
		ask "$MAIN"
		[ "$(json_of '.apps[0].crashes' status)" = 0 ]
		stop_master
	done
}

@test "workers share a second port that listen does not name" {
	local command
	echo "127.0.0.1:$SECOND 127.0.0.1:$MAIN" > ports
	for command in "${ADAPTERS[@]}"; do
		start_web "$command" "listen = 127.0.0.1:$MAIN"
		ask "$SECOND"
		ctl reload web
		retry_until 30 left_all
		ask "$MAIN"
		ask "$SECOND"
		[ "$(json_of '.apps[0].crashes' status)" = 0 ]
		stop_master
	done
}

@test "a port that Node.js workers let the kernel choose survives an upgrade" {
	local port
	echo "127.0.0.1:0" > ports
	start_web "node app.js"
	port=$(json_of '.apps[0].listeners[0].port' status)
	ask "$port"
	ctl upgrade
	ask "$port"
	ctl reload web
	ask "$port"
}

# is_free PORT: another program can have the port, even without SO_REUSEADDR.
is_free() {
	python3 -IS -c 'import socket, sys; socket.socket().bind(("127.0.0.1", int(sys.argv[1])))' "$1"
}

@test "stop frees all ports, also across an upgrade, and start and rollback open them again" {
	need python3
	# An earlier test may have left a connection in TIME-WAIT.
	until is_free "$SECOND" 2> /dev/null; do
		free_port
		SECOND=$PORT
	done
	echo "127.0.0.1:$MAIN 127.0.0.1:$SECOND" > ports
	start_web "node app.js" "listen = 127.0.0.1:$MAIN"
	run -0 ctl stop web
	[[ $output != *"$MAIN"* ]]
	is_refused "$MAIN"
	retry_until 30 is_free "$SECOND"
	ctl upgrade
	is_refused "$MAIN"
	[ "$(app | jq '.listeners | length')" = 0 ]

	echo "stop_timeout = 9s" >> "$CONF" # another release, so that it can be rolled back
	ctl start web
	ask "$MAIN"
	ctl rollback web
	retry_until 30 left_all
	ask "$MAIN"
	ask "$SECOND"
	ctl stop --close web
	is_refused "$MAIN"
	is_refused "$SECOND"
}

@test "a stopped app's port stays closed through every reload, even while another program has it" {
	need python3
	write_conf <<- END
		[app:web]
		command = badworker
		workers = 2
		listen = 127.0.0.1:$MAIN
		[app:off]
		command = badworker
		listen = 127.0.0.1:$SECOND
		autostart = no
	END
	start_master_unready
	retry_until 20 answers "$MAIN"
	is_refused "$SECOND"
	ctl stop web
	ctl reload
	is_refused "$MAIN"
	is_refused "$SECOND"

	spawn python3 -m http.server -b 127.0.0.1 "$MAIN" > /dev/null 2>&1
	retry_until 20 answers "$MAIN"
	sed -i 's/^workers = 2/workers = 3/' "$CONF"
	ctl apply
	ctl reload web
	ctl scale web 4
	ctl upgrade
	run_failing ctl start web
	kill "$SPAWNED"
	retry_until 20 is_refused "$MAIN"

	ctl start web off
	answers "$MAIN"
	answers "$SECOND"
	ctl reload
	answers "$MAIN"
}

@test "a failed deploy leaves a stopped app's port closed" {
	printf '[app:web]\ncommand = badworker\nworkers = 1\nlisten = 127.0.0.1:%s\n' "$MAIN" | write_conf
	start_master
	ctl stop web
	echo 'release = false' >> "$CONF"
	run -1 ctl deploy
	[ "$(json_of '.apps[0].state' status)" = resting ]
	is_refused "$MAIN"
}
