# Servers of other people, each started by `brood run -n 2 -- PROGRAM...`, and with
# nothing else: they bind for themselves.

load ../../lib/common
load ../../lib/state

RATE=100 # new connections a second: what slow servers answer beside other tests

setup() {
	common_setup
	plain_build_only
	export PYTHONDONTWRITEBYTECODE=1 GOCACHE=${GOCACHE:-$BATS_FILE_TMPDIR/go} GOFLAGS=-buildvcs=false
	cat > "$T/app.py" << 'END'
async def app(scope, receive, send):
    if scope["type"] == "http":
        await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"3")]})
        await send({"type": "http.response.body", "body": b"ok\n"})
END
}

# run_two PROGRAM...: until two workers of it are ready
run_two() {
	NAME=two
	spawn brood run -i two -a web -n 2 -- "$@"
	retry_until 60 ready_is 2
}

# A server that is busy may look stalled, and then does not count as ready.
healed() {
	[ "$(app_field '.slots[0].state')" = serving ] && [ "$(slot_pid 0)" != "$1" ]
}

# Under new connections: a reload fails none, and the death of a worker only its own.
lives_under_load() {
	local killed

	retry_until 60 answers # a slow program has been taken for a job
	begin_load -d 0 -t 60000 -r $RATE
	run -0 ctl reload
	retry_until 30 left_all
	kill -TERM "$LOAD"
	nothing_lost
	killed=$(slot_pid 0)
	spawn ask_one_at_a_time
	retry_until 20 test -s "$T/asked"
	kill -KILL "$killed"
	retry_until 60 healed "$killed"
	answers
	touch "$T/enough"
	wait "$SPAWNED"
	# one that it had just accepted, at the most
	[ "$(grep -c failed "$T/asked")" -le 1 ]
}

# With concurrent clients, a worker that has waited for the CPU would hold any number of connections.
ask_one_at_a_time() {
	until [ -e "$T/enough" ]; do
		if "$TOOLS_DIR/get" -t 60 "$PORT" / > /dev/null; then echo ok; else echo failed; fi >> "$T/asked"
		sleep 0.02
	done
}

@test "python3 -m http.server" {
	mkdir "$T/pages"
	echo ok > "$T/pages/index.html"
	run_two python3 -m http.server --protocol HTTP/1.1 --directory "$T/pages" --bind 127.0.0.1 "$PORT"
	lives_under_load
}

@test "a static Go program" {
	need go
	cp "$top_srcdir/tests/bench/answer.go" "$T/answer.go"
	CGO_ENABLED=0 go build -o "$T/answer" "$T/answer.go"
	run_two "$T/answer" "$PORT"
	lives_under_load
}

@test "a static Go program in a container that refuses pidfd_getfd()" {
	need go
	cp "$top_srcdir/tests/bench/answer.go" "$T/answer.go"
	CGO_ENABLED=0 go build -o "$T/answer" "$T/answer.go"
	NAME=two
	spawn confine container brood run -i two -a web -n 2 -l "127.0.0.1:$PORT" -- "$T/answer" "$PORT"
	retry_until 60 ready_is 2
	lives_under_load
}

@test "node" {
	need node
	echo "require('http').createServer((q, s) => s.end('ok')).listen($PORT, '127.0.0.1')" > "$T/app.js"
	run_two node "$T/app.js"
	lives_under_load
}

@test "nginx" {
	need nginx
	cat > "$T/nginx.conf" << END
daemon off;
error_log stderr notice;
pid $T/nginx.pid;
events { worker_connections 512; }
http {
	access_log off;
	client_body_temp_path $T/temp;
	proxy_temp_path $T/temp;
	fastcgi_temp_path $T/temp;
	uwsgi_temp_path $T/temp;
	scgi_temp_path $T/temp;
	server { listen 127.0.0.1:$PORT; location / { return 200 "ok\n"; } }
}
END
	run_two nginx -e stderr -c "$T/nginx.conf"
	lives_under_load
}

@test "haproxy" {
	need haproxy
	cat > "$T/haproxy.cfg" << END
defaults
	mode http
	timeout client 30s
	timeout connect 5s
	timeout server 30s
frontend web
	bind 127.0.0.1:$PORT
	http-request return status 200 content-type text/plain string "ok"
END
	run_two haproxy -f "$T/haproxy.cfg"
	lives_under_load
}

@test "java" {
	need java
	cat > "$T/Answer.java" << 'END'
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;

public final class Answer {
	public static void main(String[] args) throws Exception {
		var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);

		server.createContext("/", exchange -> {
			exchange.sendResponseHeaders(200, 3);
			exchange.getResponseBody().write("ok\n".getBytes());
			exchange.close();
		});
		server.start();
	}
}
END
	javac -d "$T" "$T/Answer.java"
	run_two java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$T" Answer "$PORT"
	lives_under_load
}

@test "uvicorn" {
	need uvicorn
	run_two uvicorn --log-level warning --port "$PORT" app:app
	lives_under_load
}

@test "puma" {
	need puma
	printf '%s\n' 'run lambda { |env| [200, {"Content-Length" => "3"}, ["ok\n"]] }' > "$T/config.ru"
	run_two puma -q --bind "tcp://127.0.0.1:$PORT" "$T/config.ru"
	lives_under_load
}

@test "redis-server" {
	local asking killed

	need redis-server
	run_two redis-server --port "$PORT" --save "" --appendonly no
	python3 "$TESTS_DIR/system/programs/keeps_asking.py" "$PORT" $RATE > "$T/asked" 3>&- &
	asking=$!
	PIDS+=("$asking")
	retry_until 20 test -s "$T/asked"
	run -0 ctl reload
	retry_until 30 left_all
	kill -TERM "$asking"
	wait "$asking"
	[[ $(cat "$T/asked") == *" answered, 0 failed" ]]
	killed=$(slot_pid 0)
	kill -KILL "$killed"
	retry_until 30 healed "$killed"
}
