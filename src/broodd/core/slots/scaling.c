/*
 * Autoscaling, for apps with a range such as `workers = 2-8`.
 *
 * Every CORE_LOAD_MS, the master reports the workers' CPU time. The app gets more workers after two
 * busy periods in a row. A period is busy if the workers used most of their CPU time, or if most
 * samples found at least one waiting connection per worker. The app loses a worker after a minute
 * in which the others could easily have done the work. The two thresholds are far apart, so that
 * the number does not oscillate.
 */
#include "broodd/core/slots/scaling.h"

#include "broodd/core/model/pace.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"

#define BUSY_PERCENT 80
#define CALM_PERCENT 50
#define BUSY_PERIODS 2
#define CALM_PERIODS 12
#define LOOKS_MIN    10 /* the fewest queue samples in a period that are meaningful */

static bool
is_wanted(const struct app *a)
{
	const struct generation *g = a->generation;

	return g && g->most_workers > 0 && a->wanted == APP_RUN &&
	       a->core->shutdown == SHUTDOWN_NONE && !app_is_asleep(a);
}

void
scaling_on_queues(struct app *a, const struct queue_sample *items, size_t len)
{
	unsigned serving = app_count_ready(a), full = 0;

	if (!is_wanted(a))
		return;
	for (const struct queue_sample *q = items; q < items + len; q++) {
		/* A hung worker's queue says little about the load. */
		bool is_stuck =
		    q->slot < a->slots_len && pace_of(a->slots[q->slot]->current) == PACE_HUNG;

		full += (is_stuck ? q->len > 0 : q->len) * app_count_slots_at(a, q->slot, q->seat);
	}
	a->scaling.looks++;
	a->scaling.full += serving > 0 && full >= serving;
}

static void
ask_for(struct app *a, unsigned workers, const char *reason)
{
	struct action *act = action_push_app(a, ACTION_SCALE);

	act->scale.workers = workers;
	text_set(act->text, reason);
	a->scaling.busy = a->scaling.calm = 0;
}

/* Clamps n to the configured range. `brood scale` may have left the app outside it. */
static unsigned
in_range(const struct generation *g, unsigned n)
{
	if (n < g->workers)
		return g->workers;
	return n < g->most_workers ? n : g->most_workers;
}

/* `percent` is the workers' average CPU usage in the period. */
static void
judge(struct app *a, unsigned percent, bool queued)
{
	struct scaling *s = &a->scaling;
	const struct generation *g = a->generation;
	unsigned n = a->target_len, step = 1 + n / 4;
	char text[ACTION_TEXT_MAX];

	if (s->workers != n)
		s->busy = s->calm = 0;
	s->workers = n;
	s->busy = percent >= BUSY_PERCENT || queued ? s->busy + 1 : 0;
	s->calm = n > 1 && !queued && percent * n / (n - 1) < CALM_PERCENT ? s->calm + 1 : 0;
	if (s->busy >= BUSY_PERIODS && n < g->most_workers) {
		text_format(text, "workers were busy %u%% of the time%s", percent,
		    queued ? ", and connections were queued" : "");
		ask_for(a, in_range(g, n + step), text);
	} else if (s->calm >= CALM_PERIODS && n > g->workers) {
		text_format(text, "workers were busy %u%% of the time", percent);
		ask_for(a, in_range(g, n - 1), text);
	}
}

void
scaling_on_load(struct app *a, uint64_t busy_us)
{
	struct scaling *s = &a->scaling;
	uint64_t time_us = (a->core->now_us - s->since_us) * app_count_ready(a);
	bool queued = s->looks >= LOOKS_MIN && s->full > s->looks / 2;

	/* Judge only a steady app. During a change, the period says nothing about the new
	 * number of workers. */
	if (is_wanted(a) && !a->ops && a->rollout.state == ROLLOUT_NONE && time_us > 0 &&
	    app_count_ready(a) == a->target_len)
		judge(a, (unsigned)(busy_us * 100 / time_us), queued);
	s->since_us = a->core->now_us;
	s->looks = s->full = 0;
}

void
scaling_on_timer(struct app *a)
{
	action_push_app(a, ACTION_LOAD);
}

void
scaling_advance(struct app *a)
{
	struct timer_heap *timers = &a->core->timers;

	if (!is_wanted(a)) {
		timer_drop(timers, &a->scaling.timer);
		a->scaling.workers = 0;
	} else if (!timer_is_armed(&a->scaling.timer)) {
		timer_arm(timers, &a->scaling.timer, a->core->now_us + CORE_LOAD_MS * 1000);
	}
}
