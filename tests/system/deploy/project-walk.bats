# Fixed steps of tests/soak/year in each layout. With an even seed, the migration is an app of its own.

load ../../lib/common

# replay LAYOUT SEED STEP...
replay() {
	local IFS=';'

	need python3 node
	python3 -B "$TESTS_DIR/soak/year" --layout "$1" --seed "$2" --replay "${*:3}" 3>&-
}

@test "the manuals still state every exception that the oracle makes" {
	need python3
	python3 -B "$TESTS_DIR/soak/year/excuses.py" "$TESTS_DIR/.."
}

@test "a project with a current link keeps its promises through deploys, rollbacks and boots" {
	replay link 1 'deploy good + 0.2 kill-master' 'deploy jobs-crash keep' 'reboot hard late' 'deploy schema' \
		prune 'rollback all keep' 'crash web' 'reboot clean' 'reboot clean pruned' apply
}

@test "so does one whose reload is canceled while one app already runs the new release" {
	replay link 1 'canary site' 'reload + 2 rollback web'
}

@test "so does one with a brood.conf in each release" {
	replay own-conf 2 'edit env site' 'deploy schema + 0.2 upgrade' rollback 'deploy again' \
		'deploy migration keep' 'reboot clean' 'reboot hard new' 'restart site'
}

@test "so does one that is deployed from releases/N" {
	replay no-link 3 'deploy good' 'deploy web-crash' 'crash jobs TERM' rollback rollback 'reboot clean' \
		'prune previous' rollback 'reload sock'
}

@test "so does one that is updated in place" {
	replay in-place 4 'deploy site-crash' 'edit env web' 'deploy good' kill-master rollback 'reboot hard' \
		'pause db 0'
}

@test "so does one whose releases brood builds" {
	need git
	replay built 7 'deploy web-crash' 'edit env jobs' apply rollback 'reboot clean'
}

@test "so does one whose commands reach the link through shells, options and an interpreter" {
	replay spelled 6 'deploy good' 'rollback all keep' 'crash site' 'reboot clean' rollback
	replay spelled 8 'deploy jobs-crash keep' 'crash single' 'reboot hard'
}
