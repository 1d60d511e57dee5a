# A program answers at the same addresses under brood as alone.

load ../../lib/common

# For a longer run, set ADDRESS_SEEDS to "FIRST COUNT".
@test "random programs get the same results and addresses at a start, after a crash and after a reload" {
	local ports=() first count

	plain_build_only
	need python3 node
	read -r first count <<< "${ADDRESS_SEEDS:-0 8}"
	for _ in {1..8}; do
		free_port
		ports+=("$PORT")
	done
	python3 "$TESTS_DIR/system/programs/addresswalk.py" "$first" "$count" "${ports[@]}" 3>&-
}
