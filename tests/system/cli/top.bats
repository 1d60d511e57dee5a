# `brood top` in a terminal of its own, which tmux plays.

load ../../lib/common

setup() {
	common_setup
	need tmux
	[ -x "$top_builddir/brood-top" ] || {
		[ "${CI:-}" != true ] || return 1
		skip "built without ncurses"
	}
}

terminal() {
	SHELL=/bin/sh tmux -S "$T/tmux" -f /dev/null "$@"
}

# shows PATTERN: what is on the screen at present
shows() {
	# shellcheck disable=SC2053 # a pattern
	[[ $(terminal capture-pane -p) == $1 ]]
}

hides() {
	! shows "$1"
}

# type_keys PATTERN KEY...: types the keys and waits until the screen shows the pattern.
type_keys() {
	local pattern=$1

	shift
	terminal send-keys "$@"
	retry_until 20 shows "$pattern"
}

has_ended() {
	[ -s code ]
}

@test "top shows the apps, sorts and filters them, restarts one, and ends" {
	write_conf <<- END
		[app:web]
		command = brood-hello
		listen = 127.0.0.1:$PORT
		workers = 2
		[app:bot]
		command = sleep 1000
		listen = none
		workers = 1
	END
	start_master
	# Ctrl-C also reaches the shell, and dash would exit without the trap.
	terminal new-session -d -x 110 -y 20 "trap : INT; PATH=/usr/bin:/bin '$top_builddir/brood' top; echo \$? > code"
	retry_until 20 shows "*brood top*2 apps*web*ready*2/2*"
	type_keys "*m memory  n name*" '?'
	type_keys "*by name*bot *web *q quit*" n
	type_keys "*bot.0*web.0*web.1*" w
	type_keys '*names with "we"*web.0*web.1*' / w e Enter
	retry_until 20 hides "*bot.0*"
	type_keys "*Restart web?*" R
	type_keys "*web: 2/2 ready*Press Enter*" y
	type_keys "*web.0*ready*" Enter
	type_keys "*bot.0*web.0*" Escape
	type_keys "*Press Ctrl-C to return*" l
	type_keys "*brood top*bot.0*web.0*" C-c
	terminal send-keys q
	retry_until 20 has_ended
	[ "$(cat code)" = 0 ]
	stop_master
}

@test "at 80 by 24, top shows the selected app's cause, log and rollout, and reloads it" {
	need node
	write_conf <<- END
		[app:web]
		command = node $TESTS_DIR/system/programs/hang/app.js
		listen = 127.0.0.1:$PORT
		workers = 1
		stop_timeout = 200ms
		[app:bot]
		command = sh -c 'echo polling; exec sleep 1000'
		listen = none
		workers = 2
		[app:cron]
		command = true
		schedule = 0 3 1 1 *
		[app:mail]
		command = sh -c 'echo no such mailbox >&2; exit 3'
		workers = 1
		restart = never
		autostart = no
	END
	start_master
	ctl run-now cron
	terminal new-session -d -x 80 -y 24 "brood top; echo \$? > code"
	retry_until 20 shows "*mail *stopped*"
	run_failing ctl start mail
	type_keys "*mail: mail.0 is down*by name*mail: last crash*exit*3*| no such mailbox*L reload  R restart" n
	type_keys "*cron.0 *scheduled*" w
	type_keys "*bot.1 | polling*" w Home
	ctl reload --no-wait --canary 1 --hold 1h bot
	retry_until 20 shows "*Deploying: 1 of 2 workers run the new version; canary*"
	get /spin
	type_keys "*web.0 stalled: blocked in spin (app.js:7)*at spin*" j j j
	# The question stays with its app, although the rows change places.
	type_keys "*by CPU*Reload web?*" c L
	type_keys "*web: 1/1 ready*Press Enter*" y
	terminal send-keys Enter q
	retry_until 20 has_ended
	stop_master
}

@test "top restarts the app in the run directory that it shows" {
	run -0 brood start -a bot -l none -- sleep 1000
	terminal new-session -d -x 110 -y 20 "env -u BROOD_RUN_DIR brood top --run-dir '$RUN_DIR'; echo \$? > code"
	retry_until 20 shows "*brood top*bot*ready*"
	type_keys "*Restart bot?*" R
	type_keys "*bot: 1/1 ready*Press Enter*" y
	type_keys "*bot*ready*" Enter
	terminal send-keys q
	retry_until 20 has_ended
	NAME=bot run -0 ctl shutdown
}

@test "in a pipe, top is the list" {
	run -0 brood start -a bot -l none -- sleep 1000
	run -0 brood top
	[[ $output == *"APP"*"STATE"*bot*ready* ]]
	NAME=bot run -0 ctl shutdown
}

@test "top without a keyboard is the list, and ends with its terminal" {
	run -0 brood start -a bot -l none -- sleep 1000
	run -0 timeout 20 script -qec 'brood top < /dev/null' out
	[[ $(cat out) == *bot*ready* ]]
	run -0 timeout 20 "$top_builddir/brood-top" --help < /dev/null
	[[ $output == *"brood top"* ]]
	run -64 timeout 20 "$top_builddir/brood-top" < /dev/null
	[[ $output == *"brood ls"* ]]
	terminal new-session -d -x 110 -y 20 'trap "" HUP; brood top; echo $? > code'
	retry_until 20 shows "*brood top*bot*ready*"
	terminal kill-server
	retry_until 20 has_ended
	NAME=bot run -0 ctl shutdown
}
