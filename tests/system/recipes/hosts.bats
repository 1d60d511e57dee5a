# The Ansible and Capistrano recipes, over SSH and behind the HAProxy of contrib/container.
#
# Each host is a network and mount namespace with an sshd of its own. Host N has the address 192.0.2.1N, and
# sees $T/webN as /run/host. The bridge, the proxy and the deploy tool are in one more network namespace,
# so nothing here can reach the machine's network or be reached from it.

load ../../lib/common
load ../../lib/recipe

PROJECT=/run/host/shop

setup() {
	HOSTS=()
	common_setup
	need_root
	need curl haproxy ip jq node nsenter ssh ssh-keygen /usr/sbin/sshd unshare
	unshare --net --mount true || skip "no namespaces"
	unset SSH_AUTH_SOCK
	ssh-keygen -q -t ecdsa -m PEM -N '' -f key
	echo "192.0.2.* $(< key.pub)" > known_hosts
	# The machine's root account may be locked, or have a slow shell.
	{ cat /etc/passwd && echo 'deploy:*:0:0::/run/host:/bin/sh'; } > passwd
	spawn unshare --net sh -c 'touch "$0" && exec sleep infinity' "$T/unshared"
	NETWORK=(nsenter --net --target "$SPAWNED")
	retry_until 20 test -e unshared
	"${NETWORK[@]}" ip -batch - <<- END
		link set lo up
		link add name lan up type bridge
		address add 192.0.2.1/24 dev lan
	END

	# The app fails on a host with a file named broken-RELEASE or broken-COMMIT.
	cp -R "$top_srcdir/contrib/recipes/"{ansible,capistrano} .
	chmod -R u+w,go-w ansible capistrano
	APP=$T/ansible/app
	sed -i 's/^workers = .*/workers = 1\nstall_after = 10s/; /^drain_delay/d' "$APP/brood.conf"
	echo "basename \"\$PWD\" >> $T/migrated" > "$APP/migrate.sh"
	cat >> "$APP/web.js" <<- 'END'
		const fs = require("fs");
		const id = fs.existsSync("REVISION") ? fs.readFileSync("REVISION", "utf8").trim() : release;
		if (fs.existsSync(`/run/host/broken-${id}`))
			throw new Error("broken on this host");
	END
}

teardown() {
	local n socket

	for socket in "$T"/ssh/*; do
		[ ! -S "$socket" ] || ssh -F none -S "$socket" -O exit unused || true
	done
	for n in "${!HOSTS[@]}"; do
		on_host "$n" brood shutdown --all > /dev/null 2>&1 || true
	done
	stop_all
	retry_until 20 nothing_left || true
	common_teardown
}

HOST_ENV=(BROOD_RUN_DIR=/run/host/run BROOD_STATE_DIR=/run/host/state BROOD_SCOPE=no)

# start_host N
start_host() {
	local dir=$T/web$1

	mkdir -p "$dir/shop"
	cat > "$dir/sshd_config" <<- END
		HostKey $T/key
		AuthorizedKeysFile $T/key.pub
		AuthenticationMethods publickey
		StrictModes no
		KexAlgorithms ecdh-sha2-nistp256
		PidFile $dir/sshd.pid
		Subsystem sftp internal-sftp
		SetEnv "PATH=$PATH" "BROOD_BUG_LOG=$BROOD_BUG_LOG" ${HOST_ENV[*]}
	END
	spawn unshare --net --mount sh -e -c '
		mount -t tmpfs -o mode=755 tmpfs /run
		mkdir /run/sshd /run/host
		mount --bind "$0" /run/host
		mount --bind "$0/../passwd" /etc/passwd
		exec /usr/sbin/sshd -D -e -f "$0/sshd_config"' "$dir"
	HOSTS[$1]=$SPAWNED
	retry_until 20 test -s "$dir/sshd.pid"
	"${NETWORK[@]}" ip link add name "web$1" up master lan type veth peer name eth0 netns "$SPAWNED"
	on_host "$1" ip -batch - <<- END
		link set lo up
		link set eth0 up
		address add 192.0.2.1$1/24 dev eth0
	END
}

# on_host N COMMAND...: runs it in the project's directory
on_host() {
	nsenter --net --mount --target "${HOSTS[$1]}" env -i -C "$PROJECT" "PATH=$PATH" \
		"BROOD_BUG_LOG=$BROOD_BUG_LOG" "${HOST_ENV[@]}" "${@:2}"
}

fetch() {
	"${NETWORK[@]}" curl -fsS --noproxy '*' -m 60 "http://$1/"
}

# serve RELEASE...: each host answers with its release, and its link agrees
serve() {
	local n

	for n in "${!HOSTS[@]}"; do
		[ "$(fetch "192.0.2.1$n:8080")" = "release ${!n}" ]
		[[ $(readlink "$T/web$n/shop/current") == *"releases/${!n}" ]]
	done
}

# on_each FILTER: prints what jq makes of each host's status, in one line
on_each() {
	local n

	for n in "${!HOSTS[@]}"; do
		on_host "$n" brood status --json | json_holds -r "$1"
	done | xargs
}

apps() {
	on_each '[.apps[].name] | sort | join(",")'
}

workers() {
	on_each '.apps[] | select(.name == "web") | .slots[].worker.pid'
}

releases_of() {
	(cd "$T/web$1/shop/releases" && echo *)
}

# reboot_host N: starts the host's saved instance anew
reboot_host() {
	on_host "$1" brood shutdown
	on_host "$1" brood start -i shop 3>&-
}

# Without retries, the proxy cannot hide a refused connection.
start_load() {
	sed -e 's/timeout connect.*/timeout connect 30s\n\ttimeout check 30s/' -e 's/retries 2/retries 0/' \
		"$top_srcdir/contrib/container/haproxy.cfg" > "$T/haproxy.cfg"
	[ -z "${HOSTS[3]:-}" ] || echo 'server web3 192.0.2.13:8080' >> "$T/haproxy.cfg"
	for n in "${!HOSTS[@]}"; do
		retry_until 20 fetch "192.0.2.1$n:9180" > /dev/null
	done
	spawn "${NETWORK[@]}" haproxy -db -f "$T/haproxy.cfg"
	retry_until 20 fetch 127.0.0.1
	spawn "${NETWORK[@]}" sh -c 'exec "$0" -p 80 -d 3000 -r 20 -t 60000 > "$1"' \
		"$top_builddir/tests/bench/load" "$T/load"
	LOAD=$SPAWNED
	retry_until 20 load_runs "$LOAD"
}

no_request_was_lost() {
	kill -TERM "$LOAD"
	wait "$LOAD"
	recipe_no_failure
	jq -r '"# \(.new.answered) of \(.new.asked) requests were answered"' "$T/load" >&3
}

# play RELEASE [VARIABLE=VALUE...]
play() {
	ANSIBLE_SSH_ARGS="-F $T/ssh_config" ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_TIMEOUT=60 \
		ANSIBLE_NOCOLOR=1 "${NETWORK[@]}" ansible-playbook deploy.yml -e "project=$PROJECT release=$*" \
		< /dev/null 3>&-
}

@test "Ansible: a failure on the second host, going back and a retry lose no request" {
	need ansible-playbook
	for n in 1 2 3; do
		start_host $n
	done
	mkdir ssh
	cat > ssh_config <<- END
		IdentityFile $T/key
		UserKnownHostsFile $T/known_hosts
		UpdateHostKeys no
		ControlMaster auto
		ControlPath $T/ssh/%h
		ControlPersist yes
	END
	cd ansible
	echo 'web3 ansible_host=192.0.2.13' >> inventory.ini
	# By default, Ansible polls its workers a thousand times a second.
	sed -i '/^\[defaults]/a internal_poll_interval = 0.02' ansible.cfg
	tar -C app -czf shop.tar.gz .
	play 1 archive=shop.tar.gz
	serve 1 1 1
	[ "$(apps)" = "nightly,web web web" ]
	start_load

	touch "$T/web2/broken-2"
	run -2 play 2 archive=shop.tar.gz
	[[ $output == *"broken on this host"* ]]
	serve 2 1 1

	before=$(workers)
	play 1
	serve 1 1 1
	[[ $(workers) == *" ${before#* }" ]]
	[ "$(xargs < "$T/migrated")" = "1 2" ]

	rm "$T/web2/broken-2"
	mkdir "$T/web1/shop/releases/0"
	play 2 archive=shop.tar.gz keep_releases=0
	serve 2 2 2
	[ "$(releases_of 1)" = "1 2" ]

	before=$(workers)
	run -0 play 2 archive=shop.tar.gz
	[ "$(grep -c ' changed=0 ' <<< "$output")" = 3 ]
	[ "$(workers)" = "$before" ]
	[ "$(xargs < "$T/migrated")" = "1 2 2" ]
	no_request_was_lost

	reboot_host 2
	serve 2 2 2
}

# Commits the app, and prints the commit's ID.
commit() {
	git -C "$APP" add .
	git -C "$APP" -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m release
	git -C "$APP" rev-parse HEAD
}

capistrano() {
	"${NETWORK[@]}" cap production "$@" < /dev/null 3>&-
}

@test "Capistrano: a failed release is undone and deleted, so deploy:rollback skips it" {
	need cap git
	start_host 1
	start_host 2
	git init -q -b main "$APP"
	cd capistrano
	cat >> config/deploy.rb <<- END
		set :repo_url, "$APP"
		set :deploy_to, "$PROJECT"
		set :tmp_dir, "/run/host"
		set :ssh_options, config: false, keys: ["$T/key"], user_known_hosts_file: "$T/known_hosts"
	END
	commit
	capistrano deploy
	first=$(releases_of 1)
	serve "$first" "$first"
	[ "$(apps)" = "nightly,web web" ]
	start_load

	touch "$T/web2/broken-$(commit)"
	run -1 capistrano deploy
	[[ $output == *"broken on this host"* ]]
	serve "$first" "$first"
	[ "$(releases_of 1) $(releases_of 2)" = "$first $first" ]

	commit
	capistrano deploy
	last=$(tail -n 1 "$T/migrated")
	serve "$last" "$last"

	capistrano deploy:rollback
	serve "$first" "$first"
	[ "$(wc -l < "$T/migrated")" = 3 ]
	no_request_was_lost

	reboot_host 1
	serve "$first" "$first"

	# A failure just before the link moves must not delete the release that is now serving.
	echo 'after("brood:deploy", :interrupt) { raise "interrupted" }' >> config/deploy.rb
	run -1 capistrano deploy
	last=$(tail -n 1 "$T/migrated")
	[ "$(fetch 192.0.2.11:8080)" = "release $last" ]
	[ "$(releases_of 1)" = "$first $last" ]
}
