/*
 * releasecommand: the command of the key `release`, which runs before the first worker of a generation starts.
 */
#ifndef BROOD_CORE_RELEASECOMMAND_H
#define BROOD_CORE_RELEASECOMMAND_H

struct app;
struct core;
struct generation;
struct worker;

/* Runs the release command of g. The app must have no other one running. */
void releasecommand_begin(struct app *a, struct generation *g);
/* Lets g start without its release command. */
void releasecommand_skip(struct app *a, struct generation *g);
/* Runs the command again before the idle worker starts, if release_rerun calls for that. Returns true if
 * the worker has to wait for such a run. */
bool releasecommand_rerun_for(const struct worker *w);
/* Stops the running release command, if any. With `now`, it is killed. */
void releasecommand_end(struct app *a, bool now);
/* EVENT_COMMAND_ENDED */
void releasecommand_on_ended(struct app *a, bool ok, const char *what);
/* Returns why the command of g has failed, or NULL. Each failure is returned only once. The text is
 * valid until the next command ends. */
const char *releasecommand_take_failure(struct app *a, const struct generation *g);

#endif
