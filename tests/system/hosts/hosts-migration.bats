# A migration does not take a host out of the load balancer of contrib/container.

load ../../lib/common

setup() {
	common_setup
	need haproxy
	WEB=$PORT
	free_port
	HTTP=$PORT
	free_port
	mkfifo gate
}

# Prints a field of HAProxy's statistics for the host.
host_stat() {
	python3 - "$T/stats" "$1" <<- 'END'
		import csv, socket, sys
		with socket.socket(socket.AF_UNIX) as s:
		    s.connect(sys.argv[1])
		    s.sendall(b"show stat\n")
		    print(*[row[sys.argv[2]] for row in csv.DictReader(s.makefile()) if row["svname"] == "web1"])
	END
}

# Runs the shipped configuration with a single host, so that no other can hide its absence.
start_haproxy() {
	{
		printf 'global\n\tstats socket %s\n' "$T/stats"
		sed -e "s/bind \*:80/bind 127.0.0.1:$PORT/" -e "s/192\.0\.2\.11:8080/127.0.0.1:$WEB/" \
			-e '/server web2/d' -e "s/port 9180/port $HTTP/" \
			-e 's/timeout connect.*/&\n\ttimeout check 30s/' \
			"$top_srcdir/contrib/container/haproxy.cfg"
	} > haproxy.cfg
	spawn haproxy -db -f haproxy.cfg
	retry_until 20 answers
	retry_until 20 is_checked
}

is_checked() {
	[ "$(host_stat check_status)" = L7OK ]
}

# HAProxy checks every second, and drops a host after two failures. brood-httpd keeps an answer for
# another second. A slow machine can only make this test miss a fault, never fail without one.
stays_in_service() {
	for _ in 1 2 3 4 5 6 7 8; do
		[[ $(get /) == *'"app":"web"'* ]]
		sleep 0.5
	done
	[ "$(host_stat status)" = UP ]
	[ "$(host_stat chkfail)" = 0 ]
}

# survives_migrations < SECTIONS: the sections end with more keys for the web app.
survives_migrations() {
	local deploy

	write_conf <<- END
		[http]
		listen = 127.0.0.1:$HTTP
		$(cat)
		command = brood-hello
		listen = 127.0.0.1:$WEB
		workers = 2
		stall_after = 10s
	END
	echo true > migrate.sh
	start_master
	retry_until 20 is_ready
	start_haproxy

	echo 'touch begun; read -r _ < gate; exit 1' > migrate.sh
	spawn brood deploy
	deploy=$SPAWNED
	retry_until 20 test -e begun
	stays_in_service
	echo > gate
	wait "$deploy" || deploy=failed
	[ "$deploy" = failed ]
	stays_in_service
}

is_ready() {
	[ "$(get /readyz "$HTTP" 2> /dev/null)" = ok ]
}

@test "a host stays in HAProxy during a slow migration app, and after it has failed" {
	survives_migrations <<- END
		[app:migrate]
		command = sh migrate.sh
		restart = never
		[app:web]
		after = migrate
	END
}

@test "a host stays in HAProxy during a slow release command, and after it has failed" {
	survives_migrations <<- END
		[app:web]
		release = sh migrate.sh
	END
}
