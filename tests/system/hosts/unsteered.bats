# Without CAP_BPF on an older kernel, an app's workers share one socket. Reloads still wait for requests, and
# still check the new release. BROOD_STEER_SWAP=no gives the same on any kernel.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need curl jq python3
	export BROOD_STEER_SWAP=no
	cat > server.py << END
import os, signal, socket, sys, time
status = open("status").read().strip()
if "graceful" in sys.argv:
    signal.signal(signal.SIGTERM, lambda *_: open("signaled", "w").close())
listener = socket.socket(fileno=3) if "inherit" in sys.argv else socket.create_server(("127.0.0.1", $PORT))
if status == "deaf":
    signal.pause()
while not os.path.exists("signaled"):
    with listener.accept()[0] as client:
        request = client.recv(4096)
        if b"/slow" in request:
            open("working", "w").close()
            while os.path.exists("working"):
                time.sleep(0.02)
        if request:
            client.sendall(f"HTTP/1.0 {status} X\r\n\r\n{status}".encode())
END
	echo 200 > status
}

# web_conf ARGUMENT [KEY...]
web_conf() {
	write_conf < <(printf '%s\n' '[app:web]' "command = python3 server.py $1" "directory = $T" \
		'stop_timeout = 1h' "${@:2}")
}

start_slow_request() {
	curl -s --max-time 120 "http://127.0.0.1:$PORT/slow" > answer 3>&- &
	CLIENT=$!
	PIDS+=("$CLIENT")
	retry_until 20 test -e working
}

finish_slow_request() {
	rm working
	wait "$CLIENT"
	[ "$(< answer)" = 200 ]
}

only_answer_is() {
	for _ in {1..8}; do
		[ "$(curl -s --max-time 20 "http://127.0.0.1:$PORT/")" = "$1" ] || return 1
	done
}

@test "a server without a graceful shutdown finishes its request before it gets the stop signal" {
	web_conf '' 'workers = 2' 'ready = http:/'
	start_master
	old=("$(slot_pid 0)" "$(slot_pid 1)")
	start_slow_request
	ctl stop web --no-wait
	# Both workers begin to drain together, and the idle one exits.
	one_has_ended() { ended "${old[0]}" || ended "${old[1]}"; }
	retry_until 60 one_has_ended
	finish_slow_request
	stop_master
}

@test "a shutdown does not wait for half of stop_timeout, since a worker may never be idle" {
	web_conf '' 'workers = 1' 'ready = http:/'
	start_master
	start_slow_request
	stop_master
}

@test "a server that handles its stop signal gets it during a request" {
	web_conf graceful 'workers = 1' 'ready = http:/'
	start_master
	start_slow_request
	kill -TERM "$MASTER"
	retry_until 20 test -e signaled
	finish_slow_request
	wait_master
}

@test "the old workers do not pass the check of a release that answers 500" {
	web_conf '' 'workers = 2' 'ready = http:/'
	start_master
	echo 500 > status
	run -1 ctl reload web
	[[ $output == *"not ready"*"500 X"* ]]
	retry_until 20 only_answer_is 200
	stop_master
}

@test "old workers that answer 500 do not fail the check of their repair" {
	echo 500 > status
	web_conf inherit 'workers = 2' "listen = 127.0.0.1:$PORT"
	start_master
	echo 200 > status
	web_conf inherit 'workers = 2' "listen = 127.0.0.1:$PORT" 'ready = http:/'
	ctl reload web
	stop_master
	log_count_is 'ready after .* \(http\)' 2
	run ! logged '500 X'
}

@test "a worker that no check reaches is assumed to be ready, with a warning" {
	echo deaf > status
	web_conf inherit 'workers = 1' "listen = 127.0.0.1:$PORT" 'ready = http:/' 'ready_timeout = 1s'
	start_master
	log_has 'warn.*no check reached it'
	stop_master
}

@test "a metrics port that opens first does not fail the check" {
	free_port
	cat - server.py > both.py <<- END
		import http.server, threading
		metrics = http.server.HTTPServer(("127.0.0.1", $PORT), http.server.BaseHTTPRequestHandler)
		threading.Thread(target=metrics.serve_forever).start()
	END
	mv both.py server.py
	web_conf '' 'workers = 1' 'ready = http:/'
	start_master
	all_ready
	stop_master
}
