# When a database hangs, every view names it first. An app that merely has a database gets no such note.

load ../../lib/common

# start_shop ADDRESS CHILDREN: starts a prefork server, whose idle parent reads a pipe, and its database.
# /query waits while the file "hung" exists, and /poll waits by itself, after a query.
start_shop() {
	local PORT

	need python3 jq
	free_port
	DB=$PORT
	free_port
	PAGE=$PORT
	cat > db.py <<- END
		import os, socketserver, time
		class Query(socketserver.StreamRequestHandler):
		    def handle(self):
		        for _ in self.rfile:
		            while os.path.exists("hung"):
		                time.sleep(0.1)
		            self.wfile.write(b"row")
		server = socketserver.ThreadingTCPServer(("127.0.0.1", $DB), Query)
		open("up", "w")
		server.serve_forever()
	END
	cat > shop.py <<- END
		import os, signal, socket, time
		server = socket.socket(fileno=3)
		server.setblocking(True)
		if all(os.fork() for _ in range($2)):
		    os.read(os.pipe()[0], 1)
		db = socket.create_connection(("127.0.0.1", $DB))
		while True:
		    with server.accept()[0] as client:
		        if request := client.recv(999):
		            time.sleep(0.05)  # The kernel's timestamps are coarse.
		            db.send(b"select\n")
		            db.recv(99)
		            if b"/poll" in request:
		                signal.pause()
		            client.send(b"HTTP/1.0 200 OK\r\n\r\n")
	END
	spawn python3 db.py
	retry_until 20 test -e up
	write_conf <<- END
		[http]
		listen = 127.0.0.1:$PAGE
		[app:jobs]
		command = sh -c 'echo ERROR unrelated; exec sleep 1000'
		listen = none
		workers = 1
		[app:shop]
		command = python3 shop.py
		listen = $1
		take = fds
		workers = 1
		stop_group = yes
		stop_timeout = 1s
	END
	start_master
}

# visit COUNT PATH [OPTION...]
visit() {
	for _ in $(seq "$1"); do
		curl -s "${@:3}" "http://127.0.0.1:$PORT$2" 3>&- &
		PIDS+=("$!")
	done
}

why_holds() {
	without_leak_check ctl why shop --json | json_holds "$1" > /dev/null
}

page_names_database() {
	curl -s "http://127.0.0.1:$PAGE/page.json" |
		json_holds ".apps[1] | .findings[0].kind == \"silent_peer\" and .silent_peer.connections > 0"
}

database_comes_first() {
	retry_until 60 why_holds '.findings[0].kind == "silent_peer"'
	for app in "" shop; do
		run -0 ctl why $app
		[[ ${lines[0]} == "shop: 127.0.0.1:$DB has been silent for "* ]]
		[[ $output != *@(add workers|KILL|watchdog|pipe:)* ]]
	done
	[[ $(ctl ls) == *"127.0.0.1:$DB has been silent"* ]]
	ctl status --json | python3 "$TESTS_DIR/lib/shapes.py" status
	ctl why shop --json | python3 "$TESTS_DIR/lib/shapes.py" why
	retry_until 20 page_names_database
	rm hung
	retry_until 60 why_holds '.findings == []'
	stop_master
}

@test "a hung database comes first, without the remedies for a long queue" {
	start_shop "127.0.0.1:$PORT" 1
	get /query
	touch hung
	visit 4 /query
	retry_until 60 why_holds 'any(.findings[]; .kind == "long_queue")'
	database_comes_first
}

@test "a hung database comes first if every client was accepted" {
	start_shop "127.0.0.1:$PORT" 3
	touch hung
	visit 2 /query
	database_comes_first
}

@test "a hung database comes first if the clients have given up" {
	start_shop "127.0.0.1:$PORT" 1
	touch hung
	visit 4 /query -m 3
	database_comes_first
}

@test "a local database's unread data dates a hang that is older than the worker" {
	start_shop "127.0.0.1:$PORT" 1
	touch hung
	exec {earlier}<> "/dev/tcp/127.0.0.1/$DB"
	head -c 20000 <(yes) >&"$earlier"
	ctl restart shop
	visit 1 /query
	retry_until 60 why_holds '.details.peers[] | .unanswered == 1 and .unread_ms > .waited_ms'
	stop_master
}

@test "a hung database comes first for an app on a UNIX socket" {
	start_shop "unix:$T/shop.sock" 1
	touch hung
	visit 4 /query --unix-socket "$T/shop.sock"
	database_comes_first
}

@test "long polls, an idle pool and one long query are no finding, and why names brood stack" {
	start_shop "127.0.0.1:$PORT" 5
	visit 2 /poll
	retry_until 60 why_holds '.details | .clients.unanswered == 2 and (.peers[] | .unused == 3 and .unanswered == null)'
	touch hung
	visit 1 /query
	retry_until 60 why_holds '.details.peers[] | .unanswered == 1 and .received_ms_ago > 8000'
	why_holds '.findings == []'
	[[ $(ctl why) == *"brood stack shop"* ]]
	ctl stack shop --json | json_holds "[.. | .processes? // empty][0][-1].pid == $(ctl pid shop.0)"
	stop_master
}

@test "a command lists the host's sockets only once" {
	need strace
	start_shop "127.0.0.1:$PORT" 1
	for verb in status metrics why "why shop"; do
		# shellcheck disable=SC2086
		without_leak_check strace -o trace -e trace=socket brood -i "$NAME" $verb
		[ "$(grep -c NETLINK_SOCK_DIAG trace)" = 1 ]
	done
	stop_master
}

# Any listener's queue counts, so this needs a network namespace that no other test uses.
@test "among over 5,000 sockets, ls lists them only if a client is queued" {
	need strace unshare ip
	need_facility namespaces
	ulimit -Sn 5100 || skip "unavailable: 5,100 file descriptors"
	start_shop "127.0.0.1:$PORT" 1
	cat > crowd.py <<- END
		import socket, subprocess
		def lists_connections():
		    subprocess.check_output("strace -o trace -e trace=%network brood -i $NAME ls".split())
		    return "TCP_ESTABLISHED" in open("trace").read()
		subprocess.check_call("ip link set lo up".split())
		crowd = [socket.create_server(("127.0.0.1", 10000 + i)) for i in range(5000)]
		assert lists_connections()
		crowd.append(socket.create_server(("127.0.0.1", 9999)))
		assert not lists_connections()
		crowd.append(socket.create_connection(("127.0.0.1", 9999)))
		assert lists_connections()
	END
	without_leak_check unshare -n python3 crowd.py
	stop_master
}
