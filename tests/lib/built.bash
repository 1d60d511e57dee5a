# built.bash: the setup and the helpers for tests of [releases]. Each test starts in an empty git repository, $T/shop.

setup() {
	built_setup
}

built_setup() {
	common_setup
	need git jq
	export NO_COLOR=1 GIT_CONFIG_NOSYSTEM=1
	export GIT_AUTHOR_NAME=test GIT_AUTHOR_EMAIL=test@example.com
	export GIT_COMMITTER_NAME=test GIT_COMMITTER_EMAIL=test@example.com
	STORE=$T/shop.brood
	git init -q shop
	cd shop || return 1
}

teardown() {
	touch "$T/go"
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# project [LINE...]: writes brood.conf with these lines before the app, and $KEYS in it
project() {
	printf '%s\n' "$@" '[app:web]' 'command = sh serve' 'workers = 1' "listen = 127.0.0.1:$PORT" \
		'min_uptime = 1ms' 'stall_after = 10s' 'ready_timeout = 1h' "${KEYS:-}" > brood.conf
}

# version NAME [SHELL]: commits a version whose workers run SHELL first
version() {
	printf '%s\nVERSION=%s exec badworker\n' "${2:-}" "$1" > serve
	git add -A
	git commit -qm "$1"
}

deploy_version() {
	version "$@"
	brood deploy
}

runs() {
	grep -qzx "VERSION=$1" "/proc/$(brood pid web)/environ" 2> /dev/null
}

# Checks "NUMBER STATE" of each release, separated by commas.
releases_are() {
	[ "$(brood releases --json | jq -r '[.releases[] | "\(.release) \(.state)"] | join(", ")')" = "$1" ]
}

current_is() {
	[ "$(readlink "$STORE/current")" = "releases/$1" ]
}

# Prints a command that waits until the file `go` exists, provided that the file `slow-NAME` does.
gate() {
	echo "sh -c 'if [ -e $T/slow-$1 ]; then touch $T/in-$1; until [ -e $T/go ]; do sleep 0.05; done; fi'"
}
