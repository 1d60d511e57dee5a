# project root: the directory that holds `current` and `releases` belongs to that project, even if only
# the releases have a brood.conf.

load ../../lib/common

setup() {
	common_setup
	need jq
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# release PROJECT NAME
release() {
	mkdir -p "$T/$1/releases/$2"
	cat > "$T/$1/releases/$2/brood.conf" << END
[app:web]
command = badworker
workers = 1
listen = unix:$T/$1.sock
min_uptime = 1ms
END
	ln -sfn "releases/$2" "$T/$1/current"
}

# serves PROJECT NAME: asks from the current directory
serves() {
	[ "$(brood status --json | jq -r '.apps[0].release')" = "$(realpath "$T/$1/releases/$2")" ]
}

@test "commands in the root mean the project's current release, and no other project" {
	release blog 1
	(cd blog/current && brood deploy)
	release shop 1
	cd shop
	run_failing brood reload
	[[ $output == *"$T/shop/current/brood.conf"* ]]
	brood deploy
	serves shop 1
	release shop 2
	brood deploy
	serves shop 2
	mkdir shared
	cd shared
	brood rollback
	serves shop 1
	brood shutdown
	release shop 3
	cd "$T/shop"
	brood start
	serves shop 3
	cd "$T/blog"
	serves blog 1

	mkdir releases/2
	cd releases/2
	run -78 brood deploy
}

@test "a program that was started in the root is still found there" {
	release shop 1
	cd shop
	brood start -a own -n 1 -l "unix:$T/own.sock" -- badworker
	[ "$(brood status --json | jq -r '.apps[0].name')" = own ]
}

@test "a command about one app reads neither the file nor the status of the others" {
	need strace
	release shop 1
	cd shop
	brood deploy
	for command in status describe logs pid; do
		strace -s 200 -e trace=sendto,openat -o "$T/trace" brood "$command" web > /dev/null
		grep -q 'method.*hello' "$T/trace"
		run -1 grep -E 'open.*brood[.]conf|status.....params...[{][}]' "$T/trace"
	done
	# An app that only the file has so far is still the project's.
	printf '[app:mail]\ncommand = sleep 999\nlisten = none\nready = delay:1ms\n' >> current/brood.conf
	brood reload mail
	[ "$(brood pid mail.0)" = "$(brood pid mail)" ]
}
