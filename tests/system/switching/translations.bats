# Imported settings keep the behavior that they had under PM2, supervisord and foreman.

load ../../lib/common

# Imports the supervisord.conf on standard input, and starts it.
start_imported() {
	cat > supervisord.conf
	NAME=brood CONF=$T/brood.conf
	brood import supervisord.conf -o "$CONF"
	start_master_unready
}

has_failed_starts() {
	[ "$(wc -l < outage)" -ge "$1" ]
}

@test "clients wait for neither startsecs nor priority, also after more failures than startretries" {
	need python3
	cat > site.sh << END
[ ! -e outage ] || { echo >> outage; exit 1; }
echo \$\$ > pid
exec python3 -S -m http.server -b 127.0.0.1 $PORT
END
	start_imported << END
[supervisord]
nodaemon=true
logfile=/dev/null
[program:site]
command=sh site.sh
startsecs=600
startretries=1
[program:cache]
command=sleep 1000
startsecs=600
priority=1
END
	retry_until 30 answers
	touch outage
	kill -KILL "$(cat pid)"
	log_has 'site.*KILL'
	retry_until 30 has_failed_starts 3
	rm outage
	retry_until 30 answers
}

@test "priorities order the apps, and a group's comes first" {
	printf '[program:%s]\ncommand=true\n%s\n' e '' f '' d priority=20 c priority=900 b priority=800 a priority=-1 > s.conf
	printf '[group:g]\nprograms=b,c\npriority=5\n' >> s.conf
	[ "$(brood import supervisord s.conf | sed -n 's/^\[app:\(.\)]/\1/p' | xargs)" = "a b c d e f" ]
}

@test "the import keeps the fallback of an unset variable open, or else names the variable" {
	need node
	mkdir -p node_modules/library
	echo 'process.env.LIBRARY_DEBUG' > node_modules/library/index.js
	echo 'const {SHOP_DB = "test"} = process.env; exports.db = SHOP_DB' > settings.js
	cat > ecosystem.config.js << 'END'
require('library');
process.env.SHOP_MODE = process.env.SHOP_MODE || 'demo';
process.env.SHOP_SET += '!';
globalThis.structuredClone?.(process.env);
module.exports = {apps: [{script: 'server.js',
  env: {KEY: process.env.SHOP_KEY || 'change-me', DB: require('./settings').db}}]};
END
	SHOP_SET=1 run -0 brood import --timeout 5m ecosystem.config.js -o brood.conf
	[[ $output == *": SHOP_MODE, SHOP_DB"[!,]* ]]
	SHOP_KEY=real brood config --secrets -c brood.conf | grep -x 'KEY = real'
	brood config --secrets -c brood.conf | grep -x 'KEY = change-me'
}

@test "brood run prints what a PM2 app sends to /dev/null, as pm2-runtime does" {
	echo 'echo hello; exec sleep 1000' > job.sh
	echo '{"apps": [{"script": "job.sh", "out_file": "/dev/null", "error_file": "err"}]}' > ecosystem.json
	spawn sh -c 'exec brood run ecosystem.json > said 2>&1'
	retry_until 30 grep -sqx hello said
	grep -q 'error_file: these lines go only to the file' said
}

@test "a Procfile's web line with its own port gets the advice about copies" {
	need python3
	echo "web: python3 -S -m http.server $PORT -b 127.0.0.1" > Procfile
	NAME=brood CONF=$T/brood.conf
	brood import Procfile -o "$CONF"
	start_master
	log_has 'copies.*mode = single'
}

# start_pm2_script FIELDS: imports and starts an app that runs job.sh
start_pm2_script() {
	echo "{apps: [{script: 'job.sh', $1}]}" > ecosystem.json
	brood import ecosystem.json -o imported.conf
	write_conf < imported.conf
	start_master_unready
}

has_lines() {
	[ -e "$1" ] && [ "$(wc -l < "$1")" = "$2" ]
}

@test "increment_var counts from any number" {
	echo 'echo "$N" >> seen; exec sleep 1000' > job.sh
	start_pm2_script 'instances: 3, increment_var: "N", env: {N: 3009}'
	retry_until 30 has_lines seen 3
	[ "$(sort seen | xargs)" = '3009 3010 3011' ]
	stop_master
}

@test "with treekill: false, only a detached process outlives a restart, a kill and the master" {
	need setsid
	cat > job.sh <<- 'END'
		setsid sh -c 'echo $$ >> detached; exec sleep 300' > /dev/null 2>&1 &
		sleep 300 &
		echo $! >> attached
		trap '' INT
		wait
	END
	start_pm2_script 'treekill: false, kill_timeout: 200'
	retry_until 30 has_lines detached 1
	PIDS+=("$(< detached)")
	ctl restart job
	retry_until 30 has_lines detached 2
	PIDS+=("$(tail -n 1 detached)")
	stop_master
	for pid in $(< attached); do
		ended "$pid"
	done
	for pid in $(< detached); do
		run ! ended "$pid"
	done
}

@test "max_restarts limits the starts of an app that has never served" {
	echo 'echo >> starts; exit 1' > job.sh
	start_pm2_script 'max_restarts: 3, min_uptime: "1m"'
	log_has 'gave up: start_retries = 2'
	has_lines starts 3
}

@test "out_file is written beside log_file, as JSON if log_type says so" {
	need jq
	echo 'echo one; echo two >&2; exec sleep 1000' > job.sh
	start_pm2_script 'out_file: "out.log", log_file: "all.log", log_type: "json"'
	retry_until 30 has_lines all.log 2
	retry_until 30 has_lines out.log 1
	[ "$(jq -r .message out.log; jq -r .message all.log | sort)" = $'one\none\ntwo' ]
	stop_master
}

@test "stdout_syslog sends standard output to syslog as well as to its file" {
	need python3
	export BROOD_LOG_SOCKET=$T/daemon.sock # never that of the machine
	spawn python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(s.recv(65536), file=open("heard", "a"), flush=True)' "$BROOD_LOG_SOCKET"
	retry_until 30 test -S "$BROOD_LOG_SOCKET"
	start_imported <<- END
		[program:job]
		command=sh -c "echo secret >&2; while :; do echo hello; sleep 0.1; done"
		stdout_logfile=$T/out.log
		stdout_syslog=true
	END
	retry_until 30 grep -s "job\[[0-9]*\]: hello'" heard
	retry_until 30 grep -sx hello out.log
	run -1 grep secret heard
	stop_master
}
