/*
 * loggap: reads the lines that a follower has missed from the log files. A master never waits for a follower,
 * so it leaves a gap in a burst, and describes that in the notification `lost`.
 */
#ifndef BROOD_CLI_LOGGAP_H
#define BROOD_CLI_LOGGAP_H

#include <jansson.h>
#include <stdint.h>

struct logline;
struct logtrail;

struct loggap {
	int slot; /* that is followed, or TARGET_ALL_SLOTS */
	struct logtrail **trails; /* of all lines that the master has sent so far */
	/* Gets each line. A bare line has the time at which its gap began. Returns false to end the reading. */
	bool (*take)(void *arg, const struct logline *line);
	void *arg;
};

/* Call this before following, with the master's "raw_files". */
void loggap_prepare(const struct loggap *g, const json_t *raw_files);
/* Passes on the lines that the notification reports as lost, oldest first, and returns how many it found.
 * This waits for a log writer that is behind. */
uint64_t loggap_fill(const struct loggap *g, const json_t *lost);

#endif
