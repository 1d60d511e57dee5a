# login.bash: apps that people start over ssh, through logouts, a reboot and a power cut.
# shellcheck shell=bash

declare -gA port_of=([root]=8081 [deploy]=8082)

starts_and_enables() {
	login "$1" "brood start -a web -n 1 --set max_cpu=80% --set max_memory_hard=200M -- python3 /srv/web.py \
		${port_of[$1]} && brood enable && brood ls --json" > /run/output
	grep -q '"boot": true' /run/output
	[[ $(cgroup_of "$(get "${port_of[$1]}")") == *-brood.slice/brood-*.scope/web@web@* ]]
}

# Debian 13 also lists the user's manager as a session.
has_no_session() {
	[[ $(loginctl show-user "$1" --value --property=Sessions | xargs -r loginctl show-session -p Class) != *=user* ]]
}

user_app_survives_logout() {
	mkdir -p /etc/systemd/logind.conf.d
	printf '[Login]\nKillUserProcesses=yes\nUserStopDelaySec=0\n' > /etc/systemd/logind.conf.d/strict.conf
	systemctl restart systemd-logind
	starts_and_enables deploy
	retry has_no_session deploy
	systemctl is-active "user@$(id -u deploy).service"
	get 8082
	rm /etc/systemd/logind.conf.d/strict.conf
	systemctl restart systemd-logind
}

add_user() {
	useradd -m -s /bin/bash -p '*' "$1"
	install -D -o "$1" /root/.ssh/id_ed25519.pub "/home/$1/.ssh/authorized_keys"
}

starts_without_enable() {
	add_user casual
	login casual "brood start -a web -n 1 -- python3 /srv/web.py 8083"
	get 8083
}

limits_are_set() {
	local port group

	for port in "${port_of[@]}"; do
		group=$(cgroup_of "$(get "$port")")
		[ "$(< "$group/cpu.max")" = '80000 100000' ]
		[ "$(< "$group/memory.max")" = $((200 << 20)) ]
	done
}

linger_is_refused() {
	add_user restricted
	cat > /etc/polkit-1/rules.d/linger.rules <<- 'END'
		polkit.addRule(function (action, subject) {
			return subject.user == "restricted" ? polkit.Result.NO : polkit.Result.NOT_HANDLED;
		});
	END
	systemctl restart polkit
	login restricted "brood start -a idle -l none --set ready=delay:10ms --set max_cpu=50% -- sleep 9999 &&
		{ brood enable; echo exit \$?; brood ls --json; brood doctor; brood delete idle; }" > /run/output 2>&1
	cat /run/output
	grep -qx 'exit 1' /run/output
	grep -q 'administrator run: sudo loginctl enable-linger' /run/output
	grep -q '"boot": false' /run/output
	grep -q '^missing *boot' /run/output
	grep -q '^missing *idle.*max_cpu' /run/output
}

apps_were_stopped_by_brood() {
	grep ^brood /root/stopped.8081
	grep ^brood /home/deploy/stopped.8082
	grep ^brood /home/casual/stopped.8083
}

apps_are_back() {
	serves 8081
	serves 8082
	has_no_session deploy
	fails get 8083
	retry systemctl is-active brood.service
}

# It ends with "brood enable", after which the plug is pulled.
lost_unit_is_noticed() {
	systemctl disable brood.service
	rm /etc/systemd/system/brood.service
	sync
	brood ls --json | json_holds '.apps[0].boot == false'
	{ brood doctor --json || :; } | json_holds '.checks[] | select(.name == "boot") | .answer == "missing"'
	mount -o remount,commit=600 / # or ext4 might happen to write its journal in time
	brood enable
}

has_no_scope() {
	[ -z "$(systemctl list-units --no-legend 'brood-*.scope')" ]
}

deletes_everything() {
	retry systemctl is-active brood.service
	brood disable
	brood delete --all
	retry has_no_scope
}
