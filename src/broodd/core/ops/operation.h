/*
 * operation: what each kind of operation does to an app, and when it is over.
 */
#ifndef BROOD_CORE_OPERATION_H
#define BROOD_CORE_OPERATION_H

#include "broodd/core/action.h"

struct app;
struct core_target;
struct generation;
struct op;

/* Begins the operation at the head of the queue. */
void operation_begin(struct app *a, struct op *op);
/* Returns true if that operation is over. No operation waits for a process that has survived SIGKILL. */
bool operation_is_over(struct app *a, struct op *op);
/* Returns true if the operation, which is over or only waits for its deploy, has failed. Writes the outcome to text. */
bool operation_has_failed(const struct app *a, const struct op *op, char text[ACTION_TEXT_MAX]);
/* Ends the operation, which is over, and replies with the state of the slots. */
void operation_end(struct app *a, struct op *op);
/* Answers the reloads that have ended, once no old worker accepts new clients. */
void operation_answer_switched(struct app *a);
/* Returns true, with the cause in text, if a slot or the release command keeps failing, and a
 * command should stop waiting. That is so if the next attempt comes more than CORE_PATIENCE_MS
 * after the first one. */
bool operation_keeps_failing(const struct app *a, char text[ACTION_TEXT_MAX]);
/* Decides whether a start that is about to begin uses its target, or keeps the app's release. */
void operation_choose_release(struct app *a, struct op *op);
/* Makes g the generation of the app and of its slots, without a rollout. */
void operation_take_target(struct app *a, struct generation *g);
/* Returns how many slots the app would have after a reload with t, if its program stays a server or a job. Changes
 * nothing. A plan calls this before there is a launch, so t has only its settings and its numbers of workers. */
unsigned operation_predict_workers(const struct app *a, const struct core_target *t);
/* Restarts the slots that have failed since the current start began, because someone has asked for
 * another start. */
void operation_retry_failed(struct app *a);
/* EVENT_VERIFIED for a rollback, not for a rollout. `fault` says why the files cannot be
 * used, or is NULL. */
void operation_on_verified(struct app *a, const char *fault);
/* Returns true if a start leaves the app on its release, because it serves, sleeps or is scheduled. */
bool app_keeps_release(const struct app *a);

#endif
