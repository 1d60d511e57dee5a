/*
 * random: the core's pseudorandom numbers.
 */
#ifndef BROOD_CORE_RANDOM_H
#define BROOD_CORE_RANDOM_H

#include <stdint.h>

struct core;

/* Returns a random number, for jitter and nothing else. */
uint32_t core_random(struct core *c);

#endif
