# memory.bash: deploys on a machine that is really out of memory. Redis is its largest process.
# shellcheck shell=bash

# write_release NUMBER: a server with 100 MB of data, which takes four seconds to stop.
write_release() {
	cat > shop.js <<- END
		global.cache = Buffer.alloc(100 << 20, 1);
		const server = require('http').createServer((q, r) => r.end('release $1')).listen(8080);
		process.on('SIGTERM', () => { server.close(); setTimeout(process.exit, 4000); });
	END
}

# read_field LABEL FILE
read_field() {
	awk -v label="$1" '$1 == label { print $2 }' "$2"
}

# leave_room PERCENT: fills the memory until that much of one more worker fits.
leave_room() {
	local worker_kb

	retry has_none_leaving shop
	rm -f /mnt/ballast
	worker_kb=$(read_field Pss: "/proc/$(brood pid shop.0)/smaps_rollup")
	fallocate -l $(($(read_field MemAvailable: /proc/meminfo) - worker_kb * $1 / 100))K /mnt/ballast
	echo "# a worker uses $worker_kb kB, and $(read_field MemAvailable: /proc/meminfo) kB are available"
}

# Before the kernel kills anything, it evicts and rereads the programs' code, which takes the emulator many minutes.
lock_code() {
	local files

	mapfile -t files < <(awk '$6 ~ /^\/usr\// && !seen[$6]++ { print $6 }' <(cat /proc/[0-9]*/maps))
	systemd-run -p OOMScoreAdjust=-1000 python3 -c '
import ctypes, mmap, os, signal, sys
maps = [mmap.mmap(os.open(name, os.O_RDONLY), 0, prot=mmap.PROT_READ) for name in sys.argv[1:]]
assert ctypes.CDLL(None).mlockall(1) == 0
os.mkdir("/run/locked")
signal.pause()' "${files[@]}" "$(command -v brood)" "$(command -v broodd)"
	retry test -e /run/locked
}

redis_has_data() {
	[ "$(redis-cli strlen data)" = 170000001 ]
}

small_server_starts() {
	echo never > /sys/kernel/mm/transparent_hugepage/enabled # shrinks the reserves of the kernel
	mount -t tmpfs -o size=100% none /mnt
	systemd-run redis-server --save ''
	retry redis-cli setrange data 170000000 x
	write_release 1
	printf '[app:shop]\ncommand = node shop.js\nworkers = 4\n' > shop.conf
	login root brood deploy -c shop.conf
	redis_has_data
}

deploy_waits_for_memory() {
	leave_room 150
	write_release 2
	brood deploy -c shop.conf | tee said
	[ "$(read_field oom_kill /proc/vmstat)" = 0 ]
	grep 'memory is low' said
	[ "$(get 8080)" = 'release 2' ]
	redis_has_data
}

deploy_without_memory_harms_nothing() {
	local workers

	rm /mnt/ballast
	lock_code
	leave_room 10 # the kernel can find tens of MB more than it calls available
	workers=$(brood pid shop)
	write_release 3
	fails brood deploy -c shop.conf &> said
	sed 's/^/# /' said
	grep 'may not fit in memory' said
	[ "$(read_field oom_kill /proc/vmstat)" -gt 0 ]
	[ "$(brood pid shop)" = "$workers" ]
	[ "$(get 8080)" = 'release 2' ]
	redis_has_data
}

handover_needs_no_memory() {
	local kills

	kills=$(read_field oom_kill /proc/vmstat)
	echo 'handover = after' >> shop.conf
	brood deploy -c shop.conf
	[ "$(read_field oom_kill /proc/vmstat)" = "$kills" ]
	[ "$(get 8080)" = 'release 3' ]
	redis_has_data
}
