/*
 * The generator is xorshift64*, whose whole state is one number. The same seed gives the same
 * sequence, so the simulator can replay a run.
 */
#include "broodd/core/model/random.h"

#include "broodd/core/model/cluster.h"

uint32_t
core_random(struct core *c)
{
	c->rng ^= c->rng >> 12;
	c->rng ^= c->rng << 25;
	c->rng ^= c->rng >> 27;
	return (uint32_t)((c->rng * 0x2545f4914f6cdd1dull) >> 32);
}
