/*
 * badmaster: broodd with a planted bug, for testing the tests. The linker's --wrap option puts these
 * functions in front of the core's. Neither bug affects the workers, so only the self-check can notice.
 *
 *	BADMASTER=invariant	the count of processes is off by one whenever it is checked
 *	BADMASTER=transition	a worker may not enter the state "dead"
 */
#include <stdlib.h>
#include <string.h>

#include "broodd/core/model/cluster.h"

const char *real_check(const struct core *c) __asm__("__real_core_check");
const char *faulty_check(const struct core *c) __asm__("__wrap_core_check");
bool real_is_legal(enum worker_state from, enum worker_state to) __asm__(
    "__real_worker_state_is_legal");
bool faulty_is_legal(enum worker_state from, enum worker_state to) __asm__(
    "__wrap_worker_state_is_legal");

static bool
is_planted(const char *bug)
{
	const char *planted = getenv("BADMASTER");

	return planted && strcmp(planted, bug) == 0;
}

const char *
faulty_check(const struct core *c)
{
	struct core copy = *c;

	if (is_planted("invariant"))
		copy.alive++;
	return real_check(&copy);
}

bool
faulty_is_legal(enum worker_state from, enum worker_state to)
{
	return !(is_planted("transition") && to == WORKER_DEAD) && real_is_legal(from, to);
}
