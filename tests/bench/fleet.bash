# fleet.bash: a hundred programs under one master, under a master each, under PM2 and under supervisord,
# one after the other in the same run. tests/bench/run reads this file and has row(), until_true() and
# the rest.
#
# For each: seconds until all programs run, the median milliseconds of the list, and the memory of the
# supervisor's own processes (Pss: what they share counts once). Lists are asked for during 3 s at least, because
# the machine itself is faster in one second than in another.
#
# FLEET		how many programs (100)
# PM2		the program pm2 (default: of $BUILD/pm2, where npm can install it, else in PATH)
#
# PM2 and supervisord are optional. Each gets a directory of its own in $T, and is ended by its pid.

fleet_size=${FLEET:-100}
fleet_pm2=
fleet_keeper=		# who runs the programs: one, many, pm2 or supervisord
fleet_roots=()		# pids of that supervisor

# OxMgr, a process manager in Rust, publishes these figures for 100 processes: 0.8 s, 3 ms and 10 MB, with
# 5.4 s, 272 ms and 168 MB for PM2. brood aims to beat its ratios for start time and memory.
rival_start=0.148 rival_memory=0.0595
list_ratio=0.05 # 20 times as fast as PM2

all_sleep() {
	[ -e "$T/$1.up" ] && [ "$(wc -l < "$T/$1.up")" -ge "$fleet_size" ]
}

is_sleeper() {
	local name=

	read -r name 2> /dev/null < "/proc/$1/comm"
	[ "$name" = sleeper ]
}

# The processes of the supervisor, and the programs that it runs.
fleet_processes() {
	local root

	for root in "${fleet_roots[@]}"; do
		echo "$root"
		"$BUILD/tests/lib/descendants" "$root"
	done
}

fleet_memory_kb() {
	local pid files=()

	for pid in $(fleet_processes); do
		is_sleeper "$pid" || files+=("/proc/$pid/smaps_rollup")
	done
	awk '/^Pss:/ {sum += $2} END {print sum + 0}' "${files[@]}" 2> /dev/null
}

# measure KEEPER TIMES LIST...: starts the programs by start_KEEPER, which sets fleet_roots, and asks for the
# list so many times by the command LIST. Sets START, LIST and MEMORY.
measure() {
	local keeper=$1 times=$2 begin

	shift 2
	fleet_keeper=$keeper
	begin=$(floor now)
	"start_$keeper" "$T/$keeper.up" > "$T/$keeper.log" 2>&1
	until_true 300 all_sleep "$keeper" || sed 's/^/# /' "$T/$keeper.log" | tail -n 5
	START=$(sort -n "$T/$keeper.up" | awk -v begin="$begin" 'END {printf "%.2f", ($1 - begin) / 1000}')
	# brood takes a program without a port for ready after a second.
	sleep 3
	"roots_$keeper"
	LIST=$(floor time "$times" "$@")
	MEMORY=$(fleet_memory_kb)
	"end_$keeper" >> "$T/$keeper.log" 2>&1
	fleet_end
}

# Ends what is left, also if the bench was interrupted.
fleet_end() {
	local pid processes

	[ -n "$fleet_keeper" ] || return 0
	[ ${#fleet_roots[@]} -gt 0 ] || "roots_$fleet_keeper"
	processes=$(fleet_processes)
	for pid in "${fleet_roots[@]}"; do
		gone "$pid" || kill -TERM "$pid" 2> /dev/null
	done
	for pid in "${fleet_roots[@]}"; do
		until_true 20 gone "$pid" || kill -KILL "$pid" 2> /dev/null
	done
	for pid in $processes; do
		! is_sleeper "$pid" || kill -KILL "$pid" 2> /dev/null
	done
	fleet_keeper='' fleet_roots=()
}

# ---- brood

start_one() {
	local i

	printf '[master]\nname = fleet\nrun_dir = %s\n' "$T/run" > "$T/fleet.conf"
	for ((i = 0; i < fleet_size; i++)); do
		printf '[app:p%d]\ncommand = %s %s\nlisten = none\nworkers = 1\n' "$i" \
			"$BUILD/tests/bench/sleeper" "$1"
	done >> "$T/fleet.conf"
	brood start --no-wait -c "$T/fleet.conf"
}

start_many() {
	local i

	for ((i = 0; i < fleet_size; i++)); do
		brood start --no-wait -a "p$i" -l none -- "$BUILD/tests/bench/sleeper" "$1"
	done
}

brood_roots() {
	mapfile -t fleet_roots < <(brood ls --json | grep -o '"pid": [0-9]*' | grep -o '[0-9]*$')
}

roots_one() { brood_roots; }
roots_many() { brood_roots; }
end_one() { brood shutdown --all; }
end_many() { brood shutdown --all; }

# ---- PM2

find_pm2() {
	local there=$BUILD/pm2/node_modules/.bin/pm2

	fleet_pm2=${PM2:-}
	[ -n "$fleet_pm2" ] || [ ! -x "$there" ] || fleet_pm2=$there
	[ -n "$fleet_pm2" ] || fleet_pm2=$(command -v pm2) || {
		echo "PM2 is missing: npm install --prefix $BUILD/pm2 pm2"
		return 1
	}
	export PM2_HOME=$T/pm2 PM2_DISABLE_VERSION_CHECK=true
	mkdir -p "$PM2_HOME" && touch "$PM2_HOME/touch" # or PM2 reports its installation over the network
}

start_pm2() {
	local i comma=

	{
		printf '{"apps": ['
		for ((i = 0; i < fleet_size; i++)); do
			printf '%s{"name": "p%d", "script": "%s", "args": "%s", "interpreter": "none"}' \
				"$comma" "$i" "$BUILD/tests/bench/sleeper" "$1"
			comma=,
		done
		printf ']}\n'
	} > "$T/fleet.json"
	"$fleet_pm2" start "$T/fleet.json"
}

roots_pm2() { fleet_roots=("$(cat "$PM2_HOME/pm2.pid")"); }
end_pm2() { "$fleet_pm2" kill; }

# ---- supervisord

has_supervisord() {
	command -v supervisord > /dev/null && command -v supervisorctl > /dev/null && return
	echo "supervisord is missing: apt-get install supervisor"
	return 1
}

start_supervisord() {
	local i dir=$T/supervisord

	mkdir "$dir"
	{
		printf '[supervisord]\nnodaemon=true\nlogfile=%s/log\npidfile=%s/pid\nchildlogdir=%s\n' \
			"$dir" "$dir" "$dir"
		printf '[unix_http_server]\nfile=%s/sock\n[supervisorctl]\nserverurl=unix://%s/sock\n' \
			"$dir" "$dir"
		printf '[rpcinterface:supervisor]\nsupervisor.rpcinterface_factory=%s\n' \
			supervisor.rpcinterface:make_main_rpcinterface
		for ((i = 0; i < fleet_size; i++)); do
			printf '[program:p%d]\ncommand=%s %s\nstartsecs=0\n' "$i" \
				"$BUILD/tests/bench/sleeper" "$1"
		done
	} > "$dir/conf"
	supervisord -c "$dir/conf" &
	fleet_roots=($!)
}

roots_supervisord() { :; }
end_supervisord() { kill -TERM "${fleet_roots[0]}" && wait "${fleet_roots[0]}"; }

# ---- the figure

# share PM2 RATIO: what a rival with this ratio to PM2 would have here
share() {
	awk -v pm2="$1" -v ratio="$2" 'BEGIN {print pm2 * ratio}'
}

figure_fleet() {
	local start list memory pm2_start=- pm2_list=- pm2_memory=- more=

	trap 'fleet_end; cluster_clean' EXIT
	echo "$fleet_size programs; the floor is PM2"
	if find_pm2; then
		measure pm2 45 "$fleet_pm2" list
		pm2_start=$START pm2_list=$LIST pm2_memory=$MEMORY
	fi
	if has_supervisord; then
		measure supervisord 45 supervisorctl -c "$T/supervisord/conf" status
		more="  (supervisord: $START s, $LIST ms, $MEMORY kB)"
	fi
	measure one 1000 brood ls
	start=$START list=$LIST memory=$MEMORY
	measure many 300 brood ls
	if [ -z "$fleet_pm2" ]; then
		printf '%-44s %10s s %10s ms %10s kB\n' "one master" "$start" "$list" "$memory" \
			"a master each" "$START" "$LIST" "$MEMORY"
	else
		row "one master: all run" "$start" s "$pm2_start" "$(share "$pm2_start" $rival_start)"
		row "  brood ls" "$list" ms "$pm2_list" "$(share "$pm2_list" $list_ratio)"
		row "  its memory" "$memory" kB "$pm2_memory" "$(share "$pm2_memory" $rival_memory)"
		row "a master each: all run" "$START" s "$pm2_start" "$pm2_start"
		row "  brood ls" "$LIST" ms "$pm2_list" "$pm2_list"
		row "  their memory" "$MEMORY" kB "$pm2_memory" "$pm2_memory"
	fi
	row "brood ls: one master" "$list" ms - 10
	row "brood ls: a master each" "$LIST" ms - 40
	[ -z "$more" ] || echo "$more"
	trap cluster_clean EXIT
}
