# A slot has two sockets, so its third worker starts on that of the first. If the first one is still draining, it
# must not pass the readiness test of the third.

load ../../lib/common

setup() {
	common_setup
	need python3
	# Like gunicorn with threads, this server keeps accepting after its stop signal.
	cat > server.py << 'END'
import contextlib, os, select, signal, socket, sys, threading, time
release = open("release").read().strip()
listener = socket.socket(fileno=3)
listener.setblocking(False)
def serve(client):
    with client, contextlib.suppress(OSError):
        if client.recv(4096):
            client.sendall(f"HTTP/1.0 {500 if release == 'errs' else 200} X\r\n\r\n{release}".encode())
if release == "first":
    signal.signal(signal.SIGTERM, lambda *_: None)
if release == "registers":  # as a Go program does in Listen()
    poller = select.epoll()
    poller.register(listener, select.EPOLLIN | select.EPOLLET)
if release in ("hangs", "registers"):
    time.sleep(3600)
while not (release == "first" and os.path.exists("done")):
    if select.select([listener], [], [], 0.5)[0]:
        with contextlib.suppress(OSError):
            client = listener.accept()[0]
            if "rejects" in sys.argv:
                client.close()
            else:
                threading.Thread(target=serve, args=(client,), daemon=True).start()
END
}

teardown() {
	touch "$T/done"
	common_teardown
}

# release NAME [KEY...]
release() {
	echo "$1" > release
	write_conf < <(printf '%s\n' '[app:web]' "command = python3 server.py ${MANNER:-}" "directory = $T" \
		"listen = 127.0.0.1:$PORT" 'take = fds' 'stop_timeout = 1h' 'max_generations = 9' "${KEYS[@]}" "${@:2}")
}

# leave_first_draining KEY...
leave_first_draining() {
	KEYS=("$@")
	release first
	start_master
	FIRST=$(ctl pid web.0)
	release second
	ctl reload web
}

refuses() {
	release "$1" 'ready_timeout = 4s'
	run -1 ctl reload web
	[[ $output == *"not ready"* ]]
	[ "$(get /)" = second ]
}

accepts_without_waiting() {
	release third
	ctl reload web
	kill -0 "$FIRST"
}

@test "a draining worker does not accept the test connection for its successor" {
	leave_first_draining 'workers = 1'
	refuses hangs
	refuses registers
	accepts_without_waiting
}

@test "a draining worker does not pass the HTTP check for its successor, even after an upgrade" {
	leave_first_draining 'workers = 1' 'ready = http:/'
	ctl upgrade
	refuses errs
	accepts_without_waiting
}

@test "a draining neighbor does not pass the test on the socket of a pair" {
	leave_first_draining 'workers = 2' 'sockets = pairs'
	kill -KILL "$FIRST"
	refuses hangs
	release third
	ctl reload web
}

@test "a server that closes test connections at once becomes ready beside a draining worker" {
	MANNER=rejects
	leave_first_draining 'workers = 1' 'ready = tcp'
	accepts_without_waiting
}
