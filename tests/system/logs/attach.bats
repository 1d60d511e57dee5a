# attach: workers on a pseudo-terminal, and `brood attach` on a real one.

load ../../lib/common

setup() {
	common_setup
	need python3 tmux
}

teardown() {
	screen kill-server 2> /dev/null || true
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

screen() {
	tmux -S "$T/tmux" -f /dev/null "$@" 3>&-
}

# window NAME COMMAND: runs the command on a terminal of 100 by 30, which stays afterward
window() {
	screen new-session -d -s "$1" -x 100 -y 30 "$2; echo \"exit code \$?\"; exec sleep 600"
}

is_shown() {
	screen capture-pane -p -t "$1" | grep -Eq -- "$2"
}

shows() {
	retry_until 60 is_shown "$@" || { screen capture-pane -p -t "$1" && false; }
}

@test "a Procfile gets terminals, and a debugger can be used across an upgrade" {
	cat > job.py <<- 'END'
		import os, pdb, signal, time
		signal.signal(signal.SIGWINCH, lambda *_: os.write(1, b"columns: %d\n" % os.get_terminal_size()[0]))
		print("terminals:", [os.isatty(fd) for fd in range(3)].count(True), "\033]0;title\007")
		total = 6 * 7
		pdb.Pdb(nosigint=True).set_trace()
		try:
		    print("running")
		    time.sleep(600)
		except KeyboardInterrupt:
		    print("interrupted")
		input()
	END
	echo 'job: exec python3 job.py' > Procfile
	window run 'brood run'
	shows run '^job.0 \| terminals: 3 *$'
	retry_until 60 all_ready
	worker=$(ctl pid job)
	window first 'brood attach job'
	shows first '^\(Pdb\)'
	ctl upgrade
	screen send-keys -t first 'p "total", total' Enter
	shows first "'total', 42"
	screen send-keys -t first 'C-]'
	shows first 'exit code 0'

	window second 'brood attach job.0'
	shows second '^\(Pdb\)'
	screen send-keys -t second continue Enter
	shows second '^running'
	screen resize-window -t second -x 77 -y 30
	shows second 'columns: 77'
	screen send-keys -t second C-c
	shows second '^\^Cinterrupted'
	[ "$(ctl pid job)" = "$worker" ]
	screen send-keys -t second Enter
	shows second 'exit code 0'
}

@test "piped input reaches the worker in full, although it ends at once" {
	write_conf <<- 'END'
		[app:reader]
		command = sh -c 'until [ -e go ]; do sleep 0.1; done; exec cat > got'
		workers = 1
		terminal = yes
		ready = delay:1ms
		log = none
	END
	start_master
	seq 5000 > sent
	ctl attach reader < sent > echoed 3>&- &
	retry_until 60 test -s echoed
	touch go
	wait $!
	retry_until 60 cmp -s sent got
}

@test "a client that does not read holds up nobody" {
	write_conf <<- 'END'
		[app:loud]
		command = sh -c 'read line; seq 300000; touch written; exec sleep 600'
		workers = 1
		terminal = yes
		ready = delay:1ms
		log = none
		[app:plain]
		command = sleep 600
		workers = 2
		ready = delay:1ms
	END
	start_master
	run -1 ctl attach plain < /dev/null
	[[ $output == *'name one, as in plain.0'* ]]
	run -1 ctl attach plain.1 < /dev/null
	[[ $output == *'set terminal = yes'* ]]
	window stuck 'brood attach loud | sleep 600'
	shows stuck 'attached to loud.0'
	screen send-keys -t stuck Enter
	retry_until 120 test -e written
	ctl ping
}
