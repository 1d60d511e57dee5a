# brood apply: what runs becomes what the file says, and nothing else is touched.

load ../../lib/common

setup() {
	common_setup
	need jq python3
	export NO_COLOR=1
}

# has_apps TEXT...: writes a configuration with the apps web, jobs and those of the arguments
has_apps() {
	{
		printf '[app:web]\ncommand = badworker\nworkers = 2\nlisten = 127.0.0.1:%s\n' "$PORT"
		printf '[app:jobs]\ncommand = badworker --no-listen\nworkers = 1\n'
		printf '%s\n' "$@"
	} | write_conf
}

pids() {
	brood status --json | jq -r --arg app "$1" '.apps[]|select(.name == $app).slots[].worker.pid'
}

app_names() {
	brood status --json | jq -r '[.apps[].name]|join(" ")'
}

has_names() {
	[ "$(app_names)" = "$1" ]
}

# plan BROOD-ARGUMENT...: the actions of a dry run: "web keep, jobs start"
plan() {
	brood apply --dry-run --json "$@" | jq -r '[.plan[]|"\(.app) \(.action)"]|join(", ")'
}

# counts BROOD-ARGUMENT...: the changes in the numbers of workers that a dry run announces: "web 2 3"
counts() {
	brood "$@" -c "$CONF" --dry-run --json |
		jq -r '[.plan[]|select(.workers)|"\(.app) \(.workers.from) \(.workers.to)"]|join(", ")'
}

@test "a plan says when the number of workers will change, and only then" {
	has_apps
	start_master
	retry_until 20 all_ready
	[ "$(counts deploy)" = "" ]
	brood scale web 4
	[ "$(counts deploy)" = "" ]

	sed -i 's/workers = 2/workers = 3/' "$CONF"
	[ "$(counts apply)" = "web 4 3" ]
	[ "$(counts deploy jobs)" = "" ]
	run -0 brood deploy -c "$CONF" --dry-run
	[[ $output == *"web: workers; 4 -> 3 workers"* ]]
	run -0 brood deploy -c "$CONF"
	[[ $output == *"web (changed: workers; 4 -> 3 workers) and jobs"$'\n'* ]]
	[ "$(pids web | wc -l)" = 3 ]

	# Another key ends the effect of `brood scale`.
	brood scale jobs 2
	sed -i 's/workers = 1/mode = single/' "$CONF"
	[ "$(counts deploy)" = "jobs 2 1" ]
}

@test "a plan says that a server follows a new number of CPUs" {
	need taskset
	(($(nproc) > 1)) || skip "needs two CPUs"
	has_apps
	sed -i '/^workers/d' "$CONF"
	start_master
	retry_until 20 all_ready
	before=$(pids web | wc -l)
	((before > 1)) || skip "needs a quota of two CPUs"
	taskset -pc "$(sed -n 's/^Cpus_allowed_list:\s*\([0-9]*\).*/\1/p' /proc/self/status)" "$(brood pid)"
	[ "$(counts apply)" = "" ]
	run -0 brood deploy -c "$CONF"
	[[ $output == *"web ($before -> 1 workers) and jobs"$'\n'* ]]
	[ "$(pids web | wc -l)" = 1 ]
}

@test "apply starts what is new, removes what is gone, rolls out what changed, leaves the rest alone" {
	has_apps '[app:old]' 'command = badworker --no-listen' 'workers = 1'
	start_master
	retry_until 20 all_ready
	web=$(pids web) jobs=$(pids jobs)

	run -0 brood apply -c "$CONF"
	[[ $output == *"nothing to change" && $output != *jobs* ]]
	run -0 brood apply -v -c "$CONF"
	[[ $output == *"keep"*"web, jobs, old"*"nothing to change"* ]]

	has_apps 'stop_timeout = 7s' '[app:fresh]' 'command = badworker --no-listen' 'workers = 1'
	[ "$(plan -c "$CONF")" = "web keep, jobs reload, fresh start, old remove" ]
	[ "$(app_names)" = "web jobs old" ]
	run -0 brood apply -c "$CONF"
	[[ $output == *"applying changes to jobs (changed: stop_timeout) and fresh; removing old"* ]]
	[[ ${lines[-1]} == "applied in "* && $output != *"ready after"* ]]
	[[ $output == *"fresh: 1/1 ready"* ]]
	[[ $output != *"web: 2/2"* ]]
	retry_until 20 has_names "web jobs fresh"
	[ "$(pids web)" = "$web" ]
	[ "$(pids jobs)" != "$jobs" ]
	run -0 ctl config
	[[ $output == *"[app:fresh]"* ]]

	# What was applied is in force: there is nothing left to do.
	jobs=$(pids jobs)
	run -0 brood apply -i "$NAME" --json
	python3 "$TESTS_DIR/lib/shapes.py" apply <<< "$output"
	[ "$(jq -r '.message, ([.plan[].action]|unique|join(" "))' <<< "$output")" = $'nothing to change\nkeep' ]
	[ "$(pids jobs)" = "$jobs" ]
}

@test "when several apps fail, the advice is about the slot that the reason names" {
	two() {
		write_conf <<- END
			[app:first]
			command = $1
			listen = none
			workers = 1
			[app:second]
			command = $2
			listen = none
			workers = 1
		END
	}
	two "sleep 1000" "sleep 1000"
	start_master
	two "sh -c 'exit 3'" "sh -c 'until grep -q first.0.*exit.3 $LOG; do sleep 0.05; done; exit 4'"
	sed -i 's/^workers = 1/&\nready = delay:50s/' "$CONF"
	run -1 brood apply -c "$CONF"
	[[ $output == *"brood: first.0: exit 3"*"brood why first.0"* ]]
	stop_master
}

@test "apply starts a master where none runs from the file, and finds it again by any path" {
	has_apps
	cp "$CONF" shop.conf
	sed -i 's/^name = .*/name = shop/' shop.conf
	run -0 brood apply -c shop.conf --dry-run
	[[ $output == *"start"*"web: "*"start"*"jobs: "* ]]
	run -69 brood -i shop ping
	run -0 brood apply -c shop.conf
	[[ $output == *"applying changes to web and jobs"*"web: 2/2 ready"* ]]
	mkdir deep
	ln -s "$T/shop.conf" deep/link.conf
	run -0 brood apply -c deep/link.conf
	[[ $output == *"nothing to change"* ]]
	run -0 brood -i shop shutdown
	run -0 brood apply -c shop.conf --json
	[ "$(jq -r '.name, (.plan|length)' <<< "$output")" = $'shop\n2' ]
	run -0 brood -i shop shutdown
}

@test "apply --no-wait --json tells the plan, whether a master runs or not" {
	has_apps
	for _ in 1 2; do
		run -0 brood apply -c "$CONF" --no-wait --json
		[ "$(jq -c '[.accepted, (.plan | length)]' <<< "$output")" = '[true,2]' ]
		retry_until 20 all_ready
	done
	run -0 ctl shutdown
}

@test "a wrong file, a missing program or a rollout that fails: the exit code, and the old workers serve" {
	has_apps
	start_master
	retry_until 20 all_ready
	web=$(pids web)

	has_apps '[app:more]' 'nonsense = 1'
	run -78 brood apply -c "$CONF"
	[[ $output == *"nonsense"* ]]
	has_apps '[app:more]' 'command = no-such-program'
	run -78 brood apply -c "$CONF" --dry-run
	[[ $output == *"no-such-program"* ]]
	run -78 brood apply -c "$CONF"
	[ "$(app_names)" = "web jobs" ]

	has_apps
	sed -i 's/^command = badworker$/command = badworker --exit-before-ready 3/' "$CONF"
	run -1 brood apply -c "$CONF"
	[[ $output == *"web (changed: command)"*"exit 3"* ]]
	[ "$(pids web)" = "$web" ]
	answers
	# It has failed, so there is still something to do.
	[ "$(plan -c "$CONF")" = "web reload, jobs keep" ]
	run -78 brood apply -c "$T/nowhere.conf"
	run -64 brood apply -i "$NAME" -c /dev/null
}

@test "an app that was stopped stays stopped" {
	has_apps
	start_master
	retry_until 20 all_ready
	run -0 ctl stop jobs
	run -0 brood apply -c "$CONF"
	[[ $output == *"nothing to change; keeping jobs (stopped by an operator)"* ]]
	sed -i 's/--no-listen/--no-listen --say hello/' "$CONF"
	run -0 brood apply -c "$CONF"
	[[ $output == *"leaving jobs stopped (changed: command)"* ]]
	[ "$(json_of '.apps[1].state' status)" = resting ]
	run -0 ctl start jobs
	[ "$(plan -c "$CONF")" = "web keep, jobs keep" ]
}

@test "an app with autostart = no waits for start, with all its workers" {
	has_apps '[app:batch]' 'command = badworker --no-listen' 'workers = 2' 'autostart = no'
	run -0 brood apply -c "$CONF" 3>&-
	[[ $output == *"leaving batch stopped"* ]]
	[ "$(brood status batch --json | jq -r '.apps[0]|"\(.state) \(.starts)"')" = "resting 0" ]
	[ "$(plan)" = "web keep, jobs keep, batch keep" ]
	run -0 brood start batch
	[[ $output == *"batch: 2/2 ready"* ]]
	brood reload batch
	[ "$(pids batch | wc -l)" = 2 ]
	# An app that is added to a running master waits, too.
	has_apps '[app:late]' 'command = badworker --no-listen' 'workers = 1' 'autostart = no'
	run -0 brood apply
	[[ $output == *"leaving late stopped"*"late: stopped"* ]]
	brood shutdown
}

@test "reload starts an app that was just added to the file, and touches no other" {
	has_apps
	start_master
	retry_until 20 all_ready
	web=$(pids web) jobs=$(pids jobs)
	has_apps 'stop_timeout = 7s' '[app:fresh]' 'command = badworker --no-listen' 'workers = 1'
	run -1 ctl reload nobody
	[[ $output == *'no app "nobody"'* ]]
	run -0 ctl reload fresh
	[[ $output == *"fresh: 1/1 ready"* ]]
	[ "$(pids web) $(pids jobs)" = "$web $jobs" ]
	[ "$(plan -c "$CONF")" = "web keep, jobs reload, fresh keep" ]
	# A restart of everything means the new one, too.
	fresh=$(pids fresh)
	run -0 ctl restart
	[ "$(pids fresh)" != "$fresh" ]
}

@test "the file needs no -c" {
	printf '[app:queue]\ncommand = sleep 1000\nlisten = none\n' > shop.conf
	run -0 brood check shop.conf
	run -0 brood config shop.conf
	[[ $output == *"[app:queue]"* ]]
	run -64 brood check -c shop.conf brood.conf
	run -0 brood start shop.conf
	run -0 brood apply -v shop.conf
	[[ $output == *"keep    queue"* ]]
	run -0 brood delete -i shop
}

@test "the instance of all.conf is not called all, which means every app" {
	printf '[app:queue]\ncommand = sleep 1000\nlisten = none\n' > all.conf
	run -0 brood start all.conf
	[ "$(brood ls --json | jq -r '.instances[].name')" = all.conf ]
	run -0 brood stop all
	run -0 brood start all
	run -0 brood delete -i all.conf
}

sections() {
	brood "$@" --json | jq -r '[.sections[]? | [.action, .section] + .keys | join(" ")] | join(", ")'
}

@test "apply, deploy and their dry runs report changes to hooks, [http] and [master]" {
	local page=('[hook:page]' 'on = died' 'command = true') http

	has_apps "${page[@]}"
	brood apply
	[ -z "$(sections apply --dry-run)" ]
	brood upgrade
	[ -z "$(sections apply --dry-run)" ]

	has_apps
	run -0 brood apply --dry-run
	[[ $output == *"remove  [hook:page]"* && $output != *"nothing to change"* ]]
	[ "$(sections deploy --dry-run)" = 'remove hook:page' ]
	run -0 brood apply
	[[ $output == *"removing [hook:page]"* && $output != *"nothing to change"* ]]
	[ -z "$(sections apply)" ]

	has_apps "${page[@]}"
	brood apply --json | json_holds '.sections[0].action == "add" and .message != "nothing to change"'
	has_apps "${page[@]}" 'pause = 1m'
	sed -i -e '/^name = /d' -e '/^\[master\]/a name = other' "$CONF"
	[ "$(sections apply --dry-run)" = 'change master name, change hook:page pause' ]
	[[ $(brood apply --dry-run) == *"the master has to restart for name"* ]]

	# A reload of one app does not start the page, so that change is still to come.
	http=$PORT
	free_port
	set -- '[http]' "listen = 127.0.0.1:$PORT"
	PORT=$http
	has_apps "${page[@]}" "$@"
	brood reload jobs
	[ "$(sections apply --dry-run)" = 'add http' ]
	brood shutdown
}
