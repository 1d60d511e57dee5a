/*
 * pair: lets the workers of two neighboring slots share a listening socket (sockets = pairs).
 *
 * An unmodified program accepts only from its own socket, and by default the kernel does not move
 * queued connections. With a shared socket, one worker keeps accepting while the other is blocked or
 * dead. Both use one of the two seats of the first slot, which is their home. With an odd number of
 * workers, the last three share a home.
 *
 * All users of a socket must drain together. A worker that drained alone would keep accepting until
 * its stop signal, and some programs exit on that at once. So it keeps serving (LEAVE_DELAY with
 * DELAY_FOR_PEERS) until the others have been replaced by workers on the other seat, either by a
 * rollout or one at a time by pair_advance(). The exception is a worker that stops accepting on
 * request: it can drain alone, and its replacement can use the same socket.
 *
 * A test connection proves that a starting worker is ready only if no other worker can accept it.
 * Otherwise the worker is `covered`. If nothing else shows that a covered worker is ready, brood
 * assumes so after twice the startup time of the slowest worker that it could test.
 */
#include "broodd/core/sockets/pair.h"

#include "broodd/core/model/cluster.h"
#include "broodd/core/life/leave.h"
#include "broodd/core/life/readiness.h"
#include "broodd/core/sockets/steeringset.h"
#include "broodd/core/life/worker.h"

#define USERS_MAX 4 /* per socket; adding slots one at a time can exceed a pair */

bool
pair_is_wanted(const struct generation *g)
{
	return g->plan.topology == TOPOLOGY_PAIRED && !g->epollsets;
}

/* --- who uses a socket ---------------------------------------------------------------------- */

static bool
has_socket(const struct worker *w, unsigned home, unsigned seat)
{
	return w && worker_home(w) == home && w->seat == seat;
}

/* Returns true if w can be asked to stop accepting without exiting. */
static bool
closes_servers(const struct worker *w)
{
	return w->generation->plan.stops_accepting && !w->mute;
}

/* Returns true if w is not draining, or is only waiting out its drain_delay. */
static bool
stays(const struct worker *w)
{
	if (w->cause == CAUSE_NONE)
		return true;
	return w->step == LEAVE_DELAY && w->drain.delay != DELAY_FOR_PEERS;
}

/* Counts the workers other than w that stay on a socket. With `any`, also counts draining workers that
 * have not been asked to stop accepting yet. */
static unsigned
count_users(const struct app *a, unsigned home, unsigned seat, const struct worker *w, bool any)
{
	unsigned n = 0;

	for (unsigned i = home; i < app_pair_end(a, home); i++) {
		const struct slot *s = a->slots[i];

		n += s->current != w && has_socket(s->current, home, seat);
		n += s->next != w && has_socket(s->next, home, seat);
		for (const struct worker *x = s->leaving; x; x = x->next_leaving)
			n += x != w && has_socket(x, home, seat) &&
			     (stays(x) ||
			         (any && x->state == WORKER_DRAINING && x->step < LEAVE_ASKED));
	}
	return n;
}

/* Ranks how reliably w accepts from its socket. Higher is better; 0 means not at all. */
static unsigned
rank(const struct worker *w)
{
	switch (w->state) {
	case WORKER_READY:
		return 5;
	case WORKER_STALLED:
		return 3;
	case WORKER_DRAINING:
		return w->step <= LEAVE_DELAY ? 4 : w->step < LEAVE_ASKED ? 2 : 0;
	case WORKER_IDLE:
	case WORKER_STARTING:
		return w->cause == CAUSE_NONE;
	case WORKER_PARKED:
	case WORKER_STOPPING:
	case WORKER_DEAD:
	case WORKER_STATE_MAX:
		break;
	}
	return 0;
}

const struct worker *
app_find_reader_that(const struct app *a, unsigned home, unsigned seat,
    bool (*fits)(void *arg, const struct worker *w), void *arg)
{
	const struct worker *best = NULL, *w;

	for (unsigned i = home; i < app_pair_end(a, home); i++) {
		w = a->slots[i]->current;
		if (has_socket(w, home, seat) && (!best || rank(w) > rank(best)) && fits(arg, w))
			best = w;
		for (w = a->slots[i]->leaving; w; w = w->next_leaving)
			if (has_socket(w, home, seat) && rank(w) > (best ? rank(best) : 0) &&
			    fits(arg, w))
				best = w;
	}
	return best;
}

static bool
fits_always(void *arg, const struct worker *w)
{
	(void)arg;
	(void)w;
	return true;
}

const struct worker *
app_find_reader(const struct app *a, unsigned home, unsigned seat)
{
	return app_find_reader_that(a, home, seat, fits_always, NULL);
}

bool
worker_has_company(const struct worker *w)
{
	const struct app *a = w->app;

	for (unsigned i = worker_home(w); i < app_pair_end(a, worker_home(w)); i++) {
		const struct slot *s = a->slots[i];

		if (s->current != w && has_socket(s->current, worker_home(w), w->seat) &&
		    s->current->pid)
			return true;
		if (s->next != w && has_socket(s->next, worker_home(w), w->seat) && s->next->pid)
			return true;
		for (const struct worker *x = s->leaving; x; x = x->next_leaving)
			if (x != w && has_socket(x, worker_home(w), w->seat) && x->pid)
				return true;
	}
	return false;
}

/* --- choosing a socket ---------------------------------------------------------------------- */

/* Returns the first slot of the pair, or final group of three, that contains slot i. */
static unsigned
first_of(const struct app *a, unsigned i)
{
	unsigned n = a->rollout.state == ROLLOUT_FORWARD ? a->rollout.new_len : a->target_len;
	unsigned first = i & ~1u;

	return first + 1 == n && first >= 2 ? first - 2 : first;
}

/* Returns true if a new worker of s may share w's socket. old is the worker it replaces, or NULL. */
static bool
may_join(const struct slot *s, const struct generation *g, const struct worker *old,
    const struct worker *w)
{
	const struct app *a = s->app;
	unsigned users;

	if (!w || w->generation != g)
		return false;
	/* A socket's users are searched for only in the PAIR_REACH slots that begin at its home. */
	if (worker_home(w) > s->index || s->index - worker_home(w) >= PAIR_REACH)
		return false;
	/* A replacement can use the old worker's socket only if that worker stops accepting on
	 * request. Any other would keep getting clients until its stop signal. */
	if (old && has_socket(old, worker_home(w), w->seat) && !closes_servers(old))
		return false;

	users = count_users(a, worker_home(w), w->seat, NULL, false);
	if (users >= USERS_MAX)
		return false;
	/* The users of a socket drain together, so do not join one that a draining worker reads. */
	return users == count_users(a, worker_home(w), w->seat, NULL, true);
}

/* Returns 0 if the socket is unused, 1 if all its users are draining, and 2 otherwise. */
static unsigned
occupancy(const struct app *a, unsigned home, unsigned seat)
{
	if (count_users(a, home, seat, NULL, false) > 0)
		return 2;
	return count_users(a, home, seat, NULL, true) > 0;
}

/* Returns the neighbor whose socket a new worker of s should share, or NULL. */
static const struct worker *
find_partner(const struct slot *s, const struct generation *g, const struct worker *old)
{
	const struct app *a = s->app;
	unsigned first = first_of(a, s->index);

	for (unsigned i = first; i < a->slots_len && first_of(a, i) == first; i++) {
		const struct slot *other = a->slots[i];
		const struct worker *w = other->next ? other->next : other->current;

		if (other != s && may_join(s, g, old, w))
			return w;
	}
	return NULL;
}

void
pair_pick(const struct slot *s, const struct generation *g, unsigned *back, unsigned *seat)
{
	const struct app *a = s->app;
	const struct worker *old = worker_serves(s->current) ? s->current : NULL;
	const struct worker *partner = pair_is_wanted(g) ? find_partner(s, g, old) : NULL;
	unsigned home = pair_is_wanted(g) ? first_of(a, s->index) : s->index;

	if (partner) {
		*back = s->index - worker_home(partner);
		*seat = partner->seat;
		return;
	}
	*back = s->index - home;
	*seat = slot_home(s) == home ? s->seat : 0;
	if (old && worker_home(old) == home)
		*seat = old->seat ^ 1;
	else if (occupancy(a, home, *seat) > occupancy(a, home, *seat ^ 1))
		*seat ^= 1;
}

void
pair_part(struct worker *w)
{
	struct slot *s = w->slot;

	if (w->back == 0)
		return;
	w->back = 0;
	w->seat = count_users(w->app, s->index, 0, w, true) > 0;
	if (s->current == w) {
		s->back = 0;
		s->seat = w->seat;
	}
	steer_touch(w->app);
}

/* --- starting ------------------------------------------------------------------------------- */

bool
pair_covers(const struct worker *w)
{
	const struct app *a = w->app;

	if (w->generation->plan.asks_to_listen || !pair_is_wanted(w->generation))
		return false;
	for (unsigned i = worker_home(w); i < app_pair_end(a, worker_home(w)); i++) {
		const struct worker *const others[] = {a->slots[i]->current, a->slots[i]->next};

		for (unsigned k = 0; k < 2; k++) {
			const struct worker *x = others[k];

			if (x == w || !has_socket(x, worker_home(w), w->seat))
				continue;
			if (worker_serves(x))
				return true;
			/* Of the workers that start together on a socket, the first gets the test. */
			if (x->state == WORKER_STARTING && !x->startup.covered)
				return true;
		}
	}
	return false;
}

/* Most programs accept until their stop signal, but gunicorn with threads continues after it. */
bool
pair_is_rival(const struct worker *x, const struct worker *w)
{
	enum leave_step stops_at = closes_servers(x) ? LEAVE_ASKED : LEAVE_KILLED;

	return has_socket(x, worker_home(w), w->seat) && x->step != LEAVE_NONE &&
	       x->step < stops_at;
}

bool
pair_is_contested(const struct worker *w)
{
	const struct app *a = w->app;

	if (w->state != WORKER_STARTING)
		return false;
	for (unsigned i = worker_home(w); i < app_pair_end(a, worker_home(w)); i++)
		for (const struct worker *x = a->slots[i]->leaving; x; x = x->next_leaving)
			if (pair_is_rival(x, w))
				return true;
	return false;
}

bool
pair_is_served(const struct worker *w)
{
	const struct worker *x = app_find_reader(w->app, worker_home(w), w->seat);

	return x && x != w && worker_serves(x);
}

/* Once a neighbor serves on a covered worker's socket, brings that worker's deadline forward to the
 * time at which it is assumed to be ready. If the worker is no longer covered, tests it instead. */
static void
advance_start(struct worker *w)
{
	struct core *c = w->app->core;
	uint64_t boot_us = 2 * w->generation->boot_us, due_us;

	if (w->state != WORKER_STARTING || !w->startup.covered)
		return;
	if (!pair_covers(w)) {
		ready_await(w);
		return;
	}
	if (!ready_relies_on_neighbor(w) || !pair_is_served(w))
		return;
	due_us = w->start_us + (boot_us > 0 ? boot_us : CORE_ALIVE_READY_MS * 1000);
	if (due_us < w->timer.due_us)
		timer_arm(&c->timers, &w->timer, due_us > c->now_us ? due_us : c->now_us);
}

/* --- leaving -------------------------------------------------------------------------------- */

bool
pair_must_wait(const struct worker *w)
{
	return w->app->shares && !w->generation->epollsets && worker_is_steered(w) &&
	       !closes_servers(w) && count_users(w->app, worker_home(w), w->seat, w, false) > 0;
}

bool
pair_has_successor(const struct worker *w)
{
	return w->app->shares && closes_servers(w) && pair_is_served(w);
}

/* Replaces the other workers that share w's socket, one at a time. */
static void
replace_others(const struct worker *w)
{
	struct app *a = w->app;
	struct worker *first = NULL;

	if (a->wanted != APP_RUN || a->core->shutdown != SHUTDOWN_NONE || rollout_is_active(a))
		return;
	for (unsigned i = worker_home(w); i < app_pair_end(a, worker_home(w)); i++) {
		struct worker *x = a->slots[i]->current;

		if (!has_socket(x, worker_home(w), w->seat))
			continue;
		if (a->slots[i]->next || x->replace_cause != CAUSE_NONE || !worker_serves(x))
			return;
		first = first ? first : x;
	}
	if (first)
		worker_want_replacement(
		    first, CAUSE_REQUEST, "a worker that shares its socket is draining", 0);
}

void
pair_advance(struct app *a)
{
	for (unsigned i = 0; a->shares && i < a->slots_len; i++) {
		struct slot *s = a->slots[i];

		if (s->current)
			advance_start(s->current);
		if (s->next)
			advance_start(s->next);
		for (struct worker *w = s->leaving; w; w = w->next_leaving) {
			if (!worker_awaits_peers(w))
				continue;
			if (pair_must_wait(w))
				replace_others(w);
			else
				leave_delay_over(w);
		}
	}
}
