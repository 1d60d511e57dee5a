# A supervisord.conf, $F, that includes conf.d/*.conf in the current directory.

setup() {
	common_setup
	need jq
	mkdir -p "$T/etc/conf.d" "$T/bin"
	cd "$T/etc" || return
	F=$T/etc/supervisord.conf
	printf '[supervisord]\nlogfile=master.log\nidentifier=shop\n[include]\nfiles=conf.d/*.conf\n' > "$F"
	printf '#!/bin/sh\nexit 127\n' > "$T/bin/systemctl" # as if it were not installed
	chmod +x "$T/bin/systemctl"
	PATH=$T/bin:$PATH
}

teardown() {
	brood shutdown --all
	common_teardown
}

# program NAME [LINE...]: writes conf.d/NAME.conf, with the LINEs from line 4 on
program() {
	printf '%s\n' "[program:$1]" 'command=sleep 1000' startsecs=0 "${@:2}" > "$T/etc/conf.d/$1.conf"
}

# workers_are APP=COUNT...
workers_are() {
	local each

	for each; do
		[ "$(brood pid "${each%=*}" | wc -l)" = "${each#*=}" ] || return
	done
}

has_variable() {
	await_exec "$(brood pid "$1.0")" && brood env "$1.0" | grep -Fx "$2"
}

# runs_in APP DIRECTORY. With startsecs=0, a worker can be ready before it has changed its directory.
runs_in() {
	await_exec "$(brood pid "$1.0")" && [ "/proc/$(brood pid "$1.0")/cwd" -ef "$2" ]
}

# A server on $PORT that answers with the file "version" as it was at its start, or with 503 for "bad".
write_server() {
	need python3
	echo one > version
	cat > "$T/etc/server.py" <<- END
		import contextlib, socket
		body = open("version", "rb").read()
		server = socket.create_server(("127.0.0.1", $PORT))
		while True:
		    with contextlib.suppress(ConnectionError), server.accept()[0] as client:
		        if client.recv(4096):
		            client.sendall(b"HTTP/1.0 %d X\r\n\r\n%s" % (503 if b"bad" in body else 200, body))
	END
	printf '%s\n' '[program:web]' "command=python3 $T/etc/server.py" "$@" > conf.d/web.conf
}

as_nobody() {
	setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups "$@"
}
