# log_err, log_copy and log_time, with the commands and settings that work with log.

load ../../lib/common

setup() {
	common_setup
	# Writes each line that arrives in the FIFO to both streams.
	mkfifo say
	printf '%s\n' 'exec <> say' 'while read -r w; do echo "bad $w" >&2; echo "good $w"; done' > app.sh
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# start_app SETTING...
start_app() {
	brood start -a web -n 1 -l none --set ready=delay:10ms "${@/#/--set=}" -- sh app.sh
}

file_has() {
	retry_until 20 grep -sqE "$2" "$1"
}

logs_have() {
	[[ $(brood logs web) == *"$1"* ]]
}

@test "each stream has its file, in local time, through an upgrade and a flush" {
	TZ=IST-5:30 start_app log=file:a/out log_err=file:b/err log_mkdir=yes log_time=local master.log_time=local
	echo one > say
	file_has a/out '^[0-9T:.-]{23}\+05:30 web.0 out good one$'
	file_has b/err '^[0-9T:.-]{23}\+05:30 web.0 err bad one$'
	file_has "$BROOD_STATE_DIR/web.log" '^[0-9T:.-]{23}\+05:30 info '
	run -0 brood describe web
	[[ $output == *a/out*b/err* ]]
	brood upgrade -i web
	echo two > say
	file_has a/out '\+05:30 web.0 out good two'
	file_has b/err '\+05:30 web.0 err bad two'
	[ "$(cat a/out b/err | wc -l)" = 4 ]
	[ "$(brood logs web | wc -l)" = 4 ]

	brood shutdown -i web
	[ "$(brood logs web --since 1h | sed 's/.* //' | xargs)" = "one one two two" ]
	[ "$(brood logs web --err --since "$(sed -n '2s/ .*//p' b/err)")" = "web.0 | bad two" ]
	brood flush web
	[ -z "$(cat a/out b/err)" ]
}

@test "log_copy gets both streams and is flushed, and logs shows each line once" {
	start_app log=file:out log_err=file:err log_copy=all
	echo one > say
	file_has all 'web.0 out good one$'
	file_has all 'web.0 err bad one$'
	file_has out 'good one'
	file_has err 'bad one'
	[ "$(brood logs web | wc -l)" = 2 ]
	brood flush web
	[ ! -s all ]
	brood upgrade -i web
	echo two > say
	retry_until 20 sh -c '[ "$(cat out err all | grep -c two)" = 4 ]'
	brood shutdown -i web
	[ "$(brood logs web | wc -l)" = 2 ]
	brood flush web
	[ ! -s all ]
}

@test "log_copy loses no line of a flood, and duplicates none if it is also the log" {
	echo 'seq 900000 >&2; echo out; exec sleep 1000' > app.sh
	start_app log=file:all log_err=none log_copy=all log_lines=raw log_overflow=block
	file_has all '^900000$'
	file_has all '^out$'
	grep -v out all | cmp - <(seq 900000)
	[ "$(grep -c out all)" = 1 ]
}

@test "log_copy is rotated even if it is the only file" {
	echo 'seq 10000; exec sleep 1000' > app.sh
	start_app log=none log_copy=all log_rotate=100K log_compress=no
	retry_until 20 test -e all.1
}

@test "an app runs even if log_copy cannot be opened" {
	start_app log=file:out log_copy=missing/all
	echo one > say
	file_has out 'good one'
	file_has "$BROOD_STATE_DIR/web.log" 'without log_copy: .*missing'
}

@test "the error file is rotated, read back and flushed, and JSON stays in UTC" {
	echo 'seq 10000 >&2; exec sleep 1000' > app.sh
	TZ=IST-5:30 start_app log=none log_err=file:err log_rotate=200K log_compress=no log_lines=json log_time=local
	retry_until 20 sh -c "grep -q 'Z\",\"app\".*\"10000\"' err*"
	[ -e err.2 ]
	diff <(brood logs web --err -n 20000 | sed 's/.* //') <(seq 10000)
	brood flush web
	[ ! -s err ]
	[ ! -e err.1 ]
}

@test "logs shows the recent lines of a stream that has no file" {
	start_app log=file:out log_err=none
	echo one > say
	file_has out 'good one'
	brood flush web
	echo two > say
	file_has out 'good two'
	retry_until 20 logs_have 'bad two'
	run ! grep bad out
}

@test "raw files keep their streams apart after the app has ended" {
	start_app log=file:out log_err=file:err log_lines=raw
	echo one > say
	file_has out '^good one$'
	file_has err '^bad one$'
	brood shutdown -i web
	[ "$(brood logs web --err)" = "web | bad one" ]
}

@test "a failed start shows last words that went to the error file, or names the key" {
	echo 'echo no database >&2; exit 3' > app.sh
	run -1 brood start -a web -n 1 --set log_err=file:err --set restart_limit=1/1m -- sh app.sh
	[[ $output == *"no database"* ]]
	file_has err 'no database'
	run_failing start_app log_err=file:missing/err
	[[ $output == *"log_err: "*missing* ]]
}

@test "log_err = pass gives only standard error to the master's descriptor" {
	write_conf << END
[app:web]
command = sh app.sh
release = sh -c 'echo migrating >&2'
workers = 1
ready = delay:10ms
log = file:$T/out
log_err = pass
END
	start_master_unready
	echo one > say
	file_has out 'web.0 out good one'
	log_has '^bad one$'
	log_has '^migrating$'
}
