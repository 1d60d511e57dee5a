# import drops nothing silently: it is checked against systemd itself, and imported jobs are run.

load ../lib/common

against_systemd() {
	need python3 systemd-analyze
	python3 "$BATS_TEST_DIRNAME/import/against_systemd.py" "$@"
}

@test "every key that systemd knows is converted, declared irrelevant or noted" {
	against_systemd keys /lib/systemd/systemd
}

@test "every key of PM2 is converted, declared irrelevant or noted, whatever its value" {
	need python3
	python3 "$BATS_TEST_DIRNAME/import/every_key.py" pm2
}

@test "every key of supervisord is converted, declared irrelevant or noted, whatever its value" {
	need python3
	python3 "$BATS_TEST_DIRNAME/import/every_key.py" supervisord
}

@test "random timers run when systemd would run them, or have a note" {
	against_systemd timers "$top_builddir/tests/system/next_runs"
}

@test "the jobs of a crontab get cron's shell, directory, variables and input" {
	mkdir -p "$HOME"
	cat > jobs.cron << 'END'
GREETING = "hello there"
0 3 1 1 *	echo "$GREETING" 100\% > greeting
0 3 1 1 *	cat > letter # a comment%it's one%two
END
	brood import jobs.cron -o imported.conf
	write_conf < imported.conf
	start_master_unready
	ctl run-now echo
	ctl run-now cat
	[ "$(< "$HOME/greeting")" = "hello there 100%" ]
	[ "$(< "$HOME/letter")" = $'it\'s one\ntwo' ]
	stop_master
}

@test "a service starts with SIGPIPE ignored, unless its unit says otherwise" {
	printf '[Service]\nType=oneshot\nExecStart=/bin/sh -c "kill -PIPE $$$$; touch %s/%%N"\n' "$T" > lives.service
	cat lives.service - <<< IgnoreSIGPIPE=no > dies.service
	brood import systemd ./lives.service ./dies.service -o imported.conf
	write_conf < imported.conf
	start_master_unready
	retry_until 20 test -e lives
	retry_until 20 logged 'dies\.0 .*SIGPIPE'
	stop_master
}

@test "a oneshot with RemainAfterExit keeps its background processes until it is stopped" {
	printf '#!/bin/sh\nsleep 300 &\nsleep 1\necho $! > tunnel.pid\n' > up
	chmod +x up
	printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nWorkingDirectory=%s\nExecStart=%s/up\n' \
		"$T" "$T" > tunnel.service
	printf '[Unit]\nAfter=tunnel.service\n[Service]\nType=oneshot\nWorkingDirectory=%s\n%s\n' \
		"$T" 'ExecStart=/bin/cp tunnel.pid first.pid' > client.service
	brood import systemd ./tunnel.service ./client.service -o imported.conf
	write_conf < imported.conf
	start_master_unready
	retry_until 20 test -s first.pid
	ctl reload client
	run ! ended "$(< first.pid)"

	ctl reload tunnel
	ended "$(< first.pid)"
	run ! ended "$(< tunnel.pid)"
	ctl stop tunnel
	retry_until 20 ended "$(< tunnel.pid)"
	stop_master
}

@test "a oneshot that exceeds its TimeoutSec is stopped, and fails the units that come after it" {
	printf '[Service]\nType=oneshot\nTimeoutSec=2\nExecStart=/bin/sleep 300\n' > sync.service
	printf '[Unit]\nRequires=sync.service\nAfter=sync.service\n[Service]\nType=oneshot\n%s\n' \
		"ExecStart=/bin/touch $T/ran" > report.service
	brood import systemd ./sync.service ./report.service -o imported.conf
	run -1 brood apply --timeout 5m imported.conf
	[[ $output == *"ran for longer than 2s (timeout)"* ]]
	[ ! -e ran ]
	brood shutdown --all
}

@test "a unit is refused if it would lose its root directory or its network limits" {
	for line in RootDirectory=/srv/jail PrivateNetwork=yes IPAddressDeny=any; do
		printf '[Service]\nExecStart=/bin/true\n%s\n' "$line" > a.service
		run -78 brood import systemd ./a.service -o a.conf
		[[ $output == *"a.service:3: brood cannot enforce ${line%=*}="* && ! -e a.conf ]]
	done
	sed -i '$d' a.service
	printf '[Socket]\nListenStream=8000\nBindToDevice=lo\n' > a.socket
	run -78 brood import systemd ./a.service
	[[ $output == *"a.socket:3: brood cannot enforce BindToDevice="* ]]
}
