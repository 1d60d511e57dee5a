#!/usr/bin/env bats
# src/broodd/compat/preload.cjs: how Node workers leave. First under Node's own cluster module: the cases of
# tests/node/preload.test.cjs, which all run before the first test. Then with the
# master; and which commands are Node.

load ../../lib/common
load ../../lib/slots

setup_file() {
	command -v node > /dev/null && command -v openssl > /dev/null || return 0
	export PRELOAD=$top_builddir/node-preload.cjs ESM=$top_srcdir/tests/node/app.mjs
	export KEY=$BATS_FILE_TMPDIR/key.pem CERT=$BATS_FILE_TMPDIR/cert.pem
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 \
		-subj /CN=localhost -keyout "$KEY" -out "$CERT" 2> /dev/null
	node "$top_srcdir/tests/node/preload.test.cjs" > "$BATS_FILE_TMPDIR/cases" 2>&1 || :
}

# Only some tests need what common.bash makes for each.
setup() {
	[[ $BATS_TEST_DESCRIPTION != master:* ]] || common_setup
}

teardown() {
	[[ $BATS_TEST_DESCRIPTION != master:* ]] || common_teardown
}

# The case of that name went well.
passed() {
	need node openssl
	grep -qx "ok $1" "$BATS_FILE_TMPDIR/cases" || {
		cat "$BATS_FILE_TMPDIR/cases" >&2
		return 1
	}
}

@test "an idle connection ends by the answer to its next request" {
	passed idle_connection_ends_by_its_next_answer
}

@test "without the preload it is closed, and the request lost" {
	passed without_preload_idle_connection_is_closed
}

@test "the answer to a request that is under way says close" {
	passed request_under_way_is_told
}

@test "close is said whatever the app says, and its other headers stay" {
	passed close_is_said_whatever_the_app_says
}

@test "a client that still sends its request is not cut off" {
	passed client_that_still_sends_is_not_cut_off
}

@test "an early answer says close only if the body came with the headers" {
	passed early_answer_closes_once_the_body_has_come
}

@test "pipelined requests are all answered" {
	passed pipelined_requests_are_all_answered
}

@test "silent connections end after 5 s, an answer may take longer" {
	passed silent_connections_end_after_5_seconds
}

@test "a server that the app closes by itself closes as ever" {
	passed close_by_the_app_is_as_ever
}

@test "several servers: http, https, exclusive, not http" {
	passed several_servers
}

@test "an upgraded connection is left alone" {
	passed upgraded_connection_goes_on
}

@test "HTTP/2 sessions get GOAWAY and finish their streams" {
	passed http2_sessions_are_told
}

@test "an HTTP/2 session that begins during the drain gets GOAWAY after its first stream" {
	passed late_http2_session_ends_after_its_first_stream
}

@test "app, children and threads see NODE_OPTIONS as it was" {
	passed environment_is_as_it_was
}

@test "what is no worker of a cluster is left alone" {
	passed no_worker_no_effect
}

@test "an app of ES modules drains as well" {
	passed esm_app
}

@test "keep-alive clients lose no request while workers are replaced" {
	passed no_request_fails
}

@test "each case has a test" {
	need node
	node "$top_srcdir/tests/node/preload.test.cjs" --list | while read -r name; do
		grep -q "passed $name\$" "$BATS_TEST_FILENAME"
	done
}

# app.js says what it sees of NODE_OPTIONS. web COMMAND < further lines
web() {
	need node
	cat > "$T/app.js" <<- 'END'
		require('http').createServer((request, response) => {
			response.end(`${process.env.NODE_OPTIONS}\n`);
		}).listen(3000);
	END
	write_conf < <(
		printf '[app:web]\ncommand = %s\n' "$1"
		printf 'directory = %s\nlisten = 127.0.0.1:%s?as=3000\nworkers = 2\n' "$T" "$PORT"
		echo 'stall_after = 10s'
		cat
	)
}

busy() {
	"$top_builddir/tests/bench/load" -p "$PORT" -r 50 -k 8 -q 30 -d 0 -u / -t 60000 \
		> "$T/load" 3>&- &
	LOAD=$!
	PIDS+=("$LOAD")
	retry_until 20 load_runs "$LOAD"
}

@test "master: a reload loses no request of keep-alive clients, and needs no signal" {
	web "node app.js" <<- END
		stop_timeout = 60s
		[env:web]
		NODE_OPTIONS = --no-warnings
	END
	start_master
	[ "$(get /)" = --no-warnings ]
	busy
	retry_until 60 app_is '|[.slots[].worker.beat.requests]|add > 100' true
	for _ in 1 2; do
		ctl reload web
		retry_until 60 app_is .leaving 0
	done
	kill -TERM "$LOAD"
	wait "$LOAD" || :
	cat "$T/load"
	json_holds '.new.failed + .kept.failed == 0 and .kept.answered > 20 and .kept.answered == .kept.asked' "$T/load"
	ctl why web --json | json_holds '[.slots[].obituaries[]|select(.cause == "reload")]|
		length == 4 and all(.code == 0)'
	run ! grep -E 'stop signal|KILL' "$LOG"
}

@test "master: node_preload = no, or a file that is not there: the app runs without it" {
	local installed

	web "node app.js" <<< "node_preload = no"
	start_master
	[ "$(get /)" = undefined ]
	stop_master
	# The master looks beside itself, too, and where it would be installed.
	installed=$(grep -aoE '/[[:graph:]]+/brood-hello' "$top_builddir/broodd" | head -n 1)
	[ ! -e "${installed%/*}/node-preload.cjs" ] || skip "brood is installed here"
	mkdir "$T/bin"
	cp "$top_builddir/broodd" "$T/bin/"
	export PATH=$T/bin:$PATH
	free_port
	web "node app.js" < /dev/null
	start_master
	[ "$(get /)" = undefined ]
	log_has 'node_preload = yes, but .*/node-preload.cjs'
}

# Answers of as many processes as the first argument says.
answered_by_all() {
	for _ in {1..20}; do get / "$PORT"; done | sort -u > "$T/answers"
	[ "$(wc -l < "$T/answers")" = "$1" ]
}

@test "master: npm and other wrappers of Node's run as they are, and share the port" {
	local command

	need npm
	web "npm start" <<- END
		[env:web]
		PORT = $PORT
		npm_config_update_notifier = false
	END
	sed -i '/^listen/d' "$CONF"
	cat > "$T/app.js" <<- 'END'
		require('http').createServer((request, response) => {
			response.end(`${process.pid}\n`);
		}).listen(process.env.PORT);
	END
	echo '{"name": "shop", "version": "1.0.0", "scripts": {"start": "A=1 node app.js --flag"}}' \
		> "$T/package.json"
	start_master
	# npm can stay silent until the master considers it ready.
	retry_until 60 answered_by_all 2
	log_has 'npm keeps running as the program'\''s parent; to save memory and join the Node.js.* it directly: node app.js --flag \(with A = 1 under'
	for command in "npm start" "node --watch app.js"; do
		sed -i "s/^command.*/command = $command/" "$CONF"
		busy
		ctl reload web
		retry_until 60 app_is .leaving 0
		kill -TERM "$LOAD"
		wait "$LOAD" || :
		cat "$T/load"
		json_holds '.new.failed + .kept.failed == 0 and .new.answered > 0' "$T/load"
		retry_until 20 answered_by_all 2
	done
	log_is_calm '^[0-9TZ:.-]+ (warn|error)' # npm and Node have warnings of their own
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "master: behind a wrapper, the inspector's port is not taken for the program's" {
	local inspector=$PORT

	free_port
	web "sh -c 'node --inspect=$inspector app.js; true'" < /dev/null
	sed -i '/^listen/d' "$CONF"
	sed -i "s/3000/$PORT/" "$T/app.js"
	start_master
	retry_until 20 answers
	[ "$(app '.listeners|map(.port)|tostring')" = "[$PORT]" ]
	get /
	log_has 'Debugger listening on ws://127.0.0.1:'
}

@test "master: a port that Node opens without the cluster: the log says how to share it" {
	web "node app.js" <<- END
		node_preload = no
		[env:web]
		PORT = $PORT
	END
	sed -i '/^listen/d' "$CONF"
	cat > "$T/app.js" <<- 'END'
		require('http').createServer((request, response) => {
			response.end(`${process.pid}\n`);
		}).listen({port: Number(process.env.PORT), exclusive: true});
	END
	start_master
	retry_until 20 logged "to share it, use listen = \*:$PORT and take = bind"
	stop_master
	sed -i "s/^command.*/&\nlisten = *:$PORT\ntake = bind/" "$CONF"
	start_master
	retry_until 20 answered_by_all 2
	stop_master
}

@test "master: under the permission model of Node 20 the app runs without it" {
	web "$T/node --experimental-permission app.js" < /dev/null
	# Node 18 has no such option.
	cat > "$T/node" <<- 'END'
		#!/bin/sh
		echo "options: <$NODE_OPTIONS>"
		shift
		exec node "$@"
	END
	chmod +x "$T/node"
	start_master
	get /
	log_has 'options: <>'
	run ! logged 'options: <.*preload'
}

@test "master: a program that only npm finds: the error names npx" {
	web "next start" < /dev/null
	mkdir -p "$T/node_modules/.bin"
	printf '#!/bin/sh\n' > "$T/node_modules/.bin/next"
	chmod +x "$T/node_modules/.bin/next"
	run -78 broodd -t -c "$CONF"
	[[ $output == *"command = next: not found: it is a program in node_modules; use command = npx next"* ]]
}

@test "master: a wrapper can't be a worker of the cluster, and the line that can is named" {
	local line

	need npm
	web "npm start" <<< "take = node"
	echo '{"scripts": {"start": "A=1 node app.js --flag"}}' > "$T/package.json"
	run -78 broodd -t -c "$CONF"
	line='npm is itself a Node.js program and would take the worker.s place in the cluster'
	grep -E "app web: command = npm start: $line; use: command = node app.js --flag \(with A = 1 under \[env:APP\]\)\$" <<< "$output"
	run -78 broodd -c "$CONF"
	grep -q "use: command = node app.js" <<< "$output"
	run -78 brood start --set take=node -- npm start
	[[ $output == *'use after "--": node app.js --flag'* ]]
	# pm2 puts the program into the background, where the master would lose it.
	echo '{"scripts": {"bg": "pm2 start app.js"}}' > "$T/package.json"
	run -78 brood start -- npm run bg
	[[ $output == *'use after "--": node app.js'* ]]
	sed -i 's/^command.*/command = node --watch app.js/' "$CONF"
	run -78 broodd -t -c "$CONF"
	grep -q "use: command = node app.js\$" <<< "$output"
	# What runs goes on.
	sed -i 's/^command.*/command = node app.js/' "$CONF"
	start_master
	sed -i 's/^command.*/command = npm start/' "$CONF"
	run -78 ctl reload web
	get /
}

@test "master: a script that is Node by its first line is Node" {
	web ./app.js < /dev/null
	sed -i '1i #!/usr/bin/env node' "$T/app.js"
	chmod +x "$T/app.js"
	start_master
	[ "$(get /)" = undefined ]
}
