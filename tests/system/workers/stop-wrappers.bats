# How programs are told to stop that are not the worker's own process, or that hold something open:
# behind a shell or npm, with processes of their own, after the death of the master, with idle clients.

load ../../lib/common

# job.py NAME: works until TERM, then takes its time to finish; says in $T/said what it did. With
# CHILDREN=N it has processes of its own, which end when it tells them to.
setup() {
	common_setup
	cat > "$T/job.py" << 'END'
import os, signal, sys, time
name = sys.argv[1]
def say(what):
    with open("said", "a") as f:
        f.write(f"{name} {what}\n")
def work():
    r, w = os.pipe()
    for i in range(int(os.environ.get("CHILDREN", 0))):
        if os.fork() == 0:
            os.close(w)
            signal.signal(signal.SIGTERM, lambda *_: say("child was asked"))
            os.read(r, 1)
            os._exit(0)
    os.close(r)
    return w
def bye(*_):
    say("was asked")
    time.sleep(0.3)
    os.close(tell)
    while True:
        try:
            os.wait()
        except ChildProcessError:
            break
    say("finished")
    print(f"{name}: the last line", flush=True)
    sys.exit(0)
tell = work()
signal.signal(signal.SIGTERM, bye)
say("works")
while True:
    time.sleep(60)
END
}

said() {
	grep -qx "$1" "$T/said"
}

# stops_well NAME [TEXT]: the app's command is $T/start; NAME is asked once and finishes
stops_well() {
	chmod 0755 "$T/start"
	write_conf << END
[app:jobs]
command = $T/start
directory = $T
workers = 1
stop_timeout = 1m
${2:-}
END
	start_master
	retry_until 60 said "$1 works"
	stop_master
	[ "$MASTER_EXIT" = 0 ]
	[ "$(grep -cx "$1 was asked" "$T/said")" = 1 ]
	said "$1 finished"
	logged "$1: the last line"
	log_is_calm
}

@test "the program behind a shell script gets the stop signal and finishes" {
	printf '#!/bin/sh\nexport QUEUE=mail\npython3 job.py a\n' > "$T/start"
	stops_well a
}

@test "of several commands the one that runs finishes, and the next one never starts" {
	printf '#!/bin/sh\nsh -c "true; python3 job.py a && python3 job.py b"; python3 job.py c\n' > "$T/start"
	stops_well a
	run ! said "b works"
	run ! said "c works"
}

@test "the program behind npm start gets the stop signal and finishes" {
	need npm
	printf '{"name":"jobs","version":"1.0.0","scripts":{"start":"python3 job.py a && echo over"}}' \
		> "$T/package.json"
	printf '#!/bin/sh\nnpm start\n' > "$T/start"
	stops_well a "take = fds"
}

@test "processes of a server behind a shell are left to the server" {
	printf '#!/bin/sh\nexport CHILDREN=3\npython3 job.py a\n' > "$T/start"
	stops_well a
	run ! said "a child was asked"
}

@test "what reads the output of a program gets all of it" {
	printf '#!/bin/sh\npython3 job.py a | while read -r line; do sleep 0.2; echo "<$line>"; done\n' > "$T/start"
	stops_well a
	logged '<a: the last line>'
}

@test "a program that does not heed the signal is killed when the stop timeout is over" {
	printf '#!/bin/sh\nbadworker --no-listen --ignore TERM,ABRT\n' > "$T/start"
	chmod 0755 "$T/start"
	write_conf << END
[app:jobs]
command = $T/start
workers = 1
ready = notify
stop_timeout = 300ms
abort_timeout = 100ms
END
	start_master
	stop_master
	[ "$MASTER_EXIT" = 0 ]
	logged 'jobs\.0 .*left 1 process running'
	logged 'jobs\.0 .*still running; sending SIGKILL'
}

@test "after a crash the port is free before the next worker opens it" {
	cat > "$T/start" << END
#!/bin/sh
echo \$\$ > shell
python3 -u -c '
import http.server, signal, sys, time
def bye(*_):
    time.sleep(0.5)
    sys.exit(0)
signal.signal(signal.SIGTERM, bye)
http.server.HTTPServer(("127.0.0.1", $PORT), http.server.SimpleHTTPRequestHandler).serve_forever()'
END
	chmod 0755 "$T/start"
	write_conf << END
[app:web]
command = $T/start
directory = $T
workers = 1
END
	start_master
	retry_until 20 answers
	old=$(< "$T/shell")
	kill -KILL "$old"
	another() { [ "$(< "$T/shell")" != "$old" ] && answers; }
	retry_until 20 another
	run ! logged 'Address already in use'
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "a program behind a shell does not keep the port from the next master" {
	printf '#!/bin/sh\npython3 job.py a\n' > "$T/start"
	chmod 0755 "$T/start"
	write_conf << END
[app:web]
command = $T/start
directory = $T
workers = 1
listen = 127.0.0.1:$PORT
END
	start_master_unready
	retry_until 20 said "a works"
	kill -KILL "$MASTER"
	wait_master
	start_master_unready
	retry_until 20 log_count_is 'web\.0 .*starting: started' 2
	log_has 'the previous master was killed'
	said "a finished"
	[ "$(grep -cx "a was asked" "$T/said")" = 1 ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "after the death of a master, a process without its environment gets the stop signal of its app" {
	cat > "$T/child" << END
#!/bin/sh
trap 'echo told > $T/told; exit' USR1
echo works
while :; do sleep 0.1; done
END
	printf '#!/bin/sh\nenv -i PATH="$PATH" %s\ntrue\n' "$T/child" > "$T/start"
	chmod 0755 "$T/child" "$T/start"
	write_conf << END
[app:web]
command = $T/start
workers = 1
stop_signal = USR1
END
	start_master_unready
	retry_until 20 logged 'web.* works'
	kill -KILL "$MASTER"
	wait_master
	start_master_unready
	retry_until 20 log_count_is 'web\.0 .*starting: started' 2
	[ -e "$T/told" ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

# As a program does that deploys others.
@test "a master that a worker starts in the background outlives the worker" {
	local places=("BROOD_RUN_DIR=$T/inner" "BROOD_STATE_DIR=$T/inner-state")

	printf '#!/bin/sh\n%s exec %s start -a inner -l none -- sleep 1000\n' "${places[*]}" "$(type -P brood)" > "$T/deploy"
	chmod 0755 "$T/deploy"
	write_conf << END
[app:deploy]
command = $T/deploy
workers = 1
restart = never
listen = none
ready = delay:1m

[app:other]
command = sleep 1000
workers = 1
END
	launch_master
	retry_until 20 logged 'deploy\.0 .*exit 0'
	env "${places[@]}" brood shutdown -i inner
	run ! logged 'left .* behind'
	stop_master
}

@test "a Node program that closes its server on the stop signal ends at once" {
	need node
	cat > "$T/app.js" << 'END'
const server = require('http').createServer((q, s) => s.end('hello')).listen(process.env.PORT);
process.on('SIGTERM', () => server.close((e) => console.log('closed', e ? e.code : 'well')));
server.on('listening', () => console.log('serves'));
END
	for balance in even dispatch; do
		write_conf << END
[app:web]
command = node $T/app.js
workers = 2
balance = $balance
[env:web]
PORT = $PORT
END
		: > "$LOG"
		start_master
		retry_until 20 log_count_is '^web.[01] . serves$' 2
		kill -INT "$MASTER"
		wait_master
		[ "$MASTER_EXIT" = 0 ]
		log_count_is 'closed well' 2
		run ! logged SIGKILL
	done
}

# The program behaves like a JVM: after the stop signal it answers no request, and keeps its
# connections open until it ends. A request that a client sends at the moment when its connection is
# closed fails at once; the client may send it again, so this test does not count it as lost.
@test "no idle client sends a request to a worker that ends slowly" {
	cat > "$T/app.py" << 'END'
import http.server, os, signal, socket, threading, time
gone = False
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def log_message(self, *args): pass
    def do_GET(self):
        while gone:
            open("swallowed", "w").close()
            time.sleep(1)
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"ok")
def bye(*_):
    global gone
    gone = True
    time.sleep(2)
    os._exit(143)
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, bind_and_activate=False)
server.socket = socket.socket(fileno=3)
signal.signal(signal.SIGTERM, bye)
threading.Thread(target=server.serve_forever, daemon=True).start()
while True:
    signal.pause()
END
	cat > "$T/clients.py" << 'END'
import http.client, os, select, sys, threading, time
lost = []
def client():
    c = None
    while not os.path.exists("enough"):
        if c and c.sock and select.select([c.sock], [], [], 0)[0]:
            c.close()
            c = None
        c = c or http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=20)
        try:
            c.request("GET", "/")
            c.getresponse().read()
            open("answered", "w").close()
        except Exception as e:
            if isinstance(e, TimeoutError):
                lost.append(repr(e))
            c = None
        time.sleep(0.02)
threads = [threading.Thread(target=client) for _ in range(4)]
for t in threads: t.start()
for t in threads: t.join()
print(len(lost), *lost, file=open("lost", "w"))
END
	write_conf << END
[app:web]
command = python3 $T/app.py
directory = $T
workers = 2
listen = 127.0.0.1:$PORT
drain = quiet
END
	start_master
	spawn python3 "$T/clients.py" "$PORT"
	retry_until 20 test -e "$T/answered"
	for _ in 1 2 3; do
		run -0 ctl reload
	done
	: > "$T/enough"
	retry_until 20 test -s "$T/lost"
	[ "$(< "$T/lost")" = 0 ]
	[ ! -e "$T/swallowed" ]
	stop_master
}

@test "a drain closes an idle connection while another one is still busy" {
	cat > "$T/app.py" << 'END'
import http.server, os, socket, time
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        while self.path == "/busy" and not os.path.exists("finish"):
            open("busy", "w").close()
            time.sleep(0.1)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n")
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, bind_and_activate=False)
server.socket = socket.socket(fileno=3)
server.serve_forever()
END
	write_conf << END
[app:web]
command = python3 $T/app.py
directory = $T
workers = 1
listen = 127.0.0.1:$PORT
stop_timeout = 1h
END
	start_master
	exec {idle}<> "/dev/tcp/127.0.0.1/$PORT" {busy}<> "/dev/tcp/127.0.0.1/$PORT"
	# The builtin would send each line separately.
	env printf 'GET / HTTP/1.1\r\nHost: x\r\n\r\n' >&"$idle"
	read -r -t 20 -u "$idle" answer
	env printf 'GET /busy HTTP/1.1\r\nHost: x\r\n\r\n' >&"$busy"
	retry_until 20 test -e "$T/busy"
	ctl reload --no-wait
	run timeout 60 cat <&"$idle"
	touch "$T/finish"
	[ "$status" = 0 ]
	read -r -t 20 -u "$busy" answer
	[[ $answer == *" 200 "* ]]
	exec {idle}>&- {busy}>&-
}

# Python runs handlers in the main thread only, and a signal that another thread takes does not end its pause().
@test "after its idle connections are closed, a threaded worker gets the stop signal in its main thread" {
	need python3
	cat > "$T/app.py" << 'END'
import os, signal, socket, sys, threading
def stop(*_):
    open("asked", "w").close()
    os._exit(0)
def serve():
    while True:
        with s.accept()[0] as c:
            while c.recv(100):
                c.sendall(b"ok\n")
signal.signal(signal.SIGTERM, stop)
s = socket.socket(fileno=3)
s.setblocking(True)
for _ in range(4):
    threading.Thread(target=serve).start()
os.nice(10) # the other threads resume first
signal.pause()
END
	write_conf << END
[app:web]
command = python3 $T/app.py
directory = $T
workers = 1
listen = 127.0.0.1:$PORT
drain = quiet
stop_timeout = 1m
END
	start_master
	for _ in 1 2 3; do
		rm -f "$T/asked"
		exec {client}<> "/dev/tcp/127.0.0.1/$PORT"
		echo hello >&"$client"
		read -r -t 20 <&"$client"
		ctl reload
		retry_until 20 test -e "$T/asked"
		exec {client}>&-
	done
	stop_master
}

# A queue whose client waits for the next job. On its stop signal the server saves its data, which takes a while.
queue_server() {
	cat > "$T/queue.py" << 'END'
import os, signal, socket, sys, time

def stop(*_):
    time.sleep(3)
    open(sys.argv[2], "w").close()
    os._exit(0)

signal.signal(signal.SIGTERM, stop)
s = socket.create_server(("127.0.0.1", int(sys.argv[1])))
clients = []
while True:
    c = s.accept()[0]
    clients.append(c)
    if c.recv(100):
        print("waits for a job", flush=True)
END
}

@test "a server whose clients always wait for something gets its stop signal with time to save" {
	local client

	queue_server
	write_conf << END
[app:queue]
command = python3 $T/queue.py $PORT $T/saved
workers = 1
handover = after
stop_timeout = 10m
END
	start_master
	retry_until 20 logged 'queue\.0 .*ready after'
	exec {client}<> "/dev/tcp/127.0.0.1/$PORT"
	printf 'next\n' >&"$client"
	retry_until 20 logged 'waits for a job'
	stop_master 60
	[ "$MASTER_EXIT" = 0 ]
	[ -e "$T/saved" ]
	log_has 'requests are still in flight; sending the stop signal so that the program'
	exec {client}>&-
}

@test "a libbrood worker that drains waits for a first request that a slow network loses twice" {
	need python3 ss
	slowlink -- true || skip "this machine allows no network namespace with a TUN device"
	cat > "$T/silent.py" << 'END'
import socket, subprocess, sys, time
master = subprocess.Popen(["broodd", "-c", sys.argv[1]])
def wait_for(command):
    deadline = time.monotonic() + 20
    while subprocess.run(command, shell=True, capture_output=True).returncode != 0:
        assert time.monotonic() < deadline, command
        time.sleep(0.02)
try:
    wait_for("brood status")
    client = socket.create_connection(("10.77.0.2", 8080), timeout=60)
    wait_for("ss -Htnp state established 'sport = :8080' | grep brood-hello")
finally:
    began = time.monotonic()
    master.terminate()
client.recv(1)
print(int((time.monotonic() - began) * 1000))
client.close()
master.wait()
END
	write_conf << END
[app:web]
command = brood-hello
workers = 1
listen = 0.0.0.0:8080
END
	# Where a round trip can take 100 ms, such a request comes after nearly 3 s.
	waited_ms=$(slowlink -d 50 -j 0 -l 0 -- python3 "$T/silent.py" "$CONF" 2>> "$LOG" 3>&-)
	[ "$waited_ms" -ge 3000 ]
}

@test "a drain gives a distant client a second to continue after the server has spoken" {
	need python3
	slowlink -- true || skip "this machine allows no network namespace with a TUN device"
	cat > "$T/greeter.py" << 'END'
import socket
listener, clients = socket.socket(fileno=3), []
listener.setblocking(True)
while True:
    clients.append(listener.accept()[0])
    if clients[-1].recv(100):
        clients[-1].send(b"continue")
END
	cat > "$T/distant.py" << 'END'
import socket, subprocess, sys, time
master = subprocess.Popen(["broodd", "-c", sys.argv[1]])
try:
    deadline = time.monotonic() + 20
    while subprocess.run(["brood", "status"], capture_output=True).returncode != 0:
        assert time.monotonic() < deadline
        time.sleep(0.02)
    client = socket.create_connection(("10.77.0.2", 8080), timeout=60)
    client.send(b"hello")
    assert client.recv(100) == b"continue"
finally:
    began = time.monotonic()
    master.terminate()
client.recv(1)
print(int((time.monotonic() - began) * 1000))
master.wait()
END
	write_conf << END
[app:web]
command = python3 $T/greeter.py
workers = 1
listen = 0.0.0.0:8080
END
	waited_ms=$(slowlink -d 20 -j 0 -l 0 -- python3 "$T/distant.py" "$CONF" 2>> "$LOG" 3>&-)
	[ "$waited_ms" -ge 1000 ]
}

@test "INT reaches a program below sh -c, which would only wait for it" {
	sed -i 's/SIGTERM/SIGINT/g' "$T/job.py"
	printf '#!/bin/sh\nexec sh -c "python3 job.py below; true"\n' > "$T/start"
	stops_well below 'stop_signal = INT'
}

# stopped_by COMMAND: starts a shell that notes its stop signal, with that stop_command
stopped_by() {
	echo 'trap "echo signaled >> order; exit" TERM; touch up; until [ -e quit ]; do sleep 0.1; done' > job
	write_conf <<- END
		[app:job]
		command = sh job
		directory = $T
		workers = 1
		ready = exec:test -e up
		stop_command = sh -c '$1'
		stop_timeout = ${2:-2m}
	END
	start_master
	worker=$(ctl pid job)
}

@test "stop_command replaces the signal, and the stop waits for it to finish" {
	stopped_by 'touch quit; while [ -e /proc/$MAINPID ]; do sleep 0.1; done; sleep 1; echo $MAINPID >> order'
	ctl stop job
	[ "$(cat order)" = "$worker" ]
	run ! logged 'left 1 process'
}

@test "a worker that outlives its stop_command gets the signal" {
	stopped_by 'echo asked >> order; echo no luck; exit 3'
	ctl stop job
	[ "$(cat order)" = $'asked\nsignaled' ]
	log_has 'stop_command failed: exit 3: no luck'
}

@test "a stop_command that hangs is ended within stop_timeout" {
	stopped_by 'exec sleep 600' 4s
	ctl stop job
	ended "$worker"
	log_has 'stop_command failed: stopped after'
}
