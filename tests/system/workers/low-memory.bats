# Reloads on a machine without free memory. The master only sees a /proc/meminfo that says so; tests/host has
# the real thing.

load ../../lib/common

# web [KEY]: starts a master. Each worker has a child and an orphan, and is ready once $T/go exists.
web() {
	need_root
	need unshare
	unshare -m true || skip "no mount namespaces"
	printf 'MemAvailable: 1 kB\nSwapFree: 0 kB\n' > "$T/meminfo"
	cat > "$T/worker" << END
sleep 3600 &
child=\$!
(setsid sleep 3600 & echo \$\$ \$child \$! > $T/pids)
until [ -e $T/go ]; do sleep 0.1; done
exec badworker
END
	write_conf << END
[app:web]
command = sh $T/worker
workers = 1
listen = 127.0.0.1:$PORT
ready = exec:test -e $T/go
ready_timeout = 1h
${1:-}
END
	touch "$T/go"
	# shellcheck disable=SC2016 # for the inner shell
	unshare -m sh -c 'mount --bind "$0" /proc/meminfo && exec broodd -c "$1"' "$T/meminfo" "$CONF" \
		>> "$LOG" 2>&1 < /dev/null 3>&- &
	MASTER=$!
	PIDS+=("$MASTER")
	retry_until 60 all_ready
	# The readiness check can pass before the script has run.
	retry_until 60 answers
}

begin_reload() {
	rm "$T/go" "$T/pids"
	ctl reload web --no-wait
	retry_until 20 test -s "$T/pids"
}

scores_are() {
	local pid

	for pid in $(< "$T/pids"); do
		[ "$(< "/proc/$pid/oom_score_adj")" = "$1" ] || return
	done
}

@test "a worker that does not fit is the OOM killer's first choice until it is ready, with its descendants" {
	web
	begin_reload
	retry_until 20 logged 'may not fit in memory.*handover = after'
	retry_until 20 scores_are 1000
	touch "$T/go"
	retry_until 20 scores_are "$(< /proc/self/oom_score_adj)"
	stop_master
}

@test "oom_score_adj also applies to a worker that does not fit" {
	web 'oom_score_adj = 900'
	begin_reload
	retry_until 20 logged 'may not fit in memory'
	scores_are 900
	stop_master
}

@test "handover = after needs no free memory" {
	web 'handover = after'
	run -0 ctl reload web
	[[ $output != *memory* ]]
	stop_master
}
