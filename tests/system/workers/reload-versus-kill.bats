# A reload is never worse than kill -TERM: it loses none of the clients of stopping/clients.py, which
# are in the middle of something. If the program has no handler, the test also shows that a plain
# SIGTERM loses them all.

load ../../lib/common

setup() {
	common_setup
	need python3
	cp "$TESTS_DIR/system"/stopping/* "$T"
	export BROOD_LIBEXEC_DIR=$top_builddir/src/broodd/compat:$top_srcdir/src/broodd/compat
	export PYTHONDONTWRITEBYTECODE=1
}

listens() {
	[ -n "$(ss -Htln "sport = :$1")" ]
}

# begin_clients DIRECTORY KIND PORT: returns when they are busy; their count of losses goes to ./lost.
begin_clients() {
	spawn sh -c "cd $1 && exec python3 $T/clients.py $2 $3 > lost"
	retry_until 60 test -e "$1/busy"
}

# With a proxy, clients connect to another port than the program's.
front_port() {
	FRONT=$PORT
}

# The functions below take KIND and COMMAND, in which @PORT@ stands for the program's port.

# Runs COMMAND without brood. Nothing lets its responses end, so all four clients are waiting.
kill_loses_all() {
	local program

	mkdir "$T/alone"
	spawn sh -c "cd $T/alone && PORT=$PORT exec ${2//@PORT@/$PORT}"
	program=$SPAWNED
	retry_until 60 listens "$PORT"
	begin_clients "$T/alone" "$1" "$PORT"
	kill -TERM "$program"
	wait "$SPAWNED"
	[ "$(< "$T/alone/lost")" = 4 ]
	free_port
}

loses_nothing() {
	mkdir "$T/brood"
	write_conf <<- END
		[app:web]
		command = ${2//@PORT@/$PORT}
		directory = $T/brood
		workers = 1
		stop_timeout = 10m
		[env:web]
		PORT = $PORT
	END
	start_master
	front_port
	begin_clients "$T/brood" "$1" "$FRONT"
	ctl reload
	# The old worker is draining. This is longer than brood waits before it takes a silent
	# connection for idle, so a stop signal that would cut the responses has time to come.
	sleep 1.5
	touch "$T/brood/finish"
	wait "$SPAWNED"
	[ "$(< "$T/brood/lost")" = 0 ]
}

# The handler ran, and server.close() reported no error to it.
has_saved() {
	retry_until 20 grep -qsx yes "$T/brood/saved"
}

uvicorn_command() {
	echo "uvicorn --app-dir $T --lifespan off --port @PORT@ apps:asgi"
}

@test "no handler: a slow request is answered" {
	kill_loses_all request "python3 $T/apps.py plain"
	loses_nothing request "python3 $T/apps.py plain"
}

@test "no handler: a response that keeps flowing is finished" {
	kill_loses_all stream "python3 $T/apps.py plain"
	loses_nothing stream "python3 $T/apps.py plain"
}

@test "gunicorn finishes a stream" {
	need gunicorn
	loses_nothing stream "gunicorn --pythonpath $T --threads 8 --bind 127.0.0.1:@PORT@ apps:wsgi"
}

@test "uvicorn finishes a stream" {
	need uvicorn
	loses_nothing stream "$(uvicorn_command)"
}

@test "uvicorn closes WebSockets with a close frame" {
	need uvicorn
	loses_nothing websocket "$(uvicorn_command)"
}

@test "uvicorn finishes a stream behind nginx with keepalive" {
	need uvicorn nginx
	front_port() {
		local back=$PORT

		free_port
		FRONT=$PORT PORT=$back
		cat > "$T/nginx.$FRONT" <<- END
			daemon off;
			master_process off;
			pid $T/nginx.$FRONT.pid;
			events {}
			http {
				access_log off;
				client_body_temp_path $T/tmp; proxy_temp_path $T/tmp; fastcgi_temp_path $T/tmp;
				uwsgi_temp_path $T/tmp; scgi_temp_path $T/tmp;
				upstream app { server 127.0.0.1:$back; keepalive 8; }
				server {
					listen 127.0.0.1:$FRONT;
					location / {
						proxy_pass http://app;
						proxy_http_version 1.1;
						proxy_set_header Connection "";
						proxy_buffering off;
					}
				}
			}
		END
		spawn nginx -e stderr -c "$T/nginx.$FRONT"
		retry_until 20 listens "$FRONT"
	}
	loses_nothing stream "$(uvicorn_command)"
}

@test "Puma finishes a stream" {
	need puma
	loses_nothing stream "puma --bind tcp://127.0.0.1:@PORT@ --threads 8:8 $T/config.ru"
}

@test "calls that share a connection are all answered" {
	loses_nothing multiplex "python3 $T/apps.py multiplex"
}

@test "Node without a handler: a slow request is answered" {
	need node
	kill_loses_all request "node $T/app.cjs"
	loses_nothing request "node $T/app.cjs"
}

@test "Node with a handler: it runs after the requests, and may close the server" {
	need node
	loses_nothing request "node $T/app.cjs graceful"
	has_saved
}

# The clients give up long before half of stop_timeout is over.
@test "Node with a handler: WebSockets do not delay it" {
	need node
	loses_nothing websocket "node $T/app.cjs graceful"
	has_saved
}

@test "Node with a handler: event streams do not delay it" {
	need node
	loses_nothing events "node $T/app.cjs graceful"
	has_saved
}

@test "Node behind env ends keep-alive connections with a response" {
	need node
	kill_loses_all keepalive "env NODE_ENV=production node $T/app.cjs"
	loses_nothing keepalive "env NODE_ENV=production node $T/app.cjs"
}

@test "Node behind a shell script does the same, and its handler runs" {
	need node
	printf '#!/bin/sh\nexec node %s graceful\n' "$T/app.cjs" > "$T/start"
	chmod 0755 "$T/start"
	loses_nothing keepalive "$T/start"
	has_saved
}

@test "Node behind npm start does the same" {
	need node npm
	printf '{"scripts": {"start": "exec node app.cjs"}}\n' > "$T/package.json"
	export npm_config_update_notifier=false
	loses_nothing keepalive "npm start"
}
