/*
 * Simulated load: connections in the accept queues, and the memory that workers use.
 */
#include "traffic.h"

#include "step.h"

/* Whether somebody takes what waits at a seat: its worker, or a neighbour with a shared epoll set. */
static bool
is_read(struct sim *s, const struct app *a, unsigned slot, unsigned seat)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (!w || w->app != a || p->ended || is_stalled(s, p) || w->ready_us == 0)
			continue;
		if (p->set_joined ? !p->set_cut : worker_home(w) == slot && w->seat == seat)
			return true;
	}
	return false;
}

void
look_at_queues(struct sim *s, const char *name)
{
	const struct app *a = core_find_app(s->core, name);
	struct queue_sample items[2 * SLOTS_MAX];
	struct event ev = {.kind = EVENT_QUEUES, .app = name};
	int app = app_index(s, name);
	unsigned slots;

	if (!a || app < 0)
		return;
	for (unsigned i = 0; a->steer.mode == STEER_SERVE && i < a->steer.len; i++)
		if (a->steer.seats[i].slot < SLOTS_MAX && chance(s, 60))
			s->queue[app][a->steer.seats[i].slot][a->steer.seats[i].seat]++;
	slots = a->slots_len < SLOTS_MAX ? a->slots_len : SLOTS_MAX;
	for (unsigned i = 0; i < slots; i++) {
		for (unsigned k = 0; k < 2; k++) {
			unsigned accepted = 0;

			if (is_read(s, a, i, k) && chance(s, 90)) {
				accepted = s->queue_told[app][i][k];
				s->queue[app][i][k] = 0;
			}
			if (s->queue[app][i][k] < s->queue_told[app][i][k])
				s->accepted_at[app] = s->now;
			s->queue_told[app][i][k] = s->queue[app][i][k];
			items[ev.queues.len++] = (struct queue_sample){.slot = i,
			    .seat = k,
			    .len = s->queue[app][i][k],
			    .limit = 32,
			    .accepted = accepted};
		}
	}
	ev.queues.items = items;
	step(s, &ev);
	ev.queues.items = NULL;
	ev.queues.len = 0;
	if (s->now < s->traffic_to[app])
		plan(s, (1 + rnd(s, 3)) * MS, &ev, -1);
}

void
tell_memory(struct sim *s)
{
	struct memory_sample items[64];
	struct event ev = {.kind = EVENT_MEMORY, .memory = {.items = items}};

	for (int i = 0; i < s->procs_len && ev.memory.len < 64; i++)
		if (s->procs[i].alive && chance(s, 50))
			items[ev.memory.len++] =
			    (struct memory_sample){.worker = s->procs[i].worker,
			        .bytes = 50 + rnd(s, chance(s, 80) ? 100 : 150)};
	step(s, &ev);
}

void
begin_traffic(struct sim *s)
{
	for (unsigned i = 0; i < s->apps; i++) {
		struct event ev = {.kind = EVENT_QUEUES, .app = s->names[i]};

		if (!s->steered[i] || s->traffic_to[i] > s->now || chance(s, 60))
			continue;
		s->traffic_to[i] = s->now + (20 + rnd(s, 300)) * MS;
		plan(s, rnd(s, 1500) * MS, &ev, -1);
	}
}
