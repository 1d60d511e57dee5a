/*
 * random: see the header. The generator is xorshift64*, which needs no more state than one number. The
 * same seed leads to the same numbers, so the simulator can repeat a life.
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
