/*
 * The rules here ask only the simulated processes, each of which knows when it begins and ceases to accept.
 */
#include "sharedsocket.h"

#include "configs.h"
#include "releases.h"
#include "step.h"
#include "timeline.h"

#define RELOADS    3
#define FOREVER    (1000000 * SEC)
#define TIMEOUT_MS 12000

void
shared_plan_life(struct sim *s, int i)
{
	struct proc *p = &s->procs[i];
	const struct launch *l = p->launch;
	struct event ev = event_of(EVENT_LISTENS, p->worker);
	uint64_t listens_us = l->binds_late ? l->loads_us : 50 * MS;

	p->accepts_at = s->now + l->loads_us + 60 * MS;
	ev.listens.address = l->address;
	if (l->adhoc && listens_us < FOREVER)
		plan(s, listens_us, &ev, i);
	ev = event_of(EVENT_READY, p->worker);
	ev.ready.by = READY_BY_NOTIFY;
	if (l->notifies && listens_us < FOREVER)
		plan(s, listens_us + MS, &ev, i);
}

/* No HTTP check reaches the worker, and the older test of accepting gives up halfway. */
void
shared_on_probe(struct sim *s, int i, enum probe_kind kind)
{
	const struct proc *p = &s->procs[i];
	struct event ev = event_of(EVENT_PROBED, p->worker);
	uint64_t in_us = p->accepts_at > s->now ? p->accepts_at - s->now : 0;
	uint64_t patience_us = kind == PROBE_SHARED ? FOREVER / 2 : TIMEOUT_MS * MS / 2;

	ev.probed.kind = kind;
	ev.probed.ok = kind != PROBE_HTTP && p->accepts_at != 0 && in_us < patience_us;
	ev.probed.unknown = !ev.probed.ok;
	if (ev.probed.ok || kind == PROBE_ACCEPT)
		plan(s, ev.probed.ok ? in_us : patience_us, &ev, i);
	else if (kind == PROBE_HTTP && p->launch->conf.listen_len > 0)
		plan(s, 0, &ev, i);
}

static unsigned
count_accepting(const struct sim *s, const struct launch *l)
{
	unsigned n = 0;

	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		n += p->launch == l && p->alive && !p->is_signaled && p->accepts_at != 0 &&
		     p->accepts_at <= s->now;
	return n;
}

void
shared_judge_reply(struct sim *s, const struct action *a)
{
	const struct launch *old = s->shared.serving, *new = s->shared.offered;

	if (!new)
		return;
	s->shared.offered = NULL;
	if (a->reply.code != REPLY_DONE && new->loads_us < FOREVER)
		wrong(s, "a good release is refused on a shared socket");
	else if (a->reply.code != REPLY_DONE && count_accepting(s, old) == 0)
		wrong(s, "a failed rollout leaves no old worker that accepts");
	else if (a->reply.code == REPLY_DONE && count_accepting(s, new) == 0)
		wrong(s, "a rollout succeeds, and leaves no worker that accepts");
	else if (a->reply.code == REPLY_DONE && count_accepting(s, old) > 0)
		wrong(s, "a reload returns while an old worker is accepting new clients");
	if (a->reply.code == REPLY_DONE)
		s->shared.serving = new;
}

/* `kind` selects the socket and the settings, which all releases of one run have in common. */
static struct launch *
fill_release(struct sim *s, struct core_target *t, unsigned kind)
{
	struct launch *l;
	struct conf_app *c;
	bool is_unix = kind & 1, has_listen = kind & 2;

	choose_code(s);
	while ((l = fill_server(s, t, 0))->node || l->adhoc)
		l->live = false;
	c = &l->conf;
	l->is_shared = l->intact = true;
	l->adhoc = !has_listen;
	l->address = is_unix ? ADDRESS_UNIX : "tcp:*:80";
	l->notifies = kind & 4;
	l->binds_late = kind & 8;
	c->listen_len = has_listen;
	c->ready = kind & 16 && !(is_unix && !has_listen) ? READY_HTTP : READY_AUTO;
	c->ready_assumed = kind & 32;
	c->ready_timeout_ms = c->ready_assumed ? 3000 : TIMEOUT_MS;
	c->compat = COMPAT_NONE;
	c->sockets = SOCKETS_OWN;
	c->probe_path = NULL;
	c->probe_argv = NULL;
	c->watchdog_ms = c->max_unavailable = 0;
	c->max_surge = 1;
	t->canary = 0;
	t->same_ports = true;
	/* A master that can steer expects a TCP port from a program without `listen`. */
	t->plan = socket_plan_resolve(
	    c, &(struct socket_context){.take = TAKE_FDS, .can_steer = is_unix && !has_listen});
	t->plan.intercepted = t->plan.picks_addresses = true;
	t->plan.has_unix_socket = is_unix && has_listen;
	t->plan.lacks_steering = !is_unix;
	s->steered[0] = t->plan.addressable;
	return l;
}

void
live_on_shared_socket(struct sim *s)
{
	static const uint64_t loads_us[] = {0, 5 * SEC, 10 * SEC, FOREVER, FOREVER};
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	unsigned kind = rnd(s, 64);

	s->calm = s->is_quiet = true;
	s->apps = 1;
	s->shared.serving = fill_release(s, &first, kind);
	start.request = next_request(s);
	step(s, &start);
	run_until(s, s->now + 30 * SEC);
	for (unsigned i = 0; i < RELOADS && !s->wrong; i++) {
		struct event reload = {.kind = EVENT_RELOAD, .app = s->names[0]};
		struct launch *l = fill_release(s, &reload.target, kind);

		l->loads_us = loads_us[rnd(s, 5)];
		reload.target.workers = first.workers;
		reload.request = next_request(s);
		s->shared.offered = l;
		step(s, &reload);
		run_until(s, s->now + 300 * SEC);
		if (s->shared.offered)
			wrong(s, "a reload on a shared socket does not end");
	}
}
