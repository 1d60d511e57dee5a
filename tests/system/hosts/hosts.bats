# Several hosts behind one proxy, as contrib/container describes it. Two addresses of this machine stand for
# two hosts.

load ../../lib/common

setup() {
	common_setup
	need haproxy
	PROXY=$PORT
	free_port
	WEB=$PORT
	free_port
	HTTP=$PORT
	PORT=$PROXY
}

# start_host N: the master of 127.0.0.1N
start_host() {
	write_conf "host$1" <<- END
		[http]
		listen = 127.0.0.1$1:$HTTP
		[app:web$1]
		command = $top_builddir/brood-hello
		workers = 2
		listen = 127.0.0.1$1:$WEB
		drain_delay = 5s
	END
	start_master
	HOSTS[$1]=$MASTER
}

start_haproxy() {
	sed -e "s/bind \*:80/bind 127.0.0.1:$PROXY/" -e "s/192\.0\.2\.\([0-9]*\):8080/127.0.0.\1:$WEB/" \
		-e "s/port 9180/port $HTTP/" -e 's/timeout connect.*/&\n\ttimeout check 30s\n\toption log-health-checks/' \
		"$top_srcdir/contrib/container/haproxy.cfg" > "$T/haproxy.cfg"
	spawn haproxy -db -f "$T/haproxy.cfg"
}

# Asks again and again, and notes each request that no host answers.
ask_all_the_time() {
	local page

	until [ -e "$T/enough" ]; do
		page=$(get /)
		[[ $page == *'"app":"web'* ]] || echo "instead of an answer: $page" >> "$T/failures"
	done
}

reaches() {
	[[ $(get /) == *"\"app\":\"web$1\""* ]]
}

@test "a host leaves HAProxy and comes back, and no client notices" {
	start_host 1
	start_host 2
	start_haproxy
	retry_until 20 reaches 1
	retry_until 20 reaches 2
	spawn ask_all_the_time
	client=$SPAWNED
	MASTER=${HOSTS[1]}
	stop_master 60
	[ "$MASTER_EXIT" = 0 ]
	reaches 2
	start_host 1
	retry_until 60 reaches 1
	touch "$T/enough"
	retry_until 60 ended "$client"
	[ ! -e "$T/failures" ] || {
		cat "$T/failures"
		return 1
	}
}

# start_broken_host N APP: a host with the apps web and mail-web, of which APP has failed
start_broken_host() {
	write_conf "host$1" <<- END
		[http]
		listen = 127.0.0.1$1:$HTTP
		[app:mail-web]
		command = sleep 1000
		workers = 1
		listen = none
		restart = never
		[app:web]
		command = brood-hello
		workers = 1
		listen = 127.0.0.1$1:$WEB
		restart = never
		stall_after = 10s
	END
	start_master
	break_app "$1" "$2"
}

break_app() {
	brood -i "host$1" kill "$2.0" KILL
	retry_until 20 is_reported "$1" "$2"
}

is_reported() {
	curl -s "http://127.0.0.1$1:$HTTP/readyz" | grep -q "^$2: "
}

@test "HAProxy drops a host for its web app, but not for a failed queue worker" {
	need curl
	start_broken_host 1 mail-web
	start_broken_host 2 web
	start_haproxy
	log_has 'hosts/web2 failed, reason: Layer7'
	log_has 'hosts/web1 succeeded.* code: 503'
	reaches ''
	# Now the web app's line is not the first.
	break_app 1 web
	log_has 'hosts/web1 is DOWN'
}

# start_blockable_host: two workers. Each request for /block blocks one of them until $T/hold is removed.
start_blockable_host() {
	need curl node
	touch hold
	cat > web.js <<- END
		require('http').createServer((request, response) => {
			while (request.url === '/block' && require('fs').existsSync('$T/hold'))
				Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
			response.end('ok');
		}).listen($WEB);
	END
	write_conf host1 <<- END
		[http]
		listen = 127.0.0.11:$HTTP
		[app:web]
		command = node $T/web.js
		workers = 2
		listen = 127.0.0.11:$WEB
	END
	start_master
}

has_ready() {
	curl -s "http://127.0.0.11:$HTTP/readyz" | grep -q "^web: degraded, $1 of 2 "
}

# block_worker READY: which leaves this many ready
block_worker() {
	spawn curl -s -o /dev/null "http://127.0.0.11:$WEB/block"
	retry_until 30 has_ready "$1"
}

# kubernetes_probe NAME SECONDS: sends the request of that probe in kubernetes.yaml.
kubernetes_probe() {
	local -A ports=([http]=$WEB [state]=$HTTP)
	local path port

	read -r path port < <(awk -v name="$1:" '$1 == name {found = 1} $1 == "path:" {path = $2}
		found && $1 == "port:" {print path, $2; exit}' "$top_srcdir/contrib/container/kubernetes.yaml")
	curl -fs -m "$2" "http://127.0.0.11:${ports[$port]}$path"
}

@test "HAProxy and the Kubernetes probes keep a host until its last worker is blocked" {
	start_blockable_host
	retry_until 30 kubernetes_probe startupProbe 30
	block_worker 1
	start_haproxy
	log_has 'hosts/web1 succeeded.* code: 503'
	log_has 'hosts/web2 is DOWN'
	[ "$(get /)" = ok ]
	kubernetes_probe readinessProbe 30

	block_worker 0
	log_has 'hosts/web1 is DOWN'
	run -28 kubernetes_probe readinessProbe 1
	kubernetes_probe livenessProbe 30

	rm hold
	log_has 'hosts/web1 is UP'
}
