# .ci/stages.bash: what .ci/run and .ci/release share. Each of them defines a function stage_NAME for every name in
# its array "stages", and ends with: run_stages "$@"
set -e -u -o pipefail
export CI=true
# The system's directories go first: the python3 of a version manager takes ten times as long to start.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH
export CONFIG_SHELL=/bin/sh # as in contrib/quickstart: libtool is slow in bash
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export GOCACHE=$PWD/build/go
unset QUICKSTART_TESTS

declare -A background
stage=
stage_began=0
durations=()

# timed TEXT COMMAND...: background jobs overlap with the stages, so only the CPU time shows what a step costs.
timed() {
	local TIMEFORMAT="==> $1: %0R s, with %0U s of user and %0S s of system time"

	time "${@:2}"
}

# count COMMAND...: runs tests that print a line "N passed, N failed", and adds those to the totals.
count() {
	timed "$*" "$@" | tee -a "$scratch/counts"
}

# start_early COMMAND [ARG...]: starts that command of contrib/quickstart at the lowest priority, so that it uses the CPU
# time that the tests leave idle. If start_after is set, the command waits until "count" has printed a line that
# matches it, or until "finish" needs the result.
start_early() {
	{
		until [ -z "${start_after:-}" ] || [ -e "$scratch/$1.due" ] || grep -q "$start_after" "$scratch/counts"; do
			sleep 0.2
		done
		timed "$1" nice -n 19 contrib/quickstart "$@"
	} > "$scratch/$1" 2>&1 &
	background[$1]=$!
}

# finish COMMAND [ARG...]: prints the output of that command of contrib/quickstart, and returns its exit status. If it
# was not started early, it runs now.
finish() {
	local code=0

	[ -n "${background[$1]:-}" ] || start_early "$@"
	touch "$scratch/$1.due"
	wait "${background[$1]}" || code=$?
	unset "background[$1]"
	cat "$scratch/$1"
	return $code
}

begin_stage() {
	[ -z "$stage" ] || durations+=("$(printf '%5d s  %s' $((SECONDS - stage_began)) "$stage")")
	stage=$1 stage_began=$SECONDS
	printf '\n==== %s (%d s)\n' "$1" "$SECONDS"
}

# The tests' port claims, npm and the JVM each keep a directory in /tmp, which outlives any one test.
list_shared_directories() {
	find /tmp "${TMPDIR:-/tmp}" -mindepth 1 -maxdepth 1 \
		\( -name 'brood-ports-*' -o -name node-compile-cache -o -name 'hsperfdata_*' \) 2> /dev/null || :
}

# Directories that were there before this run may be in use by others.
clean_tmp() {
	list_shared_directories | grep -vxFf "$scratch/directories" | xargs -r -d '\n' rm -rf || :
	rm -rf "$scratch"
}

# The last line has the totals, however the script ends.
conclude() {
	local code=$? outcome="all passed" job

	[ $code -eq 0 ] || outcome="failed with exit status $code; to repeat that stage: $0 $stage"
	for job in "${!background[@]}"; do finish "$job" || :; done
	begin_stage "$outcome"
	printf '%s\n' "${durations[@]}"
	grep -a -m 5 -B 2 -A 4 '^not ok' "$scratch/counts" || :
	grep -aE '^(FAIL|ERROR): ' "$scratch/counts" || :
	awk '/^[0-9]+ passed, [0-9]+ failed/ { passed += $1; failed += $3 }
		END { printf "%d passed, %d failed\n", passed, failed }' "$scratch/counts"
	clean_tmp
	exit $code
}

# Nothing from an earlier run may help. Only the root of Debian 13 stays, because its stage copies brood in again.
remove_builds() {
	[ ! -d build ] || find build -mindepth 1 -maxdepth 1 ! -name debian13 -exec rm -rf {} +
	rm -f configure Makefile.in
}

# run_stages [NAME...]: runs the named stages in the existing build/, or all of them in an empty one. Stops at the
# first that fails.
run_stages() {
	local name

	for name; do
		declare -F "stage_${name//-/_}" > /dev/null && continue
		printf '%s\n' "usage: $0 [STAGE...]" "The stages are: ${stages[*]}" >&2
		exit 64
	done
	if [ $# -eq 0 ]; then
		remove_builds
		set -- "${stages[@]}"
	fi
	selected=" $* "
	scratch=$(mktemp -d)
	touch "$scratch/counts"
	list_shared_directories > "$scratch/directories"
	trap conclude EXIT
	# Without these traps, a run that a signal ends would say that all has passed.
	trap 'exit 129' HUP
	trap 'exit 130' INT
	trap 'exit 143' TERM
	for name; do
		begin_stage "$name"
		"stage_${name//-/_}"
	done
}

is_selected() {
	[[ $selected == *" $1 "* ]]
}
