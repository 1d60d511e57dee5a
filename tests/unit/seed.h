/*
 * seed: random choices for property tests. Each round has a seed, and a failure prints it. In the
 * environment BROOD_SEED=N runs that round alone, and BROOD_SEEDS=N runs so many rounds.
 */
#ifndef BROOD_TESTS_UNIT_SEED_H
#define BROOD_TESTS_UNIT_SEED_H

#include <inttypes.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* For messages: ck_assert_msg(..., SEED_FMT "...", seed_now, ...). */
#define SEED_FMT "BROOD_SEED=%" PRIu64 ": "

static uint64_t seed_now, seed_state;

/* Begins the next of so many rounds: for (uint64_t seed = 0; seed_next(&seed, 300);). */
static inline bool
seed_next(uint64_t *seed, uint64_t rounds)
{
	const char *one = getenv("BROOD_SEED"), *many = getenv("BROOD_SEEDS");

	if (one ? *seed != 0 : *seed >= (many ? strtoull(many, NULL, 10) : rounds))
		return false;
	*seed = one ? strtoull(one, NULL, 10) : *seed + 1;
	seed_now = *seed;
	seed_state = *seed * 0x9e3779b97f4a7c15u;
	return true;
}

/* A number below n. */
static inline unsigned
seed_draw(unsigned n)
{
	seed_state = seed_state * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)((seed_state >> 33) % n);
}

/* Writes up to 10 pieces of text in UTF-8, a terminator included, at most 64 bytes: what some language
 * of configuration files gives a meaning to, and now and then a control character. */
static inline void
seed_text(char *text)
{
	static const char *const pieces[] = {"a", "Z", "0", "'", "\"", "\\", "$", "${", "}", "%",
	    "%%", "%(slot)", "#", ";", ",", "=", ":", "[", "]", "{", "/", " ", "  ", "~", ">", "&&",
	    "|", "`", "\xC3\xA9", "\xC2\xA0", "\xEF\xBB\xBF", "\xF0\x9F\x98\x80", "\\n", "\\x41",
	    "\\u0041"};
	char control[2] = "";

	*text = '\0';
	for (unsigned n = seed_draw(11); n > 0; n--) {
		control[0] = (char)(1 + seed_draw(31));
		text = stpcpy(text, seed_draw(20) == 0
		                        ? control
		                        : pieces[seed_draw(sizeof(pieces) / sizeof(pieces[0]))]);
	}
}

#endif
