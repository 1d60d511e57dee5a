/*
 * Each release follows a script of socket calls. Most runs draw their settings freely, so that the general rules meet
 * every part of the gate. The others keep the defaults, and then the script alone says how a reload has to end.
 */
#include "listeners.h"

#include <signal.h>

#include "broodd/core/sockets/sighting.h"
#include "configs.h"
#include "releases.h"
#include "step.h"
#include "timeline.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define COMMANDS     4
#define CALLS_MAX    3
#define ATTEMPTS     13 /* of a failing HTTP check, one a second */
#define MAIN         "tcp:*:80"
#define LOOPBACK     "tcp:127.0.0.1:80"
#define METRICS      "tcp:*:9090"
#define OTHER        "tcp:*:81"

/* What the master knows about the sockets of the app. */
enum setup { SETUP_BINDS, SETUP_UNSEEN, SETUP_NONE, SETUP_LISTEN, SETUP_OFFER };

enum call_kind { CALL_END, CALL_LISTEN, CALL_DECOY, CALL_CLOSE };

struct script {
	struct {
		unsigned at_ms;
		enum call_kind kind;
		const char *address;
	} calls[CALLS_MAX];
	unsigned accepts_ms; /* when it begins to accept; 0 = never */
	int status; /* with which it fails an HTTP check; 0 = it passes */
	bool loses_children;
};

/* The first GOOD_SCRIPTS serve at MAIN and nowhere else, and the next BAD_SCRIPTS never listen there. */
#define GOOD_SCRIPTS 4
#define BAD_SCRIPTS  5
static const struct script scripts[] = {
    {{{100, CALL_LISTEN, MAIN}}, .accepts_ms = 150},
    {{{9500, CALL_LISTEN, MAIN}}, .accepts_ms = 9600},
    {{{50, CALL_DECOY, LOOPBACK}, {60, CALL_DECOY, LOOPBACK}, {900, CALL_LISTEN, MAIN}},
        .accepts_ms = 950},
    {{{50, CALL_LISTEN, OTHER}, {51, CALL_CLOSE, OTHER}, {300, CALL_LISTEN, MAIN}},
        .accepts_ms = 350},

    {.loses_children = true},
    {.calls = {{50, CALL_DECOY, LOOPBACK}}},
    {.calls = {{50, CALL_LISTEN, METRICS}, {60, CALL_DECOY, LOOPBACK}}},
    {{{50, CALL_LISTEN, METRICS}}, .accepts_ms = 100},
    {{{100, CALL_LISTEN, OTHER}}, .accepts_ms = 150},

    {{{100, CALL_LISTEN, MAIN}, {600, CALL_LISTEN, METRICS}}, .accepts_ms = 150},
    {{{100, CALL_LISTEN, METRICS}, {1500, CALL_LISTEN, MAIN}}, .accepts_ms = 1550},
    {{{100, CALL_LISTEN, MAIN}, {110, CALL_LISTEN, METRICS}, {120, CALL_LISTEN, OTHER}},
        .accepts_ms = 150},
    {{{4000, CALL_LISTEN, MAIN}}, .accepts_ms = 4050},
    {{{100, CALL_LISTEN, ADDRESS_UNSHARED}}, .accepts_ms = 150},
    {{{100, CALL_LISTEN, ADDRESS_UNIX}}, .accepts_ms = 150},
    {{{100, CALL_LISTEN, MAIN}}, .accepts_ms = 150, .status = 500},
    {{{100, CALL_LISTEN, MAIN}}, .accepts_ms = 150, .status = 503},
    {.accepts_ms = 0},
};

/* --- the processes --------------------------------------------------------------------------- */

void
listeners_plan_life(struct sim *s, int i)
{
	struct proc *p = &s->procs[i];
	const struct launch *l = p->launch;
	const struct script *script = l->script;
	struct event ev = event_of(EVENT_READY, p->worker);

	p->accepts_at = script->accepts_ms ? s->now + script->accepts_ms * MS : 0;
	ev.ready.by = READY_BY_NOTIFY;
	if (l->notifies && script->calls[0].kind != CALL_END)
		plan(s, (script->calls[0].at_ms + 20) * MS, &ev, i);
	for (unsigned k = 0; k < CALLS_MAX && script->calls[k].kind != CALL_END; k++) {
		ev = event_of(EVENT_LISTENS, p->worker);
		ev.listens.address = script->calls[k].address;
		ev.listens.is_decoy = script->calls[k].kind == CALL_DECOY;
		ev.listens.forget = script->calls[k].kind == CALL_CLOSE;
		ev.listens.no_offer = l->offered && chance(s, 30);
		if (s->listeners.setup != SETUP_UNSEEN)
			plan(s, script->calls[k].at_ms * MS, &ev, i);
	}
}

void
listeners_on_probe(struct sim *s, int i, enum probe_kind kind)
{
	const struct proc *p = &s->procs[i];
	const struct script *script = p->launch->script;
	struct event ev = event_of(EVENT_PROBED, p->worker);
	uint64_t accepts_at = p->born_at + (script->accepts_ms + 2) * MS;
	uint64_t in_us = accepts_at > s->now ? accepts_at - s->now : MS;

	if (kind == PROBE_SHARED && !sighting_is_wanted(core_find_worker(s->core, p->worker)))
		return;
	ev.probed.kind = kind;
	ev.probed.what = "an answer";
	ev.probed.unknown = !s->listeners.has_defaults && chance(s, 10);
	ev.probed.ok = !ev.probed.unknown && script->accepts_ms != 0 &&
	               (script->status == 0 || (kind != PROBE_HTTP && kind != PROBE_HEALTH));
	if (ev.probed.ok || ev.probed.unknown || kind == PROBE_HEALTH) {
		plan(s, in_us, &ev, i);
		return;
	}
	ev.probed.again = true;
	ev.probed.status = script->status;
	for (unsigned k = 0; kind == PROBE_HTTP && k < (script->status ? ATTEMPTS : 1); k++)
		plan(s, in_us + k * SEC, &ev, i);
}

/* A child that dies young is often gone when the sample is taken. */
void
listeners_fill_sample(struct sim *s, const struct proc *p, struct event *ev)
{
	const struct script *script = p->launch->script;

	ev->sampled.is_listening =
	    s->listeners.setup == SETUP_UNSEEN && p->accepts_at != 0 && s->now >= p->accepts_at;
	if (script->loses_children) {
		ev->sampled.reaped = (s->now - p->born_at) / (700 * MS);
		ev->sampled.eldest_child = chance(s, 70) ? (pid_t)ev->sampled.reaped : 0;
	}
	if (s->listeners.has_defaults)
		return;
	/* A program that already counts as ready may be working, or still loading. */
	ev->sampled.is_active |= p->serves && p->launch->conf.ready_timeout_unset &&
	                         chance(s, 70) && s->now < p->born_at + 12 * SEC;
	ev->sampled.is_connected &= chance(s, 90);
	ev->sampled.may_listen = chance(s, 5);
	ev->sampled.has_left_socket = s->listeners.setup == SETUP_LISTEN && chance(s, 20);
}

/* --- the rules ------------------------------------------------------------------------------- */

static bool
is_accepting(const struct sim *s, const struct launch *l)
{
	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (p->launch == l && p->serves && p->accepts_at != 0 && p->accepts_at <= s->now)
			return true;
	return false;
}

void
listeners_judge_reply(struct sim *s, const struct action *a)
{
	const struct launch *l = s->listeners.offered;
	bool is_good = l && l->script < scripts + GOOD_SCRIPTS;

	if (!l)
		return;
	s->listeners.offered = NULL;
	if (is_good && a->reply.code != REPLY_DONE)
		wrong(s, "a release is refused that listens where the old one did");
	else if (!is_good && a->reply.code == REPLY_DONE)
		wrong(s, "a rollout succeeds, and the app has lost its address");
	else if (is_good && s->listeners.setup == SETUP_UNSEEN && !is_accepting(s, l))
		wrong(s, "a reload returns before the new release has opened its port");
}

/* --- the run --------------------------------------------------------------------------------- */

static const struct script *
draw_script(struct sim *s)
{
	return &scripts[rnd(s, COUNT(scripts))];
}

static void
draw_settings(struct sim *s, struct conf_app *c)
{
	static const enum conf_ready ready[] = {READY_HTTP, READY_HTTP, READY_TCP, READY_LISTENING};
	static const uint64_t timeouts_ms[] = {500, 3000, 20000, 20000};
	static char *patterns[] = {(char *)"*.py", NULL};

	c->watch = chance(s, 70) ? patterns : NULL;
	if (chance(s, 50))
		return; /* some parts of the gate are only used with the defaults */
	c->ready = chance(s, 60) ? READY_AUTO : ready[rnd(s, COUNT(ready))];
	c->ready_timeout_ms = timeouts_ms[rnd(s, COUNT(timeouts_ms))];
	c->ready_timeout_unset = c->ready_timeout_ms > 3000;
	c->ready_assumed = chance(s, 15);
	c->handover = (enum conf_handover)rnd(s, HANDOVER_AUTO + 1);
	c->restart = chance(s, 10) ? RESTART_NEVER : RESTART_ALWAYS;
	c->probe_path = chance(s, 10) ? (char *)"/healthz" : NULL;
	c->balance = chance(s, 10) ? BALANCE_DISPATCH : BALANCE_EVEN;
	c->may_be_server = chance(s, 20);
	c->listen_none = c->listen_len == 0 && chance(s, 10);
	c->nice = chance(s, 10);
}

static struct launch *
fill_release(struct sim *s, struct core_target *t, const struct script *script)
{
	static struct conf_listen offer;
	enum setup setup = s->listeners.setup;
	struct launch *l;
	struct conf_app *c;

	choose_code(s);
	while ((l = fill_server(s, t, 0))->node || l->adhoc)
		l->live = false;
	c = &l->conf;
	l->script = script;
	l->address = MAIN;
	l->intact = true;
	c->listen_len = setup == SETUP_LISTEN;
	c->ready = READY_AUTO;
	c->ready_assumed = false;
	c->ready_timeout_ms = 20000;
	c->handover = HANDOVER_AUTO;
	c->compat = COMPAT_NONE;
	c->sockets = SOCKETS_OWN;
	c->probe_path = NULL;
	c->probe_argv = NULL;
	c->watchdog_ms = c->probation_ms = 0;
	c->ready_timeout_unset = true;
	if (!s->listeners.has_defaults) {
		draw_settings(s, c);
		l->notifies = chance(s, 25);
		t->may_move = chance(s, 20);
	}
	c->listen_none |= setup == SETUP_NONE;
	t->offered = l->offered = setup == SETUP_OFFER || (setup == SETUP_UNSEEN && c->nice);
	c->offer = l->offered ? &offer : NULL;
	t->canary = 0;
	if (c->watch)
		c->max_generations = CONF_GENERATIONS_MAX; /* the core lifts the limit then */
	if (c->watch && chance(s, 60))
		t->intent = l->intent = INTENT_START;
	t->same_ports |= setup != SETUP_LISTEN;
	t->plan = socket_plan_resolve(
	    c, &(struct socket_context){.take = TAKE_FDS, .can_steer = s->steered[0]});
	t->plan.intercepted = t->plan.picks_addresses = setup != SETUP_UNSEEN;
	t->plan.lacks_steering = !s->steered[0];
	return l;
}

/* Where the master sees a port only in a sample, it cannot refuse a release that has none. */
static void
reload_with_defaults(struct sim *s, unsigned workers)
{
	struct event ev = {.kind = EVENT_RELOAD, .app = s->names[0], .request = next_request(s)};
	unsigned n = GOOD_SCRIPTS + (s->listeners.setup == SETUP_BINDS ? BAD_SCRIPTS : 0);

	s->listeners.offered = fill_release(s, &ev.target, &scripts[rnd(s, n)]);
	ev.target.workers = workers;
	step(s, &ev);
	run_until(s, s->now + 200 * SEC);
	if (s->listeners.offered)
		wrong(s, "a reload of a server that opens its own port does not end");
}

static void
operate_freely(struct sim *s)
{
	static const enum event_kind kinds[] = {
	    EVENT_RELOAD, EVENT_RELOAD, EVENT_RELOAD, EVENT_RELOAD, EVENT_KILL, EVENT_SCALE};
	struct event ev = {.kind = kinds[rnd(s, COUNT(kinds))], .app = s->names[0]};
	uint64_t pause_us = chance(s, 35) ? rnd(s, 4000) * MS : 30 * SEC;

	if (ev.kind == EVENT_RELOAD)
		(void)fill_release(s, &ev.target, draw_script(s));
	else if (ev.kind == EVENT_KILL)
		ev.kill.signal = SIGKILL;
	else
		ev.scale.workers = 3;
	ev.request = next_request(s);
	disturb(s, 0);
	step(s, &ev);
	run_until(s, s->now + pause_us);
}

void
live_with_listeners(struct sim *s)
{
	/* The rules for runs with the defaults apply to the first two. */
	static const enum setup setups[] = {SETUP_BINDS, SETUP_UNSEEN, SETUP_BINDS, SETUP_UNSEEN,
	    SETUP_UNSEEN, SETUP_NONE, SETUP_LISTEN, SETUP_OFFER, SETUP_OFFER, SETUP_OFFER};
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	bool has_defaults = s->listeners.has_defaults = chance(s, 20);

	s->calm = s->is_quiet = true;
	s->apps = 1;
	s->steered[0] = chance(s, 65);
	s->listeners.setup = setups[rnd(s, has_defaults ? 2 : COUNT(setups))];
	(void)fill_release(s, &first, has_defaults || chance(s, 45) ? scripts : draw_script(s));
	start.request = next_request(s);
	step(s, &start);
	run_until(s, s->now + 30 * SEC);
	for (unsigned i = 0; i < COMMANDS && !s->wrong && !s->ended; i++)
		if (has_defaults)
			reload_with_defaults(s, first.workers);
		else
			operate_freely(s);
}
