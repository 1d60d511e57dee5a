# unit.bash: broodd@.service, the unit that brood ships.
# shellcheck shell=bash disable=SC2154 # variables of common.bash

# web_conf NAME PORT
web_conf() {
	printf '[app:%s]\ncommand = %s\nlisten = 127.0.0.1:%s\nworkers = 2\nmax_cpu = 70%%\nmax_memory_hard = 100M\n' \
		"$1" "$hello" "$2" > "/etc/brood/$1.conf"
}

# drop_in NAME LINE: for the section [Service].
drop_in() {
	mkdir -p "/etc/systemd/system/broodd@$1.service.d"
	printf '%s\n' '[Service]' "$2" > "/etc/systemd/system/broodd@$1.service.d/test.conf"
	systemctl daemon-reload
}

property() {
	systemctl show --value -p "$2" "broodd@$1.service"
}

is_active() {
	[ "$(property "$1" ActiveState)" = active ]
}

# has_new_master NAME OLD-PID: the PID is asked first, since the old master may die between the two questions.
has_new_master() {
	[ "$(property "$1" MainPID)" != "$2" ] && is_active "$1"
}

unit_has_limits() {
	local group

	group=$(cgroup_of "$(brood -i site pid site.0)")
	[ "$(< "$group/cpu.max")" = '70000 100000' ]
	[ "$(< "$group/memory.max")" = $((100 << 20)) ]
}

unit_starts() {
	web_conf site 8001
	systemctl start broodd@site
	get 8001
	[[ $(property site StatusText) == *"2/2 ready"* ]]
	unit_has_limits
}

unit_reloads() {
	systemctl reload broodd@site
	get 8001
	brood -i site status --json | json_holds '.apps[0].generation == 2'
	retry has_none_leaving site
}

unit_state() {
	property site MainPID && property site ActiveState && brood -i site pid site
}

unit_upgrades() {
	local before

	before=$(unit_state)
	brood -i site upgrade
	[ "$(unit_state)" = "$before" ]
	get 8001
}

unit_adopts() {
	local master workers

	master=$(property site MainPID) workers=$(brood -i site pid site)
	kill -KILL "$master"
	get 8001
	retry has_new_master site "$master"
	[ "$(brood -i site pid site)" = "$workers" ]
	unit_has_limits
}

warns_of() {
	journalctl --no-pager -p warning -u broodd@site | grep "$1"
}

unit_logs_by_priority() {
	kill -KILL "$(brood -i site pid site.0)"
	retry warns_of 'killed by SIGKILL'
	fails warns_of serves
}

unit_has_watchdog() {
	local master

	drop_in site WatchdogSec=3
	systemctl restart broodd@site
	master=$(property site MainPID)
	brood -i site upgrade
	sleep 7 # longer than the watchdog allows
	[ "$(property site MainPID)" = "$master" ]
	kill -STOP "$master"
	retry has_new_master site "$master"
	get 8001
}

unit_stops() {
	systemctl stop broodd@site
	[ "$(property site Result)" = success ]
	fails get 8001
}

count_hiding_is() {
	[ "$(pgrep -c -f '^sleep 7777[78]')" = "$1" ]
}

# One of the processes has left its session and its environment.
unit_stops_what_hides() {
	printf '%s\n' '[app:hide]' 'workers = 2' "command = sh -c 'env -i setsid sleep 77777 & exec sleep 77778'" \
		> /etc/brood/hide.conf
	systemctl start broodd@hide
	retry count_hiding_is 4
	brood -i hide stop hide
	retry count_hiding_is 0
	systemctl stop broodd@hide
}

unit_runs_as_user() {
	web_conf user 8002
	useradd --system service
	drop_in user User=service
	systemctl start broodd@user
	get 8002
	[ "$(stat -c %U "/proc/$(property user MainPID)")" = service ]
	systemctl stop broodd@user
}

unit_is_started_by_socket() {
	web_conf socket 8003
	printf '%s\n' '[Socket]' ListenStream=127.0.0.1:8003 > /etc/systemd/system/broodd@socket.socket
	systemctl daemon-reload
	systemctl start broodd@socket.socket
	fails is_active socket
	get 8003
	retry is_active socket
	fails grep 'in use' <(journalctl --no-pager -u broodd@socket)
	systemctl stop broodd@socket.{socket,service}
}

# A unit that is waiting for its restart is "activating".
unit_gives_up() {
	web_conf wrong 8004
	echo 'worker = 3' >> /etc/brood/wrong.conf
	fails systemctl start broodd@wrong
	sleep 2 # longer than RestartSec
	[ "$(property wrong ActiveState) $(property wrong NRestarts)" = 'failed 0' ]
}

# More often than systemd allows by default.
has_restarted_often() {
	[ "$(property busy NRestarts)" -ge 6 ]
}

unit_waits_for_port() {
	web_conf busy 8005
	systemd-run -q --unit=holder --working-directory=/run python3 /srv/web.py 8005
	serves 8005
	fails systemctl start broodd@busy
	retry has_restarted_often
	systemctl stop holder
	retry is_active busy
	get 8005
	systemctl stop broodd@busy
}
