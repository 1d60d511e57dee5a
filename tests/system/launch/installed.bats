# Under an installed brood, a command does what it does in a shell. 249 has the real programs.

load ../../lib/common
load ../../lib/differential

setup_file() {
	stage_brood
}

@test "root, /usr/local: a native program, directly and behind a linked script" {
	install_for root
	same_server direct "$OBSERVER"
	same_server script "$OBSERVER"
}

@test "the installed supervisorctl link runs brood supervisorctl from a moved tree" {
	printf '[program:a]\ncommand=true\n' > supervisord.conf
	run -0 brood supervisorctl reread
	[ "$output" = 'a: available' ]
	[ "$("$STAGE/share/brood/supervisor/supervisorctl" reread)" = "$output" ]
}

@test "root, /usr/local: a linked Node.js program, directly and from a Procfile" {
	install_for root
	same_server direct "$NODE_OBSERVER"
	same_server procfile "$NODE_OBSERVER"
}

@test "user, ~/.local: a linked Node.js program, directly and behind sh -c" {
	install_for user
	same_server direct "$NODE_OBSERVER"
	same_server shell "$NODE_OBSERVER"
}

@test "user, ~/.local: jobs, checks, hooks and other commands see the name of their link" {
	local role

	install_for user
	# shellcheck disable=SC2016 # for the script
	printf '%s\n' '#!/bin/sh' 'echo "$0"' 'NAME=$0 exec ./observer "${0##*/}.seen"' > wrapper
	chmod +x wrapper
	ln -s wrapper job
	for role in release ready probe stop hook; do
		ln -s wrapper $role
		inside "./$role"
		mv $role.seen $role.alone
	done
	same_job ./job job.seen
	cat > brood.conf <<- 'END'
		[master]
		name = web
		[app:web]
		command = sleep 600
		workers = 1
		inherit_env = yes
		release = ./release
		ready = exec:./ready
		probe = exec:./probe
		probe_interval = 100ms
		stop_command = sh -c './stop; kill $MAINPID'
		[hook:any]
		on = rollout-done
		command = ./hook
	END
	brood deploy
	ctl reload
	for role in release ready probe stop hook; do
		retry_until 20 test -e $role.seen
		same_record $role.alone $role.seen
	done
}

@test "--plain: no filter, preload, no_new_privs or replaced socket, and Node.js is the primary" {
	install_for root
	ALLOWED='parent session stdin stdout stderr sockets RLIMIT_RTTIME PYTHONUNBUFFERED NOTIFY_SOCKET
		BROOD_APP BROOD_SLOT BROOD_WORKERS BROOD_GENERATION NODE_APP_INSTANCE BROOD_CHANNEL_FD
		BROOD_MESSAGE_MAX BROOD_PID BROOD_RUN_DIR BROOD_STATE_DIR BROOD_SCOPE'
	same_server direct "$OBSERVER" --plain
	same_server direct "$NODE_OBSERVER" --plain
	grep -x 'cluster.isPrimary true' crash
}
