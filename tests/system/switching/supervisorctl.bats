# `brood supervisorctl`. The expected output and exit codes are those of supervisorctl 4.2.5.

load ../../lib/common
load ../../lib/supervisord

# gives CODE 'COMMAND LINE' [LINE...]: checks the exit code and all of standard output
gives() {
	local code=0

	brood supervisorctl "$2" > "$T/stdout" 2> "$T/stderr" || code=$?
	cat "$T/stdout" "$T/stderr"
	[ "$code" = "$1" ] && [ "$(< "$T/stdout")" = "$(printf '%s\n' "${@:3}")" ]
}

# states_are 'NAME STATE'...
states_are() {
	diff <(printf '%s\n' "$@") <(brood supervisorctl status | awk '{ print $1, $2 }')
}

# was_stalled APP: a worker that should have exited at once took a second or more
was_stalled() {
	json_holds 'any(.slots[].obituaries[0]; .uptime_ms >= 1000)' <<< "$(brood why "$1" --json)"
}

has_taken_signal() {
	ended "$1" || grep -qE '^ShdPnd:\s0+$' "/proc/$1/status"
}

queue() {
	program q numprocs=2 'process_name=%(program_name)s-%(process_num)d' "$@"
}

@test "status has supervisord's names, states, columns and exit codes" {
	queue numprocs_start=9 && program a && program once command=true autorestart=false
	program manual autostart=false '[group:site]' programs=manual
	gives 4 status
	brood apply "$F"
	retry_until 30 states_are 'a RUNNING' 'once EXITED' 'q:q-10 RUNNING' 'q:q-9 RUNNING' 'site:manual STOPPED'
	gives 3 'status site:' 'site:manual                      STOPPED   Not started'
	gives 4 'status q manual x:*' {q,manual}': ERROR (no such process)' 'x: ERROR (no such group)'
	ln -s "$(type -P brood)" "$T/bin/supervisorctl"
	echo broken > conf.d/a.conf
	cd / # the file is in ../etc, seen from the link
	run -0 supervisorctl status a
	[[ $output == "a                                RUNNING   pid $(brood pid a), uptime 0:"??:?? ]]
}

@test "start, stop, restart and signal report each process" {
	queue && program a && program bad command=false startsecs=20 autostart=false brood.restart_limit=1/1h
	brood apply "$F"
	old=$(brood pid a)
	gives 0 'start a q:*' 'a: ERROR (already started)'
	gives 0 'restart a' 'a: stopped' 'a: started'
	retry_until 30 ended "$old"
	old=$(brood pid a)
	gives 1 'signal NONE a' 'a: ERROR (bad signal name)'
	gives 0 'signal usr1 a' 'a: signalled'
	retry_until 30 ended "$old"
	gives 7 'start bad' 'bad: ERROR (spawn error)'
	gives 0 'stop all' {a,q:q-0,q:q-1}': stopped'
	workers_are a=0 q=0
	gives 1 'stop x a' 'x: ERROR (no such process)' 'a: ERROR (not running)'
	gives 7 'signal HUP a' 'a: ERROR (not running)'
	gives 2 'start x:*' 'x: ERROR (no such group)'
	brood shutdown -i a
	gives 0 'restart a' 'a: ERROR (not running)' 'a: started'
	brood scale a 2
	gives 0 'stop a' 'a: stopped'
	workers_are a=0
}

@test "one process of several can be stopped, started and restarted" {
	queue
	brood apply "$F"
	other=$(brood pid q.1)
	gives 0 'restart q:q-0' 'q:q-0: '{stopped,started}
	gives 0 'stop q:q-0' 'q:q-0: stopped'
	states_are 'q:q-0 STOPPED' 'q:q-1 RUNNING'
	gives 0 'start q:' 'q:q-0: started'
	[ "$(brood pid q.1)" = "$other" ]
	gives 0 'stop q:q-0 q:q-1' q:q-{0,1}': stopped'
	gives 0 'start q:q-1' 'q:q-1: started'
	states_are 'q:q-0 STOPPED' 'q:q-1 RUNNING'
}

@test "why names a moved release link, and a restart of one process follows it" {
	mkdir -p "$T"/releases/{1,2} && ln -s releases/1 "$T/current"
	queue "directory=$T/current"
	brood apply "$F"
	ln -sfn releases/2 "$T/current"
	run -0 brood why q
	[[ $output == *"has moved to $T/releases/2"* ]]
	gives 0 'restart q:q-0' 'q:q-0: '{stopped,started}
	runs_in q "$T/releases/2"
	run -0 brood why q
	[[ $output != *"has moved"* ]]
}

@test "a restarted server loads what its predecessor saved, and a client waits meanwhile" {
	write_server stopwaitsecs=3600
	cat - server.py > saving.py <<- END
		import os, signal, time
		def save(*_):
		    open("stopping", "w")
		    while not os.path.exists("go"): time.sleep(0.05)
		    with open("version", "w") as f: f.write("saved")
		    os._exit(0)
		signal.signal(signal.SIGTERM, save)
	END
	mv saving.py server.py
	brood apply "$F"
	spawn brood supervisorctl restart web
	retry_until 30 test -e stopping
	spawn curl -s -o answer "127.0.0.1:$PORT"
	touch go
	retry_until 30 test -s answer
	[ "$(< answer)" = saved ]
}

@test "with brood.handover=beside, a server survives a failed restart, and stop closes its port" {
	write_server brood.handover=beside
	brood apply "$F"
	rm version
	gives 7 'restart web' 'web: ERROR (spawn error)'
	[ "$(curl -s "127.0.0.1:$PORT")" = one ]
	echo two > version
	gives 0 'restart web' 'web: '{stopped,started}
	[ "$(curl -s "127.0.0.1:$PORT")" = two ]
	gives 0 'stop web' 'web: stopped'
	run -7 curl -s -m 20 "127.0.0.1:$PORT"
	gives 0 'start web' 'web: started'
	[ "$(curl -s "127.0.0.1:$PORT")" = two ]
}

@test "reread, update, add, remove and reload work on groups" {
	program a && program b && program manual autostart=false
	brood apply "$F"
	gives 0 reread 'No config updates to processes'
	program a environment=V=2 && program b '[group:g]' programs=b && program c
	gives 0 reread 'a: changed' 'b: disappeared' {c,g}': available'
	gives 1 'update a x' 'ERROR: no such group: x' 'a: stopped' 'a: updated process group'
	has_variable a V=2
	program c command=/nowhere
	gives 1 update 'b: stopped' 'b: removed process group' 'c: ERROR (not added)' 'g: added process group'
	program c nonsense
	gives 1 update "ERROR: CANT_REREAD: $F or a file that it includes has an error"
	rm conf.d/c.conf
	gives 1 'remove g x' 'ERROR: process/group still running: g' 'ERROR: no such process/group: x'
	gives 0 'stop g: a' {g:b,a}': stopped'
	gives 0 'remove g' 'g: removed process group'
	gives 0 'add a g' 'ERROR: process group already active' 'g: added process group'
	gives 0 'start manual' 'manual: started'
	old=$(brood pid b)
	gives 0 reload 'Restarted supervisord'
	states_are 'a RUNNING' 'g:b RUNNING' 'manual STOPPED'
	retry_until 30 ended "$old"
}

@test "an update from the wrong file changes nothing" {
	program a
	brood apply "$F"
	mkdir "$T/elsewhere" && cd "$T/elsewhere"
	ln -s "$F" supervisord.conf
	gives 0 update
	rm supervisord.conf && printf '[program:b]\ncommand=sleep 1000\n' > supervisord.conf
	gives 1 update
	grep -F "brood is running $F" "$T/stderr"
	: > "$F"
	run -1 brood supervisorctl -c "$F" update
	workers_are a=1 b=0
}

@test "root adds first programs only from its own file, and without its variables" {
	need_facility users
	program a
	chown nobody .
	gives 1 update
	grep -F "brood apply $F" "$T/stderr"
	chown root .
	SECRET=1 gives 0 update 'a: added process group'
	has_variable a SUPERVISOR_ENABLED=1
	run -1 has_variable a SECRET=1
}

@test "root adds no first programs from a file that a group or others can change" {
	need_facility users
	program a
	for path in "$F" .; do
		for class in g o; do
			chmod "$class+w" "$path"
			gives 1 update
			grep -F "users other than root can change it" "$T/stderr"
			chmod "$class-w" "$path"
		done
	done
	gives 0 update 'a: added process group'
}

@test "tail prints the last bytes of a stream, and can follow it" {
	queue 'command=sh -c "echo out%(process_num)d; echo err >&2; exec sleep 1000"' stdout_logfile=out stderr_logfile=err
	program quiet stdout_logfile=NONE
	brood apply "$F"
	retry_until 30 gives 0 'tail q:q-1' out1
	retry_until 30 gives 0 'tail q:q-1 stderr' err
	gives 0 'tail -3 q:q-1' t1
	gives 1 'tail quiet' 'quiet: ERROR (no log file)'
	gives 1 'tail q:*' 'q:*: ERROR (no such process name)'
	gives 1 'tail -x q:q-1' 'Error: bad argument -x'
	spawn bash -c 'echo $$ > pid; exec brood supervisorctl tail -f q:q-0 > followed'
	retry_until 30 grep -qx out0 followed
	kill "$(< pid)"
}

@test "programs under brood run can be controlled, but not updated" {
	queue && program a
	spawn brood run "$F"
	retry_until 30 states_are {a,q:q-0,q:q-1}' RUNNING'
	gives 0 'restart all' {a,q:q-0,q:q-1}': stopped' {a,q:q-0,q:q-1}': started'
	gives 0 'stop a' 'a: stopped'
	gives 1 'remove a'
	run -1 brood supervisorctl update
	[[ $output == *'`brood run`'* ]]
	workers_are a=0 q=2
}

@test "a process is RUNNING after startsecs, unless brood.ready is set" {
	# None of them can become ready for brood, which waits for a port or a report.
	for name in plain job slow checked; do
		printf '%s\n' "[program:$name]" 'command=sleep %(ENV_NAP)s' "brood.listen=unix:$T/$name.sock" \
			brood.take=fds brood.ready_timeout=1h > "conf.d/$name.conf"
	done
	echo autorestart=false >> conf.d/job.conf
	printf '%s\n' autorestart=false startsecs=3600 >> conf.d/slow.conf
	printf '%s\n' startsecs=1 brood.ready=notify >> conf.d/checked.conf
	spawn env NAP=1000 brood run "$F"
	retry_until 30 states_are 'checked STARTING' 'job RUNNING' 'plain RUNNING' 'slow STARTING'
	json_holds '.apps | all(.ready == 0)' <<< "$(brood status -i shop --json)"
}

@test "an exit 0 before startsecs is a spawn error if the program was meant to run" {
	echo '[ -e "quit$1" ] || exec sleep 1000' > run.sh
	program written 'command=sh run.sh' startsecs=3600 autostart=false
	program job command=true startsecs=3600 autostart=false autorestart=false
	program once command=true
	queue 'command=sh run.sh %(process_num)d' startsecs=2 autostart=false
	printf '%s\n' '[program:bot]' 'command=sh run.sh' > conf.d/bot.conf
	brood apply "$F"
	touch quit quit1
	gives 7 'start written' 'written: ERROR (spawn error)'
	grep -F startsecs=0 "$T/stderr"
	gives 7 'restart bot' 'bot: ERROR (spawn error)' || was_stalled bot
	brood stop bot
	gives 0 'start bot job q:*' {bot,job,q:q-0,q:q-1}': started'
	for name in bot job q; do
		grep "warning: a process of $name .*startsecs=0" "$T/stderr" || was_stalled "$name"
	done
	gives 0 'restart q:q-0 once' 'q:q-0: '{stopped,started} 'once: '{'ERROR (not running)',started}
	run -1 grep startsecs "$T/stderr"
}

@test "a one-off program that 0.9.0 applied is unchanged, and draws no warning" {
	program job command=true autostart=false autorestart=false
	brood apply "$F"
	brood shutdown -i job
	# 0.9.0 did not record startsecs.
	grep -rlF '"startsecs":' "$BROOD_STATE_DIR" | xargs sed -i 's/"startsecs":{[^}]*},//'
	gives 0 'start job' 'job: started'
	run -1 grep startsecs "$T/stderr"
	gives 0 reread 'No config updates to processes'
}

@test "a worker that exits 0 after each batch can be restarted, and a failed update names startsecs" {
	mkdir -p "$T"/releases/{1,2} && ln -s releases/1 "$T/current"
	printf '%s\n' '[program:batch]' 'command=sh -c "touch ran; sleep 1.2"' autorestart=true \
		"directory=$T/current" > conf.d/batch.conf
	brood apply "$F"
	ln -sfn releases/2 "$T/current"
	gives 0 'restart batch' 'batch: '{stopped,started}
	[ -e "$T/releases/2/ran" ]
	echo environment=V=2 >> conf.d/batch.conf
	gives 1 update 'batch: ERROR (not updated)'
	grep -F 'add startsecs=1' "$T/stderr"
}

@test "a broken release does not replace a worker that has just exited 0 by request" {
	mkdir -p "$T"/releases/{1,2} && ln -s releases/1 "$T/current"
	echo "pwd -P >> $T/starts; until rm $T/finish 2> /dev/null; do sleep 0.1; done" > "$T/releases/1/work"
	echo 'exit 1' > "$T/releases/2/work"
	printf '%s\n' '[program:queue]' 'command=sh work' autorestart=true "directory=$T/current" \
		brood.ready=delay:3s > conf.d/queue.conf
	brood apply "$F"
	touch "$T/finish"
	retry_until 30 awk 'END { exit NR != 2 }' "$T/starts"
	ln -sfn releases/2 "$T/current"
	gives 7 'restart queue' 'queue: ERROR (spawn error)'
	retry_until 30 runs_in queue "$T/releases/1"
}

@test "a job that fails after startsecs has started, and is not retried" {
	program job 'command=sh -c "echo >> runs; sleep 1.2; exit 3"' startsecs=1 autorestart=false autostart=false
	program early command=false startsecs=3600 startretries=0 autorestart=false autostart=false
	brood apply "$F"
	gives 0 'start job' 'job: started'
	retry_until 30 states_are 'early STOPPED' 'job EXITED'
	[ "$(wc -l < runs)" = 1 ]
	gives 7 'start early' 'early: ERROR (spawn error)'
}

@test "a program that restarts itself does not wait for stopwaitsecs" {
	program bot 'command=sh bot.sh' stopwaitsecs=3600
	cat > bot.sh <<- END
		echo start >> starts
		until rm go 2> /dev/null; do sleep 0.1; done
		BROOD_RUN_DIR=$BROOD_RUN_DIR BROOD_STATE_DIR=$BROOD_STATE_DIR $(type -P brood) supervisorctl restart bot
		sleep 1000
	END
	brood apply "$F"
	touch go
	retry_until 30 awk 'END { exit NR != 2 }' starts
	retry_until 30 states_are 'bot RUNNING'
}

@test "TERM to an update does not keep it from removing a program" {
	program old "command=sh -c \"trap 'touch stopping' TERM; touch up; until [ -e go ]; do sleep 0.1; done\"" stopwaitsecs=120
	program a
	brood apply "$F"
	retry_until 30 test -e up
	rm conf.d/old.conf
	spawn env BROOD_APP=a sh -c 'exec brood supervisorctl update > updated'
	retry_until 30 test -e stopping
	kill "$SPAWNED"
	retry_until 30 has_taken_signal "$SPAWNED"
	touch go
	retry_until 30 ended "$SPAWNED"
	grep -x 'old: removed process group' updated
	states_are 'a RUNNING'
}

@test "pid prints the ID of each process, and none for supervisord" {
	queue && program a && program manual autostart=false
	gives 7 pid
	brood apply "$F"
	gives 0 pid
	gives 0 'pid q:q-1 a' "$(brood pid q.1)" "$(brood pid a)"
	gives 0 'pid a all' "$(brood pid a)" 0 "$(brood pid q.0)" "$(brood pid q.1)"
	gives 7 'pid manual' 0
	gives 1 'pid q q:* a' 'No such process '{q,'q:*'} "$(brood pid a)"
}

@test "anything else is refused, with what to use instead" {
	for command in avail 'clear a' 'fg a' maintail shutdown version; do
		gives 1 "$command"
		grep -F 'use `brood ' "$T/stderr"
	done
	for option in '' -i --serverurl=unix:///nowhere -x; do
		gives 2 "$option"
		grep -F '`brood ' "$T/stderr"
	done
	gives 1 nonsense '*** Unknown syntax: nonsense'
	gives 2 start 'Error: start requires a process name'
	run -2 brood supervisorctl -c nowhere status
	[[ $output == *"nowhere: No such file"* ]]
}

@test "the plan of an update says when numprocs changes the number of workers" {
	program a
	brood apply "$F"
	program a numprocs=2 'process_name=a%(process_num)d'
	run -0 brood apply --dry-run "$F"
	[[ $output == *"a: changed; 1 -> 2 workers"* ]]
	workers_are a=1
	brood apply "$F" --json | json_holds '.plan[0].workers == {from: 1, to: 2}'
	workers_are a=2
}
