# The order in which apps start and stop (the key after), and the command that precedes new code (the key release).

load ../../lib/common

setup() {
	common_setup
	export NO_COLOR=1
}

# The worker writes down when it starts and ends.
write_program() {
	cat > "$1" <<- END
		#!/bin/sh
		trap 'echo "$1 ends" >> diary; exit 0' TERM
		echo "$1 starts" >> diary
		sleep 0.2
		while :; do sleep 0.05; done
	END
	chmod +x "$1"
}

@test "apps start in the order of after, and stop in the reverse" {
	write_program db
	write_program web
	write_conf <<- END
		[app:web]
		command = ./web
		listen = none
		workers = 1
		after = db
		[app:db]
		command = ./db
		listen = none
		workers = 1
	END
	start_master
	retry_until 20 grep -qx "web starts" diary
	stop_master
	[ "$(cat diary)" = "$(printf '%s\n' "db starts" "web starts" "web ends" "db ends")" ]
}

@test "an app waits for a migration to its end, however long that takes" {
	write_program web
	write_conf <<- END
		[app:web]
		command = ./web
		listen = none
		workers = 1
		after = db
		[app:db]
		command = sh -c 'while [ ! -e migrated ]; do sleep 0.05; done; echo "db is done" >> diary'
		listen = none
		workers = 1
		restart = never
	END
	start_master_unready
	retry_until 20 grep -q "db.0.*: starting" log
	run ctl status
	[[ $output == *"web: "*"waiting for db"*"db: running"* ]]
	touch migrated
	retry_until 20 grep -q "web.0.*: ready after" log
	[ "$(head -n 1 diary)" = "db is done" ]
	stop_master
}

@test "an app whose predecessor fails says so; start tries it again" {
	write_conf <<- END
		[app:web]
		command = sleep 1000
		listen = none
		workers = 1
		after = db
		[app:db]
		command = sh -c '[ -e fixed ] || exit 1; exec badworker --no-listen'
		listen = none
		workers = 1
		restart = never
		ready = notify
		[app:other]
		command = sleep 1000
		listen = none
		workers = 1
	END
	start_master
	retry_until 20 web_has_failed
	run -1 ctl status
	[[ $output == *"web depends on db, which failed"* ]]
	touch fixed
	run -0 ctl start db
	run -0 ctl start web
	retry_until 20 all_ready
	stop_master
}

@test "restart leaves the workers alone if the app before theirs has failed" {
	write_conf <<- END
		[app:web]
		command = sleep 1000
		listen = none
		workers = 1
		after = db
		[app:db]
		command = sh -c 'while [ ! -e broken ]; do sleep 0.05; done; exit 1'
		listen = none
		workers = 1
		restart = never
		ready = delay:1s
	END
	start_master
	pid=$(json_of ".apps[0].slots[0].worker.pid" status)
	touch broken
	retry_until 20 grep -q "db.0.*: exit 1" log
	run -1 ctl restart web
	[[ $output == *"web depends on db, which failed; its current workers keep running"* ]]
	[ "$(json_of ".apps[0].slots[0].worker.pid" status)" = "$pid" ]
	kill -0 "$pid"
	stop_master
}

web_has_failed() {
	[ "$(json_of ".apps[0].state" status)" = failed ]
}

@test "the release command runs once before the start and before each rollout, with the environment" {
	write_conf <<- END
		[app:web]
		command = brood-hello
		listen = 127.0.0.1:$PORT
		workers = 2
		release = sh -c 'echo "\$\$STAGE \$\$BROOD_APP \$\${LISTEN_FDS:-no socket}" >> runs; echo migrated'
		[env:web]
		STAGE = test
	END
	start_master
	[ "$(cat runs)" = "test web no socket" ]
	run -0 ctl reload
	[ "$(wc -l < runs)" = 2 ]
	run -0 ctl restart web
	[ "$(wc -l < runs)" = 3 ]
	run -0 ctl logs web
	[[ $output == *migrated* ]]
	stop_master
}

@test "a release command that fails keeps the old workers, and says why" {
	local before

	write_conf <<- END
		[app:web]
		command = brood-hello
		listen = 127.0.0.1:$PORT
		workers = 1
		release = sh -c 'echo no such table >&2; [ ! -e broken ]'
	END
	start_master
	before=$(json_of ".apps[0].slots[0].worker.pid" status)
	touch broken
	run -1 ctl reload
	[[ $output == *"web | no such table"*"brood: web: release command: exit 1"* ]]
	[ "$(json_of ".apps[0].slots[0].worker.pid" status)" = "$before" ]
	run -1 ctl restart web
	[ "$(json_of ".apps[0].slots[0].worker.pid" status)" = "$before" ]
	rm broken
	run -0 ctl reload
	stop_master
}

@test "scale +1 counts from the number that an earlier scale asked for, also while both wait" {
	write_conf <<- END
		[app:web]
		command = brood-hello
		listen = 127.0.0.1:$PORT
		workers = 1
		release = sh -c 'while [ -e held ]; do sleep 0.05; done'
	END
	start_master
	touch held
	run -0 ctl reload --no-wait
	run -0 ctl scale web +1 --no-wait
	run -0 ctl scale web +1 --no-wait
	[ "$(json_of ".apps[0].workers" status)" = 1 ]
	rm held
	retry_until 20 has_workers 3
	stop_master
}

has_workers() {
	[ "$(json_of ".apps[0].ready" status)" = "$1" ]
}

@test "a first start whose release fails ends with its last words" {
	run -1 brood start -a web -l "127.0.0.1:$PORT" --set release="sh -c 'echo no such table; exit 3'" -- brood-hello
	[[ $output == *"web | no such table"*"exit 3"* ]]
}

@test "a release command that takes too long is stopped with all that it started" {
	write_conf <<- END
		[app:web]
		command = brood-hello
		listen = 127.0.0.1:$PORT
		workers = 1
		release = sh -c 'sleep 1000; true'
		release_timeout = 1s
		[app:other]
		command = sleep 1000
		listen = none
		workers = 1
	END
	launch_master
	log_has "release command: stopped after 1s"
	stop_master
}

@test "a release command that is not there is found by the check" {
	write_conf <<- END
		[app:web]
		command = true
		release = ./migrate
	END
	run broodd -t -c "$CONF"
	[ "$status" = 78 ]
	[[ $output == *"release = ./migrate: not found"* ]]
}
