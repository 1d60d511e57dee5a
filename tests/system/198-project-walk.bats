# A short run of tests/soak/project.py. The seed selects the layout, and how the migration is written.

load ../lib/common

# walk SEED...: "make soak" takes 100 steps with each of 17 seeds.
walk() {
	need python3
	python3 "$TESTS_DIR/soak/project.py" --steps 25 "$@" 3>&-
}

@test "a project with a current link and one brood.conf runs the release that the model predicts" {
	walk 0 4
}

@test "so does one with a current link and a brood.conf in each release" {
	walk 1 5
}

@test "so does one that is deployed from releases/N" {
	walk 2 6
}

@test "so does one that is changed in place" {
	walk 3 7
}

@test "so does one whose commands reach the link through shells, options and an interpreter" {
	walk --steps 12 8 12 16
}
