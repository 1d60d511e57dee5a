# limits.bash: max_cpu, max_memory_hard and nice, as measured by the kernel, and the features that depend on it.
# shellcheck shell=bash disable=SC2154 # variables of common.bash

# app NAME COMMAND [LINE...]: prints a section for a program without a port.
app() {
	printf '[app:%s]\ncommand = %s\nworkers = 1\nlisten = none\nready = delay:10ms\n' "$1" "$2"
	printf '%s\n' "${@:3}"
}

spin='sh -c "while :; do :; done"'

cpu_ms() {
	local ns _

	read -r ns _ < "/proc/$1/schedstat"
	echo $((ns / 1000000))
}

now_ms() {
	echo $((${EPOCHREALTIME/./} / 1000))
}

cpu_is_throttled() {
	local pid used took

	app busy "$spin" 'max_cpu = 10%' > busy.conf
	login root brood start -c busy.conf
	pid=$(brood pid busy.0)
	took=$(now_ms) used=$(cpu_ms "$pid")
	sleep 2
	used=$(($(cpu_ms "$pid") - used)) took=$(($(now_ms) - took))
	grep '^nr_throttled [1-9]' "$(cgroup_of "$pid")/cpu.stat"
	brood delete -i busy
	echo "# max_cpu = 10%: $used ms of CPU time in $took ms"
	[ $((100 * used / took)) -le 13 ]
}

# The workers spin only while they are measured, because that is slow to emulate.
gated='sh -c "read x < /run/gate; while :; do :; done"'

compare_web_and_batch() {
	local web batch web_ms batch_ms

	web=$(brood pid web.0) batch=$(brood pid batch.0)
	web_ms=$(cpu_ms "$web") batch_ms=$(cpu_ms "$batch")
	exec 3<> /run/gate
	printf '\n\n' >&3
	sleep 1
	web_ms=$(($(cpu_ms "$web") - web_ms)) batch_ms=$(($(cpu_ms "$batch") - batch_ms))
	rm /run/gate
	brood delete --all
	echo "# nice = 0: $web_ms ms of CPU time; nice = 19: $batch_ms ms"
	[ $web_ms -gt $((4 * batch_ms)) ]
}

# nice_has_effect [VARIABLE=VALUE]
nice_has_effect() {
	mkfifo /run/gate
	{ app web "$gated" && app batch "$gated" nice=19; } > nice.conf
	login root "$@" brood start -c nice.conf
	compare_web_and_batch
}

nice_has_effect_across_instances() {
	mkfifo /run/gate
	app web "$gated" > web.conf
	app batch "$gated" nice=19 > batch.conf
	login root 'brood start -c web.conf && brood start -c batch.conf'
	retry grep -x 1 "$(cgroup_of "$(brood pid -i batch)")/../cpu.weight"
	brood upgrade -i batch
	systemctl daemon-reload
	compare_web_and_batch
}

has_logged() {
	grep -E "$1" "$(state_dir)/memory.log"
}

memory_is_limited() {
	app greedy 'sh -c "until rm /run/eat 2> /dev/null; do sleep 0.3; done; exec tail /dev/zero"' \
		'max_memory_hard = 20M' > memory.conf
	login root brood start -c memory.conf
	touch /run/eat
	retry has_logged 'greedy.0 .*killed by the kernel: out of memory .max_memory_hard = 20M'
	brood delete -i memory
}

# kill_master INSTANCE: and waits for its successor.
kill_master() {
	local master

	master=$(brood pid -i "$1")
	kill -KILL "$master"
	retry is_other_master "$1" "$master"
}

is_other_master() {
	local now

	now=$(brood pid -i "$1") && [ "$now" != "$2" ] && brood ping -i "$1"
}

# The master that reports it is not the one that started the worker.
lost_process_is_reported() {
	app parent 'sh -c "while sleep 0.3; do ! rm /run/eat 2> /dev/null || tail /dev/zero; done"' > memory.conf
	login root brood start -c memory.conf
	brood upgrade -i memory
	kill_master memory
	echo 60M > "$(cgroup_of "$(brood pid -i memory)")/../memory.max"
	touch /run/eat
	retry has_logged 'parent.0 .*out of memory: the kernel killed 1 child process of this worker'
	brood delete -i memory
}

change_master() {
	local workers

	brood reload shop
	retry has_none_leaving shop
	workers=$(brood pid shop)
	brood upgrade -i shop
	kill_master shop
	[ "$(brood pid shop)" = "$workers" ]
}

has_none_leaving() {
	brood status -i "$1" --json | json_holds '[.. | .leaving? | numbers] | add == 0'
}

master_changes_lose_nothing() {
	login root brood start -a shop -n 2 -l 127.0.0.1:8090 -- "$hello"
	loses_nothing 8090 change_master
	brood delete shop
}

runs_installed_program() {
	[[ $(readlink "/proc/$1/exe") != *deleted* ]]
}

package_upgrades() {
	local workers

	login root brood start -a shop -n 2 -l 127.0.0.1:8090 -- "$hello"
	login deploy brood start -a blog -n 1 -l 127.0.0.1:8091 -- "$hello"
	workers=$(pgrep -x brood-hello)
	loses_nothing 8090 dpkg -i files/brood.deb
	runs_installed_program "$(brood pid -i shop)"
	retry runs_installed_program "$(login deploy brood pid -i blog)"
	[ "$(pgrep -x brood-hello)" = "$workers" ]
	get 8091
	brood delete shop
	login deploy brood delete blog
}

# The source of the table in brood-hosts(7).
print_features() {
	login root brood doctor --json | jq -r '.checks[] | select(.part == "machine") | "# \(.name): \(.answer): \(.found)"'
}
