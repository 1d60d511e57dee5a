/*
 * diskhint: brood never moves a link and never checks out code, so a failed deploy and a refused rollback
 * leave the bad files on disk. One line tells the user so, and how to get back.
 */
#ifndef BROOD_CONTROL_DISKHINT_H
#define BROOD_CONTROL_DISKHINT_H

#include <jansson.h>
#include <stdint.h>

struct loop;

/* The kind of command that has failed. */
enum diskhint {
	DISKHINT_NONE,
	DISKHINT_DEPLOY,
	DISKHINT_EDIT, /* a deploy with settings of its own, which may be what failed */
	DISKHINT_ROLLBACK,
};

/* Both functions add "hint" and "advice" to the data of an error, if there is anything to say. app is the one
 * that failed, or "". */

/* For a command that was refused with a negative errno, as in configure.h. Returns new data, or NULL. */
json_t *diskhint_for_refusal(const struct loop *l, enum diskhint kind, const char *app, int error);
/* For an operation that began at since_ms on the wall clock. Takes over data, which may be NULL, and returns
 * the new data. */
json_t *diskhint_for_failure(
    const struct loop *l, enum diskhint kind, const char *app, uint64_t since_ms, json_t *data);

#endif
