# Setting one key changes one thing: each app key, alone, on a program that binds its own port.

load ../../lib/common

LANES=12 # settings that are tried at the same time

# Values that change how brood treats sockets or readiness. These have to work.
WORKING=(balance=shared balance=kernel balance=sticky balance=cpu sockets=pairs take=fds
	nonblocking=yes compat=pm2 ready=tcp ready=http:/ ready=listening ready=delay:200ms
	ready=exec:true drain=self drain=quiet probe=http:/ probe=exec:true handover=after
	handover=beside orphans=keep workers=2 release=true no_new_privs=no take=stdin take=bind
	balance=dispatch compat=einhorn compat=server-starter)

setup() {
	common_setup
	need python3
	cat > server.py << 'END'
import os, socket, sys
s = socket.socket()
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(("127.0.0.1", int(sys.argv[1])))
s.listen()
while True:
    with s.accept()[0] as c:
        try:
            if c.recv(4096):
                c.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 10\r\n\r\n%10d" % os.getpid())
        except OSError:
            pass
END
}

# Prints KEY=VALUE for all app keys of the sample file. Where the sample names an account, a program or
# an address, or needs a privilege, the value is one that exists here. OWN stands for the program's port.
sample_settings() {
	sed -n '/^\[app:/,/^#*\[\(env\|hook\)/s/^#\{0,1\}\([a-z_]*\) = /\1=/p' "$top_srcdir/etc/brood.conf" |
		sed -e 's/^listen=.*/listen=127.0.0.1:OWN/; s/^offer=.*/offer=127.0.0.1:OWN/' \
			-e "s/^user=.*/user=$(id -un)/; s/^group=.*/group=$(id -gn)/" \
			-e 's/^release=.*/release=true/; s/^limit_nofile=.*/limit_nofile=256/' \
			-e 's/^limit_core=.*/limit_core=0/'
}

# another_answers PORT ANSWER: an old worker on a shared socket accepts until it has handled its signal.
another_answers() {
	local answer

	answer=$(get / "$1" 2> /dev/null) && [ "$answer" != "$2" ]
}

# try_setting NAME PORT OFFER SETTING: prints "works", "refused" or what went wrong.
try_setting() {
	local before code=0 offer=(--set "offer=127.0.0.1:$3")

	[[ $4 != offer=* ]] || offer=()
	brood start -a "$1" "${offer[@]}" --set "${4/OWN/$2}" -- python3 -S server.py "$2" \
		> "$1.out" 2>&1 || code=$?
	if [[ $code = 78 || $code = 64 ]] && grep -q "${4%%=*}" "$1.out"; then
		echo refused
	elif [ $code != 0 ]; then
		echo "start exited with $code: $(cat "$1.out")"
	elif ! retry_until 20 answers "$2" || ! before=$(get / "$2"); then
		echo "no answer"
	elif ! brood reload "$1" > "$1.out" 2>&1; then
		echo "reload failed: $(cat "$1.out")"
	elif ! retry_until 20 another_answers "$2" "$before"; then
		echo "no new worker answers"
	elif [[ $4 != workers=* && $4 != listen=* ]] &&
		[ "$(brood status "$1" --json | jq '.apps[0].slots | length')" != 1 ]; then
		echo "the number of workers changed"
	else
		echo works
	fi
	brood shutdown -i "$1" > /dev/null 2>&1 || true
}

# try_all SETTING...: writes one line for each to the file "results".
try_all() {
	local settings=("$@") lanes=() lane i own

	for ((lane = 0; lane < LANES; lane++)); do
		free_port
		own=$PORT
		free_port
		for ((i = lane; i < $#; i += LANES)); do
			echo "${settings[i]}: $(try_setting "k$i" "$own" "$PORT" "${settings[i]}")"
		done >> results 3>&- &
		lanes+=("$!")
	done
	wait "${lanes[@]}"
	[ "$(wc -l < results)" -ge $# ]
}

@test "keys about sockets, readiness and draining work with the program's own port" {
	try_all "${WORKING[@]}"
	run ! grep -v ': works$' results
}

@test "every key of the sample file works with the program's own port, or is refused at once" {
	mapfile -t settings < <(sample_settings)
	[ ${#settings[@]} -gt 50 ]
	try_all "${settings[@]}"
	run ! grep -Ev ': (works|refused)$' results
}

@test "ready = http waits for the port, and a release that fails the check is rejected" {
	local own=$PORT

	free_port
	brood start -a web --set "offer=127.0.0.1:$PORT" --set ready=http:/ -- python3 -S server.py "$own"
	before=$(get / "$own")
	sed -i 's/200 OK/500 No/' server.py
	run_failing brood reload web --set ready_timeout=4s
	[[ $output == *"500 No"* ]]
	[ "$(get / "$own")" = "$before" ]
	brood shutdown -i web
}

@test "ready = http sends no request to a later worker that it then abandons" {
	sed -i 's/^s.listen()/time.sleep(0.1); &/; s/^import os/import time, os/; s/ pass$/ open("reset", "w")/' server.py
	write_conf << END
[app:web]
command = python3 -S server.py $PORT
directory = $PWD
workers = 1
ready = http:/
END
	start_master
	ctl scale web 2
	ctl reload web
	[ ! -e reset ]
}

@test "take = stdin waits for a slow program on the offered port, and fails if that is taken" {
	cat > slow.py << 'END'
import socket, time
time.sleep(9) # longer than a silent program keeps an ordinary offer
s = socket.socket(fileno=0)
s.setblocking(True)
while True:
    with s.accept()[0] as c:
        try:
            if c.recv(4096):
                c.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nok")
        except OSError:
            pass
END
	brood start -a web -n 1 --set "offer=127.0.0.1:$PORT" --set take=stdin -- python3 -S slow.py
	[ "$(get /)" = ok ]
	run_failing brood start -a other --set "offer=127.0.0.1:$PORT" --set take=stdin -- python3 -S slow.py
	[[ $output == *"in use"*"choose one with listen"* ]]
	brood shutdown -i web
}
