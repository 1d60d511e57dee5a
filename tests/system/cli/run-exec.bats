# `brood run` becomes the master: it executes broodd in its own process.

load ../../lib/common

setup() {
	common_setup
	NAME=shop
}

run_shop() {
	spawn brood run -i shop -l "127.0.0.1:$PORT" "$@" -- brood-hello
	retry_until 20 all_ready
}

name_of() {
	cat "/proc/$1/comm"
}

serves_until_stopped() {
	[ "$(name_of "$SPAWNED")" = broodd ]
	[[ "$(tr '\0' ' ' < "/proc/$SPAWNED/cmdline")" == 'broodd: master shop'* ]]
	run -0 ctl pid
	[ "$output" = "$SPAWNED" ]
	run -0 get /healthz
	run -0 ctl upgrade
	run -0 ctl reload
	run -0 get /healthz
	run -0 ctl pid
	[ "$output" = "$SPAWNED" ]
	MASTER=$SPAWNED
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}

@test "brood run: its process is the master, by whatever program" {
	run_shop
	serves_until_stopped
	BROOD_BROODD=$top_builddir/broodd run_shop
	serves_until_stopped
}

@test "brood run: workers of a user that is given by name" {
	local user=nobody

	[ "$(id -u)" = 0 ] || user=$(id -un)
	open_to_all
	run_shop --set "user=$user"
	run -0 ctl pid brood-hello.0
	[ "$(stat -c %U "/proc/$output")" = "$user" ]
	run -78 brood run -i other -l none --set user=no-such-user-here -- sleep 9
	[[ $output == *'user = no-such-user-here: no such user'* ]]
}

# A child of bash can lose a signal that comes before exec. The pauses of retry_until are longer than a start.
await_exec() {
	local - deadline=$((SECONDS + 20))

	set +T
	while [[ /proc/$1/exe -ef /proc/$$/exe ]]; do
		((SECONDS < deadline)) || return 1
	done
}

@test "brood run: a signal that comes while it starts ends it" {
	for delay in 0 0.001 0.002 0.004; do
		spawn brood run -i shop -l "127.0.0.1:$PORT" -- brood-hello
		await_exec "$SPAWNED"
		sleep "$delay"
		kill -TERM "$SPAWNED"
		retry_until 20 ended "$SPAWNED"
		wait "$SPAWNED" || [ $? = 143 ]
	done
}
