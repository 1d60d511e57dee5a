# contrib/examples/notes, built with its own Makefile, against curl, a TLS server and a WebSocket client.

load ../../lib/common
load ../../lib/slots

setup_file() {
	local dir=$BATS_FILE_TMPDIR

	need make node openssl ss
	[ -e /usr/include/wslay/wslay.h ] || need libwslay-dev
	[ -d /usr/share/nodejs/ws ] || need node-ws
	cp "$top_srcdir"/contrib/examples/notes/{Makefile,notes.c} "$dir"
	sed -e "s|^libdir=.*|libdir=$top_builddir/.libs|" -e "s|^includedir=.*|includedir=$top_srcdir/src/libbrood|" \
		"$top_builddir/contrib/brood.pc" > "$dir/brood.pc"
	MAKEFLAGS='' PKG_CONFIG_PATH=$dir make -s -C "$dir" CC="$CC" CFLAGS="$BUILD_CFLAGS -Wall -Wextra -Werror" \
		LDFLAGS="-Wl,-rpath,$top_builddir/.libs $top_srcdir/tests/lib/no_leak_search.c"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=notes \
		-addext subjectAltName=IP:127.0.0.1 -keyout "$dir/key.pem" -out "$dir/cert.pem" 2> /dev/null
}

setup() {
	common_setup
	cd "$T" || return
	URL=http://127.0.0.1:$PORT
	export NODE_PATH=/usr/share/nodejs no_proxy='*'
}

start_notes() {
	PORT=$PORT spawn "$BATS_FILE_TMPDIR/notes"
	NOTES=$SPAWNED
	retry_until 60 responds 200 /notes
}

# Without a master, the sanitizers also search for leaks.
stop_notes() {
	kill -TERM "$NOTES"
	wait "$NOTES"
}

# responds STATUS PATH [CURL-OPTION...]: leaves the response in the files headers and body.
responds() {
	[ "$(curl -s -m 60 -D headers -o body -w '%{http_code}' "${@:3}" "$URL$2")" = "$1" ]
}

add_note() {
	responds 201 /notes -d "{\"text\": \"$1\"}"
}

# follow FILE: a WebSocket client that logs to FILE, and reconnects when it is told that the server is going away.
follow() {
	spawn node -e '
		const WebSocket = require("ws");
		const log = line => require("fs").appendFileSync(process.argv[2], line + "\n");
		(function connect() {
			const ws = new WebSocket(process.argv[1], {origin: process.env.ORIGIN});
			ws.on("open", () => { ws.send("ignored"); ws.ping(); });
			ws.on("pong", () => log("open"));
			ws.on("message", data => log(JSON.parse(data).text));
			ws.on("error", error => log(error.code));
			ws.on("close", code => { log("close " + code); if (code === 1001) connect(); });
		})();' "ws://127.0.0.1:$PORT/live" "$1"
	retry_until 60 ends_with "$1" open
}

ends_with() {
	[ "$(tail -n 1 "$1" 2> /dev/null)" = "$2" ]
}

has_connections() {
	[ "$(ss -Htn state established "sport = :$PORT" | wc -l)" = "$1" ]
}

@test "notes are stored, and survive a restart" {
	start_notes
	add_note "it's \\\"caf\\u00e9\\\""
	add_note second
	stop_notes
	start_notes
	responds 200 /notes/%31
	json_holds --arg text "it's \"café\"" '. == {id: 1, text: $text}' body
	responds 200 /notes
	json_holds 'map(.id) == [2, 1]' body
	responds 200 /notes/2 -I
	responds 404 /notes/3
	responds 404 "/notes/$(printf %030d 1)"
	responds 404 /other
	responds 400 /notes -d '{"text": 1}'
	responds 400 /notes -d '{'
	responds 400 /live
	responds 405 /notes -X PUT
	grep -q '^Allow: GET, HEAD, POST' headers
	grep -q '^Cache-Control: no-store' headers
	stop_notes
}

@test "a WebSocket needs an Upgrade header, and is closed to the pages of other sites" {
	local origin handshake=(-H 'Connection: Upgrade' -H 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==' -m 5)

	start_notes
	responds 400 /live "${handshake[@]}" -H 'Upgrade: h2c'
	for origin in http://evil.example "$URL.evil.example" null; do
		responds 403 /live "${handshake[@]}" -H 'Upgrade: WebSocket' -H "Origin: $origin"
	done
	ORIGIN=$URL follow own
	stop_notes
}

@test "a note is shared over HTTPS, without holding up other requests, and only with a trusted server" {
	local port=$PORT sharing

	free_port
	spawn node -e '
		const fs = require("fs"), dir = process.argv[1];
		const keys = {key: fs.readFileSync(dir + "/key.pem"), cert: fs.readFileSync(dir + "/cert.pem")};
		require("https").createServer(keys, (request, response) => {
			if (fs.existsSync("moved"))
				response.writeHead(301, {Location: "/new"});
			const respond = () => fs.existsSync("go") ? response.end("thanks") : setTimeout(respond, 20);
			request.on("data", data => fs.appendFileSync("shared", data)).on("end", respond);
		}).listen(+process.argv[2], "127.0.0.1", () => fs.writeFileSync("listening", ""));' \
		"$BATS_FILE_TMPDIR" "$PORT"
	export NOTES_WEBHOOK=https://127.0.0.1:$PORT/hook
	PORT=$port
	retry_until 60 test -e listening
	start_notes
	add_note secret
	responds 502 /notes/1/share -X POST
	logged 'webhook: .*certificate'
	[ ! -e shared ]
	stop_notes

	NOTES_CA=$BATS_FILE_TMPDIR/cert.pem start_notes
	spawn curl -sf -m 60 -X POST "$URL/notes/1/share"
	sharing=$SPAWNED
	retry_until 60 test -s shared
	responds 404 /notes/2/share -X POST
	touch go
	wait "$sharing"
	json_holds '. == {id: 1, text: "secret"}' shared
	touch moved
	responds 502 /notes/1/share -X POST
	stop_notes
}

@test "a WebSocket client that dies is forgotten, and the others are told when the server stops" {
	start_notes
	follow killed
	kill -KILL "$SPAWNED"
	follow live
	add_note first
	add_note second
	retry_until 60 ends_with live second
	stop_notes
	retry_until 60 grep -qx 'close 1001' live
}

@test "WebSocket clients get the notes of every worker, before and after a reload" {
	local round client i expected=''

	write_conf <<- END
		[app:web]
		command = $BATS_FILE_TMPDIR/notes
		directory = $T
		listen = 127.0.0.1:$PORT
		workers = 2
		stop_timeout = 1h
	END
	start_master
	follow a
	follow b
	for round in 1 2; do
		expected+="open "
		# Each note has a new connection, so both workers get some.
		for i in {1..12}; do
			add_note "$round.$i"
			expected+="$round.$i "
			retry_until 60 ends_with a "$round.$i"
			retry_until 60 ends_with b "$round.$i"
		done
		[ "$round" = 1 ] || break
		run -0 ctl reload web
		retry_until 60 app_is .leaving 0
		retry_until 60 has_connections 2
		retry_until 60 ends_with a open
		retry_until 60 ends_with b open
	done
	for client in a b; do
		grep -qx 'close 1001' "$client"
		# In a rolling reload, a client may reconnect to another old worker first.
		[ "$(grep -vx 'close 1001' "$client" | uniq | tr '\n' ' ')" = "$expected" ]
	done
	app_is .crashes 0
	stop_master 60
	[ "$MASTER_EXIT" = 0 ]
}

@test "during a reload, the clients of the old worker get the notes that the new one saves" {
	local old i

	write_conf <<- END
		[app:web]
		command = $BATS_FILE_TMPDIR/notes
		directory = $T
		listen = 127.0.0.1:$PORT
		workers = 1
		min_uptime = 1h
	END
	start_master
	old=$(worker 0)
	follow a
	ctl reload web --no-wait
	retry_until 60 slot_is 0 '.leaving[0].pid' "$old"
	for i in 1 2 3; do
		add_note "$i"
		retry_until 20 ends_with a "$i"
	done
	[ "$(tr '\n' ' ' < a)" = "open 1 2 3 " ]
	stop_master 60
}
