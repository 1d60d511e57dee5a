/*
 * The table of the methods that rescue connections from blocked workers.
 */
#include "broodd/balance/rescue.h"

#include <stddef.h>

#include "broodd/balance/epollsets.h"
#include "broodd/balance/migrate.h"
#include "broodd/balance/sharing.h"
#include "broodd/dispatch/dispatch.h"
#include "broodd/dispatch/redistribute.h"

/* Handoff comes before migration because it needs no privilege and does not freeze the worker. */
static const struct rescue_method *const methods[] = {
    &dispatch_rescue,
    &epollsets_rescue,
    &sharing_rescue,
    &redistribute_rescue,
    &migrate_rescue,
    NULL,
};

int
rescue_init(struct loop *l, struct err *e)
{
	int r = 0;

	for (size_t i = 0; methods[i] && r == 0; i++)
		if (methods[i]->init)
			r = methods[i]->init(l, e);
	return r;
}

void
rescue_done(struct loop *l)
{
	for (size_t i = 0; methods[i]; i++)
		if (methods[i]->done)
			methods[i]->done(l);
}

void
rescue_before_action(struct loop *l, const struct action *a)
{
	for (size_t i = 0; methods[i]; i++)
		if (methods[i]->before_action)
			methods[i]->before_action(l, a);
}

void
rescue_after_action(struct loop *l, const struct action *a)
{
	for (size_t i = 0; methods[i]; i++)
		if (methods[i]->after_action)
			methods[i]->after_action(l, a);
}

void
rescue_forget(struct loop *l, struct proc *p)
{
	for (size_t i = 0; methods[i]; i++)
		if (methods[i]->forget)
			methods[i]->forget(l, p);
}

enum requeue_result
rescue_requeue(struct loop *l, const struct action *a, struct listener *ls, unsigned *moved)
{
	enum requeue_result result = REQUEUE_UNAVAILABLE;

	for (size_t i = 0; methods[i] && result == REQUEUE_UNAVAILABLE; i++)
		if (methods[i]->requeue)
			result = methods[i]->requeue(l, a, ls, moved);
	return result;
}
