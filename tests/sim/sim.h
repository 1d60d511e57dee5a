/*
 * sim: whole lives of a cluster in microseconds. The real core runs against a pretended system:
 * processes that crash, hang, lie and survive KILL, forks that fail, memory that ends, a clock
 * that jumps, operators in a hurry. Each seed is one life; the same seed is the same life.
 */
#ifndef BROOD_TESTS_SIM_H
#define BROOD_TESTS_SIM_H

#include <stdint.h>
#include <stdio.h>

/* What was reached over all lives. */
struct sim_coverage {
	unsigned long worker[8][8];
	unsigned long slot[8][8];
	unsigned long rollout[8][8];
	unsigned long actions[64];
	unsigned long notes[64];
	unsigned long steps, lives, spawns, rollouts_done, rollouts_failed;
	unsigned long successions; /* of one master by another */
	unsigned long twins, twin_steps; /* restored cores, and the steps that they shared */
	unsigned long spares_took, spares_took_beside_next;
	unsigned long rollouts_with_errors; /* that failed for their 5xx rate */
	unsigned long early_starts; /* of slots at whose sockets connections waited */
	unsigned long deploys_done, deploys_failed;
	unsigned long rollbacks, rejections, slowed_starts;
	unsigned long memory_waits, expendables;
	unsigned long migrations_retried;
	unsigned long prepared; /* placeholders that got a real launch */
};

/* Lives one life. NULL when every invariant held, else what did not (static text). With log,
 * prints each event and action there. */
const char *sim_live(uint64_t seed, struct sim_coverage *cov, FILE *log);

#endif
