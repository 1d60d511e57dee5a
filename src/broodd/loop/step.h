/*
 * step: the implementation of loop_step().
 */
#ifndef BROOD_LOOP_STEP_H
#define BROOD_LOOP_STEP_H

#include "broodd/core/event.h"

struct loop;

int step_init(struct loop *l);		/* 0 or -ENOMEM */
void step_done(struct loop *l);
/* Does the same as loop_step(), but must not be called during a step. Returns the result of
 * core_step() for ev, so that the caller can free prepared generations that the core did not take. */
int step_now(struct loop *l, const struct event *ev);

static inline bool
step_is_from_operator(enum event_kind kind)
{
	return kind >= EVENT_CONFIGURE && kind <= EVENT_SHUTDOWN;
}

#endif
