/*
 * project: operators' events that concern several apps: a new configuration, the rollback of the last one, and
 * stopping or draining. Each becomes one operation per app, and one request that waits for all of them.
 */
#ifndef BROOD_CORE_PROJECT_H
#define BROOD_CORE_PROJECT_H

#include <stdbool.h>

struct app;
struct core;
struct event;

/* Handles EVENT_CONFIGURE. Returns 0 and takes over the launches, or returns -ENOMEM and
 * changes nothing. */
int project_configure(struct core *c, const struct event *ev);
/* Handles EVENT_ROLLBACK, EVENT_STOP, EVENT_DRAIN or EVENT_RESUME without an app. Returns 0 or -ENOMEM. */
int project_operate(struct core *c, const struct event *ev);
/* Returns true if a rollback of the project would return the app to rollback_target() now. The caller
 * checks that the files of that generation are intact before it sends the event. */
bool project_rolls_back(const struct app *a);

#endif
