/*
 * releasecommand: the command of the key `release`, which runs before the first worker of a generation starts.
 */
#ifndef BROOD_CORE_RELEASECOMMAND_H
#define BROOD_CORE_RELEASECOMMAND_H

#include <stdbool.h>

struct app;
struct core;
struct generation;

/* Runs that command. Another one of the app must not run. */
void releasecommand_begin(struct app *a, struct generation *g);
/* Tells the command that runs, if any, to end; with `now` by force. */
void releasecommand_end(struct app *a, bool now);
/* EVENT_COMMAND_ENDED */
void releasecommand_on_ended(struct app *a, bool ok, const char *what);
/* Returns why the command of g has failed, once for each failure, else NULL. The text is valid until the
 * next command ends. */
const char *releasecommand_take_failure(struct app *a, const struct generation *g);

#endif
