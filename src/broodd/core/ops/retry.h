/*
 * retry: a command never makes an outage worse. The duty to retry an app that is down (down.h) belongs to the app.
 *
 * A command replaces both the operation and the generation that were being retried, and makes its own attempt
 * at once. So the app first notes what it was retrying. If the command fails in a way that would end the retries,
 * the app returns to that, and starts again when its queue is empty. A success or a stop drops the note.
 */
#ifndef BROOD_CORE_RETRY_H
#define BROOD_CORE_RETRY_H

#include <stdbool.h>

struct app;
struct op;
struct slot;

/* Why a command fails if the next one replaces its starting workers. */
#define RETRY_SUPERSEDED "superseded by another command before a worker was ready"

/* A command is about to be queued or to run. If the app is being retried, notes how. */
void retry_note(struct app *a);
/* Drops that note, because the app is meant to stop. */
void retry_forget(struct app *a);
/* The slot has given up. A setting that ends the retries of a release does so during a command, too. */
void retry_on_gave_up(const struct slot *s);
/* op, the head of the queue, is about to end. */
void retry_on_end(struct app *a, const struct op *op, bool failed);
/* Tells the operator if op, which has just been queued, has to wait for an attempt that is under way. */
void retry_explain_wait(struct app *a, const struct op *op);
/* The queue is empty. Returns true if this has queued a start. */
bool retry_resume(struct app *a);

/* The functions below return false or NULL for an app without a note. */

/* Returns true if the head of the queue has to yield to a later command. */
bool retry_gives_way(const struct app *a);
/* Returns a queued command that does not wait for the workers that the head is starting, or NULL. */
const struct op *retry_find_replacement(const struct app *a);
/* Returns true if op is a start that retries the same generation, and waits for a worker that is starting. */
bool retry_keeps_generation(const struct app *a, const struct op *op);
/* Returns true if op has to wait until the app's running migration has ended. */
bool retry_awaits_migration(const struct app *a, const struct op *op);
/* Returns true if a command has yet to make its attempt, so that the app's last failure is out of date. */
bool retry_is_imminent(const struct app *a);

#endif
