# The alert hooks of brood-howto(7), as printed there, with stand-ins for mail(1) and the paging service.

load ../../lib/common

setup() {
	common_setup
	need jq
}

# start_with_hooks NAME...: web crashes once $T/crash exists, and gives up at the third crash.
start_with_hooks() {
	local name

	write_conf <<- END
		[app:web]
		command = sh -c 'until [ -e $T/crash ]; do sleep 0.1; done; echo no database >&2; exit 1'
		workers = 1
		listen = none
		ready = delay:10ms
		crash_limit = 3/1h
	END
	for name; do
		sed -E -e "/^\[hook:$name\]/,/^command/!d" -e 's/\\e/\\/g' -e "s|/etc/brood|$T|" \
			-e "s|https://[^']*|http://127.0.0.1:$PORT/|" "$top_srcdir/man/brood-howto.7"
	done >> "$CONF"
	start_master
}

has_lines() {
	[ "$(grep -c "$2" "$3")" = "$1" ]
}

@test "crashes are mailed in batches, and do not delay the mail about a failure" {
	mkdir bin
	cat > bin/mail <<- END
		#!/bin/sh
		cat >> $T/bodies
		echo "\$2" >> $T/subjects
	END
	chmod +x bin/mail
	export PATH=$T/bin:$PATH
	start_with_hooks mail crashes
	touch crash
	retry_until 30 has_lines 1 failure subjects
	retry_until 30 has_lines 1 crashes subjects
	grep -q 'no database' bodies
	# Longer than the default pause. A slow machine can only make this miss a fault.
	sleep 11
	has_lines 1 crashes subjects
	stop_master
	retry_until 30 has_lines 3 '^web.0: exit 1' bodies
}

@test "a page is repeated after a dropped connection and after a 503" {
	need curl python3
	export no_proxy=127.0.0.1
	echo secret > pagerduty-key
	cat > pager.py << 'END'
import http.server, socketserver, sys
statuses = [None, 503, 202]
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open("requests", "ab") as file:
            file.write(self.rfile.read(int(self.headers["content-length"])) + b"\n")
        if status := statuses.pop(0):
            self.send_response(status)
            self.end_headers()
socketserver.TCPServer.allow_reuse_address = True
socketserver.TCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
END
	spawn python3 -S pager.py "$PORT"
	start_with_hooks alert
	touch crash
	retry_until 90 has_lines 3 routing_key requests
	json_holds -s '(unique | length == 1) and (.[0] | .routing_key == "secret" and
		(.dedup_key | test("[0-9]Z$")) and (.payload.summary | test("^web.0: .*exit 1")))' requests
}
