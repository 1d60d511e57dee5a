# Programs that test their port on other addresses before they listen, or that change their address.

load ../../lib/common
load ../../lib/recipe_node

setup_file() {
	PACKAGES_IN=tests/system node_packages vite
}

setup() {
	common_setup
	need node curl python3
	# Tests each host in the file "hosts", and serves on the last. A test lasts while "hold" exists.
	cat > app.js << END
const fs = require('fs');
const hosts = fs.readFileSync('hosts', 'utf8').trim().split(' ');
(function next() {
	if (fs.existsSync('wait')) return setTimeout(next, 20);
	const server = require('http').createServer((q, s) => s.end(String(process.pid)));
	server.listen($PORT, hosts.shift(), function finish() {
		if (hosts.length === 0) return;
		if (!fs.existsSync('hold')) return server.close(next);
		fs.writeFileSync('testing', '');
		setTimeout(finish, 20);
	});
})();
END
}

# Node.js joins the cluster if it is the command itself, and calls bind() behind a shell.
ADAPTERS=("node app.js" 'sh -c "node app.js; exit"')

# start_web COMMAND [WORKERS]
start_web() {
	printf '%s\n' "[app:web]" "command = $1" "directory = $T" "workers = ${2:-1}" "stall_after = 10s" |
		write_conf
	start_master
	retry_until 60 ask 127.0.0.1
}

ask() {
	curl -sSf --noproxy '*' -m 60 "http://$1:$PORT/"
}

is_refused() {
	run -7 curl -s --noproxy '*' -m 60 "http://$1:$PORT/"
}

has_queued_client() {
	ss -Hltn "sport = :$PORT" | awk '$2 > 0 && $3 > 1 { found = 1 } END { exit !found }'
}

@test "a test of a narrower address takes no clients from the old worker" {
	local command old

	echo 127.0.0.1 0.0.0.0 > hosts
	for command in "${ADAPTERS[@]}"; do
		start_web "$command"
		old=$(ask 127.0.0.2)
		touch hold
		ctl reload --no-wait web
		retry_until 30 test -e testing
		[ "$(ask 127.0.0.1)" = "$old" ]
		rm hold
		retry_until 60 ended "$old"
		rm testing
		ask 127.0.0.1
		ask 127.0.0.2
		stop_master
	done
}

@test "an added worker's test takes no clients, and does not make it ready" {
	local command old

	echo 127.0.0.1 0.0.0.0 > hosts
	for command in "${ADAPTERS[@]}"; do
		start_web "$command"
		retry_until 30 app_is .ready 1
		old=$(ask 127.0.0.2)
		sleep 2 # until then, the first worker's own socket may be a test
		touch hold
		ctl scale --no-wait web 2
		retry_until 30 test -e testing
		[ "$(ask 127.0.0.1)" = "$old" ]
		app_is .ready 1
		rm hold
		retry_until 30 app_is .ready 2
		rm testing
		stop_master
	done
}

@test "a client that is waiting after a crash or in a restart outlasts the tests" {
	local command client way

	need ss
	echo 0.0.0.0 127.0.0.1 0.0.0.0 127.0.0.1 > hosts
	for command in "${ADAPTERS[@]}"; do
		start_web "$command"
		for way in crash restart; do
			retry_until 30 app_is .ready 1
			client=$(ask 127.0.0.1)
			touch wait
			if [ $way = crash ]; then
				kill -KILL "$client"
			else
				ctl restart --no-wait web
			fi
			retry_until 30 ended "$client"
			spawn ask 127.0.0.1
			retry_until 30 has_queued_client
			rm wait
			wait "$SPAWNED"
			is_refused 127.0.0.2
		done
		stop_master
	done
}

@test "several workers test the port at the same time" {
	local command

	echo 0.0.0.0 127.0.0.2 0.0.0.0 127.0.0.1 > hosts
	for command in "${ADAPTERS[@]}"; do
		start_web "$command" 3
		retry_until 30 app_is '.listeners[1]' null
		ctl reload web
		ask 127.0.0.1
		is_refused 127.0.0.2
		app_is .crashes 0
		stop_master
	done
}

# Version 0.3.0 leaves the same state behind: it kept the second program on 0.0.0.0.
@test "a reload that changes the host fails and names both, and a restart closes the old one" {
	local command limit old

	for command in "${ADAPTERS[@]}"; do
		echo 0.0.0.0 > hosts
		start_web "$command"
		old=$(ask 127.0.0.2)
		ctl upgrade
		echo 0.0.0.0 127.0.0.1 > hosts
		# On a busy machine, the time can run out before the worker has asked for its address.
		for limit in 5s 30s; do
			echo "ready_timeout = $limit" >> "$CONF"
			run -1 ctl reload web
			sed -i /ready_timeout/d "$CONF"
			[[ $output != *"but asked for"* ]] || break
		done
		[[ $output == *"0.0.0.0:$PORT"*"127.0.0.1:$PORT"*"brood restart web"* ]]
		[ "$(ask 127.0.0.1)" = "$old" ]
		ctl restart web
		ask 127.0.0.1
		is_refused 127.0.0.2
		stop_master
	done
}

@test "a crashed worker comes back beside a sibling although the files now name another host" {
	local old

	echo 127.0.0.1 > hosts
	printf '%s\n' "[app:web]" "command = node app.js" "directory = $T" "workers = 2" "ready_timeout = 8s" |
		write_conf
	start_master
	retry_until 60 eval "ctl status --json | json_holds '.apps[0].slots[1].worker.uptime_ms > 5000'"
	echo 0.0.0.0 > hosts
	old=$(worker 0)
	kill -KILL "$old"
	retry_until 90 serves_anew 0 "$old"
}

# Vite locks its project, so it cannot run beside an old worker in a reload.
@test "Vite behind npm answers only on localhost, also after a crash and a restart" {
	local way old

	plain_build_only
	need_packages vite
	cp "$NPM/vite/package.json" .
	ln -s "$NPM/vite/node_modules" .
	echo private > index.html
	echo "export default {cacheDir: 'cache', server: {host: '127.0.0.1', port: $PORT}};" > vite.config.mjs
	npm_config_update_notifier=false start_web "npm run dev"
	for way in start crash restart; do
		case $way in
		restart) ctl restart web ;;
		crash)
			old=$(worker 0)
			kill -KILL -- "-$old"
			retry_until 60 serves_anew 0 "$old"
			;;
		esac
		[[ $(ask 127.0.0.1) == *private* ]]
		is_refused 127.0.0.2
	done
	app_is '.listeners[1]' null
}
