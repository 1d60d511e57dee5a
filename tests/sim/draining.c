/*
 * The rules: no worker becomes ready on another worker's answer, and no reload waits for a draining worker instead.
 * Like gunicorn with threads, these servers accept until they exit.
 */
#include "draining.h"

#include "broodd/core/sockets/pair.h"
#include "checks.h"
#include "step.h"
#include "timeline.h"

#define RELOADS         3
#define LOADS_US        (3 * SEC)
#define FOREVER         (1000000 * SEC)
#define RELOAD_SECONDS  30
#define STOP_TIMEOUT_MS 100000

static uint64_t
loaded_at(const struct proc *p)
{
	return p->born_at + p->launch->loads_us;
}

static bool
does_another_accept(const struct sim *s, const struct proc *p)
{
	for (const struct proc *x = s->procs; x < s->procs + s->procs_len; x++)
		if (x != p && x->alive && x->slot == p->slot && x->seat == p->seat &&
		    loaded_at(x) <= s->now)
			return true;
	return false;
}

/* Like the master, this finds out who has accepted only if the core says that the socket is contested. */
void
draining_on_probe(struct sim *s, int i, enum probe_kind kind)
{
	const struct proc *p = &s->procs[i];
	struct event ev = event_of(EVENT_PROBED, p->worker);
	const struct worker *w = core_find_worker(s->core, p->worker);

	ev.probed.kind = kind;
	ev.probed.ok = true;
	if (loaded_at(p) <= s->now || (does_another_accept(s, p) && !pair_is_contested(w)))
		plan(s, MS, &ev, i);
	else if (p->launch->loads_us < FOREVER)
		plan(s, loaded_at(p) - s->now, &ev, i);
}

static struct launch *
fill_slow_drainer(struct sim *s, struct core_target *t, enum conf_ready ready)
{
	struct launch *l = checks_fill_release(s, t, 2 /* with `listen` */, 200);

	l->temper = TEMPER_STUBBORN;
	l->loads_us = LOADS_US;
	l->conf.ready = ready;
	l->conf.probe_path = NULL;
	l->conf.stop_timeout_ms = STOP_TIMEOUT_MS;
	l->conf.max_generations = RELOADS + 1;
	l->conf.handover = HANDOVER_AUTO;
	t->workers = 1;
	t->canary = 0;
	return l;
}

static void
watch_release(struct sim *s, const struct launch *l)
{
	for (unsigned i = 0; i < RELOAD_SECONDS && !s->wrong; i++) {
		run_until(s, s->now + SEC);
		for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
			if (p->ever_ready && s->now < loaded_at(p))
				wrong(s, "a worker becomes ready on another worker's answer");
	}
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (p->launch == l && p->ever_ready)
			return;
	if (l->loads_us < FOREVER)
		wrong(s, "a good release waits for a draining worker");
}

void
live_with_draining_workers(struct sim *s)
{
	static const enum conf_ready gates[] = {READY_AUTO, READY_TCP, READY_HTTP};
	enum conf_ready ready = gates[rnd(s, 3)];
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	struct event stop = {.kind = EVENT_STOP, .app = s->names[0]};

	s->calm = s->is_quiet = s->steered[0] = s->drains_slowly = true;
	s->apps = 1;
	(void)fill_slow_drainer(s, &first, ready);
	start.request = next_request(s);
	step(s, &start);
	watch_release(s, first.launch);
	for (unsigned i = 0; i < RELOADS && !s->wrong; i++) {
		struct event reload = {.kind = EVENT_RELOAD, .app = s->names[0]};
		struct launch *l = fill_slow_drainer(s, &reload.target, ready);

		if (i == RELOADS - 1)
			l->loads_us = FOREVER;
		reload.request = next_request(s);
		step(s, &reload);
		watch_release(s, l);
	}
	/* The shutdown that ends every run allows only for short timeouts. */
	stop.request = next_request(s);
	step(s, &stop);
	run_until(s, s->now + STOP_TIMEOUT_MS * MS * 2);
}
