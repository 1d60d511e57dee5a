/*
 * spare: keeps workers that have booted and are waiting in listen(), so that a slot whose worker
 * dies is served again at once.
 *
 * Each spare has a "place": a struct slot in app->spares, which gets no clients. The spare is parked
 * when it asks to listen, and its place then counts as serving. A slot that needs a worker takes the
 * spare, and answers its listen() with the slot's socket. The place then starts another spare.
 *
 *   place    resting ---> starting ---> serving ---> resting     a slot took it
 *                            |             |
 *                            +--> backoff, failed, exited        it died on its own
 *
 * Spares have the lowest priority. They start after the app's slots, never during a rollout, and no
 * operation waits for them.
 *
 * A worker's number cannot be changed once it has started. It is normally its slot's index. A spare
 * gets a number beyond the slots, and keeps it when it takes over. Within one generation, no two
 * slots or places have workers with the same number, apart from workers that are leaving.
 */
#include "broodd/core/slots/spare.h"

#include <errno.h>

#include "lib/util/array.h"
#include "lib/util/units.h"
#include "broodd/core/model/actionlist.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/life/death.h"
#include "broodd/core/model/generation.h"
#include "broodd/core/model/random.h"
#include "broodd/core/life/readiness.h"
#include "broodd/core/life/requirement.h"
#include "broodd/core/slots/restart.h"
#include "broodd/core/slots/slot.h"
#include "broodd/core/life/worker.h"

/* --- numbers ------------------------------------------------------------------------------- */

static bool
has_number(const struct worker *w, const struct generation *g, unsigned number)
{
	return w && w->generation == g && w->number == number;
}

static bool
is_taken(const struct slot *by_other_than, const struct generation *g, unsigned number)
{
	const struct app *a = by_other_than->app;

	for (unsigned i = 0; i < a->slots_len; i++)
		if (a->slots[i] != by_other_than && (has_number(a->slots[i]->current, g, number) ||
		                                        has_number(a->slots[i]->next, g, number)))
			return true;
	for (unsigned i = 0; i < a->spares_len; i++)
		if (a->spares[i] != by_other_than && has_number(a->spares[i]->current, g, number))
			return true;
	return false;
}

unsigned
spare_number(const struct slot *s, const struct generation *g)
{
	unsigned number = s->spare ? s->app->slots_len : s->index;

	if (!g->plan.asks_to_listen || s->app->spares_len == 0 || !is_taken(s, g, number))
		return number;
	for (number = s->app->slots_len; is_taken(s, g, number); number++)
		;
	return number;
}

/* --- parking and taking ---------------------------------------------------------------------- */

void
spare_park(struct worker *w)
{
	char age[32], text[ACTION_TEXT_MAX];

	if (w->state != WORKER_STARTING)
		return;
	units_format_age_ms((w->app->core->now_us - w->spawned_us) / 1000, age, sizeof(age));
	text_format(text, "booted in %s, waiting for a slot", age);
	if (!worker_set_state(w, WORKER_PARKED, text))
		return;
	backoff_on_ready(&w->slot->backoff);
	slot_set_state(w->slot, SLOT_SERVING, w->reason);
}

/* Returns a place with a parked spare for s, or NULL. It prefers the spare whose number is the
 * slot's own index, which exists if the slot has just been added. Next, it prefers one whose number
 * belongs to no slot. */
static struct slot *
find_parked(const struct slot *s)
{
	const struct app *a = s->app;
	struct slot *found = NULL;

	for (unsigned i = 0; i < a->spares_len; i++) {
		const struct worker *w = a->spares[i]->current;

		if (!w || w->state != WORKER_PARKED || w->generation != s->generation)
			continue;
		if (w->number == s->index)
			return a->spares[i];
		if (!found || found->current->number < a->slots_len)
			found = a->spares[i];
	}
	return found;
}

/* Makes the parked spare w the worker of s and tells it to listen. */
static void
promote(struct worker *w, struct slot *s, const char *reason)
{
	char text[ACTION_TEXT_MAX];

	w->slot = s;
	w->seat = slot_starting_seat(s);
	w->startup.owed = requirement_inherit(s, w->generation);
	w->back = s->back;
	w->app->shares |= w->back > 0;
	w->promoted = true;
	s->current = w;
	text_format(text, "taking over as number %u: %s", w->number, reason);
	note_worker(w, NOTE_SPARE_SERVES, false, "%s", text);
	worker_set_state(w, WORKER_STARTING, text);
	slot_set_state(s, SLOT_STARTING, reason);
	worker_answer(w);
	ready_await(w);
}

struct slot *
spare_take(struct slot *s, const char *reason)
{
	struct slot *place = find_parked(s);
	struct worker *w;

	if (!place)
		return NULL;
	w = place->current;
	place->current = NULL;
	slot_set_state(place, SLOT_RESTING, "promoted to a slot");
	promote(w, s, reason);
	return place;
}

/* --- stopping and deaths --------------------------------------------------------------------- */

void
spare_rest(struct slot *place, enum cause cause, const char *reason)
{
	slot_rest(place, cause, reason, false);
	generation_assign(place->app->core, &place->generation, NULL);
}

void
spare_rest_all(struct app *a, enum cause cause, const char *reason)
{
	for (unsigned i = 0; i < a->spares_len; i++)
		spare_rest(a->spares[i], cause, reason);
}

void
spare_make_room(struct app *a, const struct generation *g)
{
	for (unsigned i = 0; i < a->spares_len; i++) {
		const struct worker *w = a->spares[i]->current;

		/* A parked spare can stay, because the new slot with its number will take it. */
		if (w && w->generation == g && w->number < a->slots_len &&
		    w->state != WORKER_PARKED)
			spare_rest(a->spares[i], CAUSE_SCALE, "its number now belongs to a slot");
	}
}

void
spare_retry(struct app *a)
{
	for (unsigned i = 0; i < a->spares_len; i++)
		if (!a->spares[i]->current)
			spare_rest(a->spares[i], CAUSE_NONE, "retry requested");
}

/* A place restarts like a slot, with its own back-off. The death of a parked spare counts as a
 * crash, and any other as a failed start. */
void
spare_on_gone(struct slot *place, const struct death *d)
{
	const struct conf_app *conf = place->generation->conf;
	struct core *c = place->app->core;
	bool was_parked = place->state == SLOT_SERVING, spent = false;
	uint64_t delay_us = 0;

	place->restarts++;
	if (was_parked)
		delay_us = backoff_after_crash(
		    &place->backoff, conf, c->now_us, c->now_us - place->since_us);
	else
		delay_us = backoff_after_boot_death(
		    &place->backoff, conf, c->now_us, core_random(c), &spent);
	if (d->permanent || spent) {
		slot_set_state(place, SLOT_FAILED, d->reason);
		note_slot(place, NOTE_SPARE_FAILED, true,
		    "gave up on this spare: %s; run `brood reload` or `brood start` to retry",
		    d->reason);
	} else if (!restart_is_wanted(conf, d)) {
		slot_set_state(place, SLOT_EXITED, d->reason);
	} else if (delay_us > 0) {
		slot_back_off(place, delay_us, d->reason);
	} else {
		slot_set_state(place, SLOT_RESTING, d->reason);
	}
}

/* --- how many -------------------------------------------------------------------------------- */

/* Returns how many spares the app should have. It needs none if no slot has or expects a worker. */
static unsigned
count_wanted(const struct app *a)
{
	bool any = false;

	if (a->wanted != APP_RUN || !a->generation || !a->generation->plan.asks_to_listen)
		return 0;
	for (unsigned i = 0; i < a->target_len && !any; i++) {
		enum slot_state state = a->slots[i]->state;

		any = state == SLOT_STARTING || state == SLOT_SERVING || state == SLOT_BACKOFF;
	}
	return any ? a->generation->conf->spares : 0;
}

/* Returns true if a spare may start now. It must wait until the slots have started. No spare starts
 * during a shutdown, even if its app keeps running for a while. */
static bool
may_start(const struct app *a)
{
	bool any = false;

	if (a->rollout.state != ROLLOUT_NONE || deploy_has_step(a->ops) ||
	    a->core->shutdown != SHUTDOWN_NONE)
		return false;
	for (unsigned i = 0; i < a->target_len; i++) {
		if (a->slots[i]->state == SLOT_STARTING)
			return false;
		any |= a->slots[i]->state == SLOT_SERVING;
	}
	return any;
}

static bool
is_out_of_date(const struct slot *place)
{
	const struct app *a = place->app;

	return place->generation && (place->generation != a->generation ||
	                                (place->current && place->current->number < a->slots_len));
}

static void
start(struct slot *place)
{
	if (place->generation != place->app->generation)
		slot_set_generation(place, place->app->generation);
	place->index = spare_number(place, place->generation);
	slot_start(place, "a spare");
}

/* While a rollout runs, the spares of the old generation stay, since the old slots may need them. */
void
spare_advance(struct app *a)
{
	unsigned wanted = count_wanted(a);

	for (unsigned i = 0; i < a->spares_len; i++) {
		struct slot *place = a->spares[i];

		if (i >= wanted && place->generation)
			spare_rest(place, CAUSE_SCALE, "spare no longer needed");
		if (i >= wanted || a->rollout.state != ROLLOUT_NONE)
			continue;
		if (is_out_of_date(place))
			spare_rest(place, CAUSE_RELOAD, "replaced by a new spare");
		if (place->state == SLOT_RESTING && may_start(a))
			start(place);
	}
}

bool
spare_is_missing(const struct app *a)
{
	unsigned wanted = count_wanted(a);

	for (unsigned i = 0; i < a->spares_len && i < wanted; i++)
		if (a->spares[i]->state == SLOT_RESTING && may_start(a))
			return true;
	return false;
}
