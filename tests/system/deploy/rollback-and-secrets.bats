# A rollback restores code and brood.conf. It revives no revoked secret unasked, and undoes no good deploy
# after a failed one.

load ../../lib/common

setup() {
	common_setup
	need jq
	export NO_COLOR=1
	mkdir shop
	cd shop || return
	echo TOKEN=first > .env
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# add_app NAME [KEYS]
add_app() {
	cat >> brood.conf <<- END
		[app:$1]
		command = sh run
		directory = current
		listen = unix:$T/$1.sock
		workers = 1
		min_uptime = 1ms
		stall_after = 10s
		${2-dotenv = .env}
	END
}

# release N [SHELL]: writes a release that runs SHELL first, and links to it.
release() {
	mkdir -p "releases/$1"
	printf '%s\nRELEASE=%s exec badworker\n' "${2:-}" "$1" > "releases/$1/run"
	ln -sfn "releases/$1" current
}

two_releases() {
	release 1
	brood deploy
	release 2
	brood deploy
}

rotate() {
	echo "TOKEN=$1" > .env
	brood deploy
}

variable() {
	tr '\0' '\n' < "/proc/$(brood pid "$1.0")/environ" | sed -n "s/^$2=//p"
}

# runs APP RELEASE TOKEN
runs() {
	[ "$(variable "$1" RELEASE) $(variable "$1" TOKEN)" = "$2 $3" ]
}

@test "a rollback takes the old code and brood.conf, with today's environment files" {
	printf 'TOKEN=first\nGONE=1\nMODE=file\n' > .env
	add_app web $'dotenv = .env\n[env:web]\nMODE = one'
	release 1
	brood deploy
	release 2
	sed -i 's/MODE = one/MODE = two/' brood.conf
	printf 'TOKEN=second\nMODE=file\n' > .env
	brood deploy
	brood upgrade

	mv .env hidden
	run -1 brood rollback
	[[ $output == *.env*"--env-files old"* ]]
	runs web 2 second
	mv hidden .env
	run -0 brood rollback
	[[ $output == *"today's values"*TOKEN* && $output != *second* ]]
	runs web 1 second
	[ "$(variable web MODE),$(variable web GONE)" = one, ]
}

@test "a path through the link leads to the old release's file, and --env-files old reads no file" {
	add_app web $'env_file = current/own.env\ndotenv = .env'
	for n in 1 2; do
		release "$n"
		printf 'OWN=%s\nTOKEN=overridden\n' "$n" > current/own.env
		rotate "token$n"
	done
	brood rollback
	runs web 1 token2
	[ "$(variable web OWN)" = 1 ]
	rm .env
	brood rollback --env-files old
	runs web 2 token2
}

@test "after a rotation, a rollback asks what to undo, even after a reboot" {
	add_app web
	add_app plain ""
	two_releases
	rotate second
	brood shutdown --all
	(cd / && brood start all)
	for app in "" web; do
		run -1 brood rollback $app
		[[ $output == *"--env-files old"*"--env-files current"* ]]
	done
	runs web 2 second

	brood rollback --env-files old
	runs web 2 first
	runs plain 2 ""
	brood rollback --env-files current
	runs web 1 second
	runs plain 1 ""
}

@test "without earlier code, a rollback undoes the edit, and its failure does not blame the files" {
	add_app web
	release 1 "[ \$TOKEN != first ] || [ ! -e $T/revoked ] || exit 1"
	brood deploy
	rotate second
	run -1 brood rollback --env-files current
	touch "$T/revoked"
	run -1 brood rollback
	runs web 1 second
	brood status --json | json_holds '[.apps[0].findings[]? | select(.kind == "failed_deploy")] == []'
	rm "$T/revoked"
	brood rollback
	runs web 1 first
}

@test "a release that 0.9.1 has saved gets today's values too" {
	local saved

	add_app web
	two_releases
	brood shutdown --all
	saved=$(find "$BROOD_STATE_DIR" -name '*.releases')
	sed -i 's/"version":2/"version":1/; s/"env_files"/"unknown1"/g; s/"old_defaults"/"unknown2"/g' "$saved"
	(cd / && brood start all)
	echo TOKEN=second > .env
	brood rollback
	runs web 1 second
}

# Writes a release with its own brood.conf, whose migration refuses a newer schema. No link leads to it.
migrating_release() {
	mkdir -p "releases/$1"
	echo "RELEASE=$1 exec badworker" > "releases/$1/run"
	echo "[ ! -e $T/broken ] && [ ! -e $T/schema.$(($1 + 1)) ] && touch $T/schema.$1" > "releases/$1/migrate"
	cat > "releases/$1/brood.conf" <<- END
		[app:migrate]
		command = sh migrate
		restart = never
		[app:web]
		command = sh run
		listen = unix:$T/web.sock
		workers = 1
		min_uptime = 1ms
		after = migrate
	END
}

@test "a rollback completes a failed deploy of the previous release, and of no other" {
	for n in 1 2 3; do
		migrating_release $n
	done
	cd releases/1
	brood deploy
	cd ../2
	brood deploy
	touch "$T/broken"
	for n in 2 3; do
		cd ../$n
		run -1 brood deploy
		run -1 brood rollback
		[[ $output == *"nothing to undo"* ]]
	done
	rm "$T/broken"

	cd ../1
	run -1 brood deploy
	[[ $output == *"brood rollback"* ]]
	brood rollback
	[ "$(variable web RELEASE)" = 1 ]

	# Release 2 is the previous one now, but it has just been left.
	touch "$T/broken"
	cd ../2
	run -1 brood deploy
	run -1 brood rollback
	[ "$(variable web RELEASE)" = 1 ]
}

@test "a rollback after a failed deploy changes nothing" {
	add_app web
	release 1
	brood deploy
	release 2 "[ \$TOKEN != typo ] || exit 1"
	brood deploy

	run -1 rotate typo
	echo TOKEN=first > .env
	run -1 brood rollback
	[[ $output == *"nothing to undo"* ]]
	release 3 'exit 1'
	run -1 brood deploy
	for _ in 1 2; do
		run -1 brood rollback
		[[ $output == *"releases/3 was refused"* ]]
	done
	runs web 2 first

	ln -sfn releases/2 current
	brood rollback
	runs web 1 first
}
