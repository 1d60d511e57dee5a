/*
 * rawlog: finds the lines that a master has sent in a log of bare lines (log_lines = raw). Such lines have neither
 * a time nor a worker, so only their text and their order identify them.
 */
#ifndef BROOD_CLI_RAWLOG_H
#define BROOD_CLI_RAWLOG_H

#include <stddef.h>
#include <stdint.h>

struct logfile;
struct logtrail;

/* Set the first two members; the rest starts as zero. */
struct rawlog {
	struct logfile *file; /* not owned */
	bool is_masters; /* the master writes its own log to the same file */
	uint64_t *hidden; /* results of logfile_tell(), sorted */
	size_t hidden_len, hidden_cap;
};

enum rawlog_match {
	RAWLOG_MISSING,
	RAWLOG_FOUND,
	RAWLOG_DOUBTFUL, /* lines that the log writer has yet to write could change the result */
};

void rawlog_done(struct rawlog *r);

/* Call this from the file's logfile_want_fn. Returns false for a hidden line, and for one of brood's own. */
bool rawlog_wants(const struct rawlog *r, const char *line, size_t len);

/* Hides the lines of the trail, so that none is shown twice. asked is the time at which the master sent them.
 * Lines that were written after that are hidden too, if they can be recognized. */
void rawlog_hide_trail(struct rawlog *r, const struct logtrail *trail, const char *asked);

/* Seeds an empty trail with the end of the file, so that the lines to come can be found. */
void rawlog_seed_trail(const struct rawlog *r, struct logtrail *trail);

/* Looks for the last place where at least `least` lines follow the trail. Unless that is missing, *ret_lines is
 * the number of lines from there to the end of the file. */
enum rawlog_match rawlog_find_trail(
    const struct rawlog *r, const struct logtrail *trail, size_t least, size_t *ret_lines);

#endif
