# The key `watch` and `brood run --watch`: a saved source file is followed by new workers.

load ../../lib/common

setup() {
	common_setup
	need python3
	export NO_COLOR=1
	mkdir site
	cat > site/app.py << 'END'
import os, socket, time
import shown

print("serves", shown.TEXT, flush=True)
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
time.sleep(100000)
END
	echo 'TEXT = "one"' > site/shown.py
}

# watched WATCH: one worker of site/app.py, whose files WATCH names
watched() {
	write_conf << END
[app:web]
command = python3 -B app.py
directory = $T/site
workers = 1
listen = none
handover = beside
ready = notify
restart_delay = 10ms
watch = $1
END
	start_master
	retry_until 20 all_ready
	retry_until 20 watches
}

# Returns true when a child of the master watches the directory.
watches() {
	local pid children

	read -ra children < "/proc/$MASTER/task/$MASTER/children" || true
	for pid in "${children[@]}"; do
		grep -qs '^inotify' "/proc/$pid/fdinfo/"* && return 0
	done
	return 1
}

# save FILE TEXT: as editors do that write a new file and rename it
save() {
	mkdir -p "$(dirname "$T/site/$1")"
	echo "$2" > "$T/site/$1.part~"
	mv "$T/site/$1.part~" "$T/site/$1"
}

# saved FILE: new workers start because of that file
saved() {
	logged "${1//./\\.}( and others)?: reloading"
}

@test "a saved file brings new workers, also in a directory that is new" {
	watched auto
	echo 'TEXT = "two"' > site/shown.py
	retry_until 20 logged 'serves two'
	saved shown.py
	save shown.py 'TEXT = "three"'
	retry_until 20 logged 'serves three'
	save deep/er/part.py 'x = 1'
	retry_until 20 saved deep/er/part.py
}

@test "files that the patterns do not mean change nothing" {
	watched '*.py !made'
	mkdir -p site/node_modules site/made site/.git
	for name in notes.txt node_modules/a.py made/b.py .git/c.py .hidden.py shown.py~; do
		echo 'x = 1' > "site/$name"
	done
	# Saves are reported in their order, so a wrong report would come before this one.
	save last.py 'x = 1'
	retry_until 20 logged ': reloading'
	saved last.py
	log_count_is ': reloading' 1
}

@test "a program that is broken leaves the old worker, and the next save mends it" {
	watched auto
	pid=$(json_of '.apps[0].slots[0].worker.pid' status)
	save shown.py 'TEXT ='
	retry_until 20 logged 'SyntaxError'
	save shown.py 'TEXT = "mended"'
	retry_until 20 logged 'serves mended'
	retry_until 20 logged "pid $pid: draining: replaced by"
}

@test "brood run --watch restarts the program of a command line" {
	cd site
	spawn brood run --watch -i dev -a web -l none --set ready=notify -- python3 -B app.py
	MASTER=$SPAWNED NAME=dev
	retry_until 20 all_ready
	retry_until 20 watches
	save shown.py 'TEXT = "two"'
	retry_until 20 logged 'serves two'
}

@test "the watch follows a directory that is rebuilt or swapped" {
	watched auto
	cp -r site next
	echo 'TEXT = "swapped"' > next/shown.py
	mv site old
	mv next site
	retry_until 20 logged 'serves swapped'
	rm -r site
	mkdir site
	cp old/app.py site
	save shown.py 'TEXT = "rebuilt"'
	retry_until 20 logged 'serves rebuilt'
	save shown.py 'TEXT = "saved"'
	retry_until 20 logged 'serves saved'
	stop_master
}

@test "an app that rewrites its source at each start stops reloading, with a warning" {
	watched auto
	save shown.py $'import time\nopen("made.py", "w").write("# generated")\ntime.sleep(0.3)\nTEXT = "two"'
	retry_until 60 logged 'not reloading for made\.py: .* !made\.py'
	save shown.py 'TEXT = "three"'
	retry_until 20 logged 'serves three'
	stop_master
}
