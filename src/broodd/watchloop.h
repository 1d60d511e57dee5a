/*
 * watchloop: tells an app that keeps rewriting one of its watched files from a person who saves it.
 *
 * inotify does not say who wrote a file, so the evidence is timing. A save is an echo if it comes while
 * workers start, as long after a reload as the last one did, or at a steady interval. A person can do
 * that by chance, so a few echoes in a row only delay the reload until the file is left alone. If the
 * echo returns after each of those reloads too, the reloads cause it, and it is ignored.
 */
#ifndef BROOD_WATCHLOOP_H
#define BROOD_WATCHLOOP_H

#include <stdint.h>

/* The history of one file. All zero is a file that has not been saved. Times are in milliseconds. */
struct watchloop {
	unsigned echoes; /* in a row */
	uint64_t saved_ms; /* the last save */
	uint64_t gap_ms; /* between the last two */
	uint64_t age_ms; /* from the last reload to the first save after it */
	uint64_t delayed_ms; /* since when a reload has been waiting */
};

struct watchloop_save {
	uint64_t now_ms;
	uint64_t reloaded_ms; /* when the last reload began, for any file */
	bool is_starting; /* a worker is starting, or has only just become ready */
	bool is_delayed; /* a reload for this file is waiting */
};

struct watchloop_verdict {
	bool reloads; /* after delay_ms, in place of a reload that is waiting */
	uint64_t delay_ms;
	bool is_loop; /* the user should be told */
};

/* Records a save of the file, and decides what to do about it. */
struct watchloop_verdict watchloop_on_save(struct watchloop *f, const struct watchloop_save *save);

#endif
