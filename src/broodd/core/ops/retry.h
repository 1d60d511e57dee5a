/*
 * retry: makes sure that a command never prolongs an outage. An app that is down (down.h) is
 * retried until it comes back, even if a command fails meanwhile.
 *
 * A command replaces both the operation and the generation that were being retried, and makes its
 * own attempt at once. So the app first notes what it was retrying. If the command fails in a way
 * that would end the retries, the app returns to that generation, and starts it when its queue is
 * empty. A success or a stop drops the note. A restart that a command interrupts between its stop and
 * its start leaves the same note.
 */
#ifndef BROOD_CORE_RETRY_H
#define BROOD_CORE_RETRY_H

struct app;
struct op;
struct slot;

/* Why a command fails if the next one replaces its starting workers. */
#define RETRY_SUPERSEDED "superseded by another command before a worker was ready"

/* A command is about to be queued or run. If the app is being retried, notes the generation. */
void retry_note(struct app *a);
/* op, the head of the queue, is about to yield to the next operation. If it was to start an app that a
 * restart has stopped, notes the generation. */
void retry_on_superseded(struct app *a, const struct op *op);
/* Drops that note, because the app is meant to stop. */
void retry_forget(struct app *a);
/* The slot has given up. If it ran the noted release, drops the note, so that a limit such as
 * crash_limit also applies during a command. */
void retry_on_gave_up(const struct slot *s);
/* op, the head of the queue, is about to end. */
void retry_on_end(struct app *a, const struct op *op, bool failed);
/* Tells the operator if op, which has just been queued, has to wait for an attempt that is under way. */
void retry_explain_wait(struct app *a, const struct op *op);
/* The queue is empty, so this resumes any interrupted retries. Returns true if it has queued a start. */
bool retry_resume(struct app *a);

/* The functions below return false or NULL for an app without a note. */

/* Returns true if the head of the queue has to yield to a later command. */
bool retry_gives_way(const struct app *a);
/* Returns true if the queued command op brings a release, and may fail the head instead of waiting for it. */
bool retry_supersedes(const struct app *a, const struct op *op);
/* Returns a queued command that supersedes the workers that the head is starting, or NULL. */
const struct op *retry_find_replacement(const struct app *a);
/* Returns true if the start `op` keeps the generation that is being retried, instead of
 * using its own target. */
bool retry_keeps_generation(const struct app *a, const struct op *op);
/* Returns true if op has to wait until the app's running migration has ended. */
bool retry_awaits_migration(const struct app *a, const struct op *op);
/* Returns true if a queued command is about to retry the app, so that its last failure no longer counts. */
bool retry_is_imminent(const struct app *a);

#endif
