/*
 * Tracks the master's first start. A typed one fails like any other command, and leaves nothing running. A boot
 * keeps trying, because nobody is there to repeat it.
 */
#include "broodd/core/ops/firststart.h"

#include "broodd/core/model/cluster.h"
#include "broodd/core/ops/order.h"

void
core_set_boot(struct core *c, enum boot boot)
{
	c->first_start.boot = boot;
}

bool
core_is_from_boot(const struct core *c)
{
	return c->first_start.boot != BOOT_NONE;
}

bool
firststart_begin(struct core *c, struct request *r)
{
	if (c->first_start.is_over || c->apps)
		return false;
	c->first_start.request = r;
	return true;
}

bool
firststart_owns(const struct core *c, const struct request *r)
{
	return r == c->first_start.request;
}

bool
firststart_is_over(const struct core *c)
{
	return c->first_start.is_over;
}

bool
firststart_is_booting(const struct core *c)
{
	return core_is_from_boot(c) && !c->first_start.is_over && c->exit_when == EXIT_WHEN_NEVER;
}

/* The first start can last for minutes if a worker keeps failing. A service manager that waited
 * that long would time out and kill the master, along with the apps that are serving. So this
 * reports START_OVER earlier. */
enum start_stage
core_start_stage(const struct core *c)
{
	bool serves = false;

	if (c->first_start.is_over)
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

/* --- is anyone waiting? --------------------------------------------------------------------- */

void
core_set_awaited(struct core *c, bool awaited)
{
	c->first_start.is_awaited = awaited;
}

void
core_hurry_boot(struct core *c)
{
	struct first_start *f = &c->first_start;

	f->is_awaited |= f->boot == BOOT_UNMANAGED || (f->boot == BOOT_MANAGED && core_serves(c));
}

bool
firststart_is_awaited(const struct core *c)
{
	return c->first_start.is_awaited && !c->first_start.is_over;
}

bool
firststart_is_in_foreground(const struct core *c)
{
	const struct first_start *f = &c->first_start;

	return f->boot == BOOT_MANAGED || (f->boot == BOOT_NONE && !f->is_awaited);
}

static bool
has_waived_slot(const struct core *c)
{
	for (const struct app *a = c->apps; a; a = a->next)
		for (unsigned i = 0; i < a->target_len; i++)
			if (slot_is_waived(a->slots[i]))
				return true;
	return false;
}

/* Saves and upgrades wait for the first start to end. So while other apps are serving, an app that
 * is down must not delay that. */
bool
firststart_is_patient(const struct app *a, const struct op *op)
{
	const struct first_start *f = &a->core->first_start;

	if (op->asked || f->is_over || f->is_awaited)
		return false;
	if (app_count_ready(a) > 0 || !core_serves(a->core))
		return true;
	return f->boot != BOOT_UNMANAGED && !has_waived_slot(a->core);
}

/* The slot will retry forever, so let the first start end as if someone were waiting for it. An
 * unmanaged boot keeps waiting while nothing is serving, because its master stays anyway. */
void
firststart_on_waived(struct core *c)
{
	struct first_start *f = &c->first_start;

	f->is_awaited |= f->boot == BOOT_MANAGED || (f->boot == BOOT_UNMANAGED && core_serves(c));
}

/* --- does the master exit? ------------------------------------------------------------------ */

void
firststart_on_failed_op(struct core *c, const struct op *op)
{
	for (size_t i = 0; i < op->requests_len; i++)
		c->first_start.was_joined |= op->asked && firststart_owns(c, op->requests[i]);
}

/* Returns true if the app has come up, may still do so, or has another operation to run. */
static bool
needs_master(const struct app *a)
{
	const struct first_start *f = &a->core->first_start;

	if (a->retry.generation || (a->ops && (a->ops->next || !app_waits_for(a))) ||
	    app_is_asleep(a))
		return true;
	for (unsigned i = 0; i < a->slots_len; i++) {
		enum slot_state state = a->slots[i]->state;

		if (state == SLOT_SERVING || state == SLOT_EXITED ||
		    (state == SLOT_BACKOFF && !f->is_awaited) ||
		    ((state == SLOT_BACKOFF || state == SLOT_STARTING) &&
		        f->boot == BOOT_UNMANAGED))
			return true;
	}
	return false;
}

void
firststart_end(struct core *c, bool has_failed)
{
	struct first_start *f = &c->first_start;

	f->is_over = true;
	f->request = NULL;
	f->is_fatal = has_failed && c->shutdown == SHUTDOWN_NONE &&
	              !(f->was_joined && f->boot == BOOT_UNMANAGED);
	for (const struct app *a = c->apps; a && f->is_fatal; a = a->next)
		f->is_fatal = !needs_master(a);
}

bool
core_start_is_fatal(const struct core *c)
{
	return c->first_start.is_fatal;
}
