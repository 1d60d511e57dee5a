# Several hosts behind one proxy, as contrib/container describes it. Two addresses of this machine stand for
# two hosts.

load ../lib/common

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
	sed -e "s/bind \*:80/bind 127.0.0.1:$PROXY/" -e "s/192\.0\.2\.\([0-9]*\):8080/127.0.0.\1:$WEB/" \
		-e "s/port 9180/port $HTTP/" -e 's/timeout connect.*/&\n\ttimeout check 30s/' \
		"$top_srcdir/contrib/container/haproxy.cfg" > "$T/haproxy.cfg"
	spawn haproxy -db -f "$T/haproxy.cfg"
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
