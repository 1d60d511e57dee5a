/*
 * The simulated wall clock, which drives schedules and sometimes jumps.
 */
#include "wallclock.h"

#include <string.h>

#include "step.h"

static int64_t
no_offset(int64_t t)
{
	(void)t;
	return 0;
}

static int64_t
next_in_utc(const struct cron *c, int64_t after)
{
	return cron_next(c, after, no_offset);
}

uint64_t
alarm_at(const struct sim *s)
{
	int64_t alarm_s = core_next_alarm(s->core), at_us;

	if (alarm_s == CORE_NO_ALARM)
		return CORE_NO_DEADLINE;
	at_us = alarm_s * (int64_t)SEC - s->ahead_us;
	return at_us > (int64_t)s->now ? (uint64_t)at_us : s->now;
}

/* Returns true if the app waits for its next run, and nothing keeps that from beginning. */
static bool
is_idle(const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++)
		if (a->slots[i]->current || a->slots[i]->next || a->slots[i]->leaving ||
		    a->slots[i]->state == SLOT_BACKOFF)
			return false;
	return a->wanted == APP_RUN && !a->ops && schedule_is_set(a->generation) &&
	       a->target_len > 0 && !a->slots[0]->drained;
}

void
tell_time(struct sim *s)
{
	struct event ev = {.kind = EVENT_CLOCK};
	const struct app *due[APPS_MAX] = {0};
	const uint64_t changes = s->core->release_changes;

	ev.clock.wall_s = ((int64_t)s->now + s->ahead_us) / (int64_t)SEC;
	ev.clock.boot_s = (int64_t)((s->now + s->slept_us) / SEC);
	ev.clock.next = next_in_utc;
	for (const struct app *a = s->core->apps; a; a = a->next)
		if (is_idle(a) && a->alarm.due_s != 0 && a->alarm.due_s <= ev.clock.wall_s &&
		    a->alarm.due_s > ev.clock.wall_s - 60 && app_index(s, a->name) >= 0 &&
		    cron_is_equal(&a->alarm.cron, &a->generation->conf->schedule.cron))
			due[app_index(s, a->name)] = a;
	step(s, &ev);
	for (unsigned i = 0; i < APPS_MAX && !s->ended; i++)
		if (due[i] && due[i]->slots[0]->state != SLOT_STARTING &&
		    due[i]->slots[0]->state != SLOT_BACKOFF)
			wrong(s, "the time of a job came, and it does not run");
	/* A reload may have brought another schedule, and the core asks for the time once more. */
	if (core_next_alarm(s->core) <= ev.clock.wall_s && !has_answered(s) &&
	    s->core->release_changes == changes)
		wrong(s, "the next time of a schedule has passed already");
}

void
disturb_clock(struct sim *s)
{
	int64_t by_us = (int64_t)rnd(s, chance(s, 50) ? 300 : 5 * 3600) * (int64_t)SEC;

	if (chance(s, 50)) {
		s->slept_us += (uint64_t)by_us;
		s->ahead_us += by_us;
		return;
	}
	s->ahead_us += chance(s, 50) ? by_us : -by_us;
	memset(s->time_run, 0, sizeof(s->time_run));
	tell_time(s);
}
