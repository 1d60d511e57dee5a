/*
 * stage: how far the first start is. The operation "start" of an app lasts until each of its slots
 * serves or gives up, which takes minutes where a worker fails again and again. A service manager
 * that waited for it would kill the master, and with it the apps that serve.
 */
#include "broodd/core/cluster.h"

enum start_stage
core_start_stage(const struct core *c)
{
	bool serves = false;

	if (c->started)
		return START_OVER;
	for (const struct app *a = c->apps; a; a = a->next) {
		if (a->release.of)
			return START_UNDER_WAY;
		for (unsigned i = 0; i < a->target_len; i++) {
			const struct slot *s = a->slots[i];

			if (s->state == SLOT_STARTING && !slot_is_failing(s))
				return START_UNDER_WAY;
			serves |= s->state == SLOT_SERVING || s->state == SLOT_EXITED ||
			          s->state == SLOT_SLEEPING;
		}
	}
	return serves ? START_OVER : START_FAILING;
}
