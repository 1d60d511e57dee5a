# Programs find the environment that they would have had without brood.

load ../lib/common
load ../lib/state

@test "a script without the execute bit runs under the interpreter in its #! line" {
	cd "$T"
	# shellcheck disable=SC2016
	printf '#!/bin/bash -e\n[[ $- == *e* ]] && echo "$BASH_VERSION" > ran\nexec sleep 600\n' > mailer.sh
	printf '#!/usr/bin/env bash\nexec sleep 600\n' > plain
	printf '#!/no/such/shell\nexec sleep 600\n' > moved.sh
	for script in mailer.sh plain moved.sh; do
		brood start -l none --set ready=delay:50ms "$script"
		brood pid "${script%.sh}"
	done
	retry_until 20 test -s ran
	brood shutdown --all
}
