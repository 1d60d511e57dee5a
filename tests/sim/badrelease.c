/*
 * The rules: a release whose trouble lasts is refused, and one that recovers, or that is no worse than the old one,
 * is deployed. Until that is decided, the app's other slots keep their old workers. A stop, a rollback or another
 * deploy ends the wait in the same step, and a rollback never waits.
 */
#include "badrelease.h"

#include "checks.h"
#include "programs.h"
#include "step.h"
#include "timeline.h"

enum { WEB, API };
/* choose_release() puts the first two codes in one directory. */
enum { OLD_CODE = 1, CODE_IN_PLACE = 2, NEW_CODE = 3, NEWER_CODE = 4 };

#define TICK_US     (250 * MS)
#define PER_TICK    4 /* responses of a worker */
#define FOREVER_S   1000
#define DEADLINE_US (200 * SEC)
#define CRASH_US    (3 * SEC)
#define GONE_US     (300 * MS)
#define ADDRESS     "tcp:*:80"

/* What the new release of web does. Times count from the deploy. */
struct suspect {
	const char *verdict; /* the rule that the wrong outcome breaks */
	bool is_bad, is_in_place;
	unsigned errs_s; /* for so long, it answers only 5xx */
	bool is_503; /* instead of 500 */
	bool is_outage; /* the old release errs or crashes too */
	unsigned quiet_s; /* from then on, nobody visits; 0 = never */
	bool is_pooled; /* clients stay with an old worker until it drains */
	unsigned ready_timeout_s; /* if the user has written it */
	unsigned crashes; /* so many workers exit after CRASH_US */
	bool exits_cleanly;
	unsigned unwell_s; /* for so long, its probe gets 503 */
	unsigned gone_ms; /* GONE_US after it is ready, its server is away for so long */
	bool is_port_test; /* nobody has connected before that */
	unsigned
	    api_loads_s; /* the deploy also updates api, which takes so long; 0 = it does not */
	bool needs_api; /* its trouble ends once api is new, which stops first */
	bool is_rollback; /* it is the previous release, and comes back by a rollback */
};

static const struct suspect suspects[] = {
    {"a good release is refused", .is_bad = false},
    {"a release that answers 500 is deployed", .is_bad = true, .errs_s = FOREVER_S},
    {"a release that answers 503 is deployed", .is_bad = true, .errs_s = FOREVER_S, .is_503 = true},
    {"a release that answers 500 is deployed in place", .is_bad = true, .errs_s = FOREVER_S,
        .is_in_place = true},
    {"pooled clients hide a bad release", .is_bad = true, .errs_s = FOREVER_S, .is_pooled = true},
    {"a bad release is deployed beside another app", .is_bad = true, .errs_s = FOREVER_S,
        .api_loads_s = 5},
    {"a warm-up is refused", .errs_s = 25},
    {"a warm-up within ready_timeout is refused", .errs_s = 50, .ready_timeout_s = 60},
    {"a release is refused although its errors have stopped", .errs_s = 5, .quiet_s = 5},
    {"a maintenance page in place is refused", .errs_s = FOREVER_S, .is_503 = true,
        .is_in_place = true},
    {"an outage refuses a release for its 5xx", .errs_s = 70, .is_outage = true},
    {"a release is refused for 5xx that another app cures", .errs_s = FOREVER_S, .api_loads_s = 40,
        .needs_api = true},
    {"a rollback is refused for its 5xx", .errs_s = FOREVER_S, .is_rollback = true},
    {"a release that keeps crashing is deployed", .is_bad = true, .crashes = 99, .api_loads_s = 5},
    {"a release is refused for two crashes", .crashes = 2, .api_loads_s = 5},
    {"a release is refused for exits with 0", .crashes = 99, .exits_cleanly = true,
        .api_loads_s = 5},
    {"a release is refused that crashes like the old one", .crashes = 99, .is_outage = true,
        .api_loads_s = 5},
    {"a release is refused for crashes that another app cures", .crashes = 99, .api_loads_s = 20,
        .needs_api = true},
    {"a release whose probe gets 503 is deployed", .is_bad = true, .unwell_s = FOREVER_S},
    {"a release is refused whose probe recovers", .unwell_s = 15},
    {"a release is refused for a probe in place", .unwell_s = FOREVER_S, .is_in_place = true},
    {"a release without a server is deployed", .is_bad = true, .gone_ms = FOREVER_S * 1000},
    {"a release without a server is deployed in place", .is_bad = true, .gone_ms = FOREVER_S * 1000,
        .is_in_place = true},
    {"a release is refused that reopens its port", .gone_ms = 500},
    {"a release is refused for a port test", .gone_ms = 15000, .is_port_test = true},
};

#define SUSPECTS (sizeof(suspects) / sizeof(suspects[0]))

struct run {
	struct sim *s;
	const struct suspect *is;
	unsigned workers;
	struct launch *old, *new, *new_api;
	uint64_t began_at; /* 0 before the deploy */
	unsigned crashes;
};

static struct launch *
fill_app(const struct run *r, struct core_target *t, unsigned app)
{
	struct launch *l = checks_fill_app(r->s, t, app, 0, 200);
	struct conf_app *c = &l->conf;

	c->after = NULL;
	c->autostart = true;
	c->handover = app == API && r->is->needs_api ? HANDOVER_AFTER : HANDOVER_AUTO;
	c->rollout = ROLLOUT_AUTO;
	c->proof_ms = CONF_PROOF_MS;
	c->probation_ms = c->min_uptime_ms = c->drain_delay_ms = 0;
	c->crash_burst = 1000;
	c->ready_timeout_unset = r->is->ready_timeout_s == 0;
	c->ready_timeout_ms = 60000;
	c->probe_interval_ms = 10000;
	c->probe_timeout_ms = 2000;
	c->probe_failures = 3;
	if (r->is->unwell_s == 0) {
		c->probe_path = NULL;
	}
	if (r->is->is_port_test) {
		c->ready = READY_LISTENING;
	}
	t->workers = app == WEB ? r->workers : 1;
	t->canary = 0;
	t->intent = l->intent = INTENT_DEPLOY_ALL;
	t->starts = true;
	return l;
}

/* Deploys all apps, and returns web's launch. */
static struct launch *
deploy(struct run *r, uint64_t code)
{
	struct core_target targets[APPS_MAX];
	struct sim *s = r->s;
	struct event ev = {
	    .kind = EVENT_CONFIGURE, .configure = {.targets = targets, .len = s->apps}};
	struct launch *web;

	s->releases.code = code;
	web = fill_app(r, &targets[WEB], WEB);
	if (s->apps > API) {
		r->new_api = fill_app(r, &targets[API], API);
		r->new_api->loads_us = code == OLD_CODE ? 0 : r->is->api_loads_s * SEC;
	}
	if (code == OLD_CODE ? r->is->is_rollback : r->new == NULL && !r->is->is_rollback) {
		r->new = web;
		web->loads_us = SEC;
		web->status = r->is->unwell_s > 0 ? 503 : 200;
		web->unwell_until = s->now + r->is->unwell_s * SEC;
	}
	ev.request = next_request(s);
	step(s, &ev);
	return web;
}

/* --- what the workers do --------------------------------------------------------------------- */

static bool
is_afflicted(const struct run *r, const struct proc *p)
{
	if (r->is->needs_api && r->began_at != 0 && r->new_api->ready_at != 0) {
		return false;
	}
	return p->launch == r->new || (p->launch == r->old && r->is->is_outage);
}

static bool
has_standby(const struct worker *w)
{
	return w->slot->leaving != NULL && worker_stands_by(w->slot->leaving);
}

static void
report_responses_of(const struct run *r, struct proc *p, const struct worker *w)
{
	uint64_t age_us = r->began_at != 0 ? r->s->now - r->began_at : 0;
	bool errs = r->began_at != 0 && is_afflicted(r, p) && age_us < r->is->errs_s * SEC;
	struct event ev = event_of(EVENT_REQUESTS, p->worker);

	if (r->is->is_port_test || (r->is->quiet_s > 0 && age_us >= r->is->quiet_s * SEC)) {
		return;
	}
	if (r->is->is_pooled ? has_standby(w) || !(p->serves || worker_stands_by(w)) : !p->serves) {
		return;
	}
	p->responses.all += PER_TICK;
	p->responses.errors += errs ? PER_TICK : 0;
	ev.requests.n = p->responses.all;
	ev.requests.errors = p->responses.errors;
	ev.requests.has_errors = true;
	ev.requests.was_500 = !r->is->is_503;
	step(r->s, &ev);
}

/* Returns true in the one tick in which the worker has been ready for that long. */
static bool
has_reached(const struct sim *s, const struct worker *w, uint64_t age_us)
{
	return s->now >= w->ready_us + age_us && s->now < w->ready_us + age_us + TICK_US;
}

static void
misbehave(struct run *r, int i, const struct worker *w)
{
	struct sim *s = r->s;
	struct event ev = event_of(EVENT_SERVER_GONE, w->id);

	if (!worker_serves(w) || !is_afflicted(r, &s->procs[i])) {
		return;
	}
	if (r->crashes < r->is->crashes && has_reached(s, w, CRASH_US)) {
		r->crashes++;
		plan_exit(s, i, MS, r->is->exits_cleanly ? 0 : 1, 0);
	}
	if (r->is->gone_ms > 0 && has_reached(s, w, GONE_US)) {
		plan(s, MS, &ev, i);
		ev = event_of(EVENT_LISTENS, w->id);
		ev.listens.address = ADDRESS;
		plan(s, r->is->gone_ms * MS, &ev, i);
	}
}

static void
tick(struct run *r)
{
	struct sim *s = r->s;

	run_until(s, s->now + TICK_US);
	for (int i = 0; i < s->procs_len && !s->ended && s->wrong == NULL; i++) {
		struct proc *p = &s->procs[i];
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (w != NULL && app_index(s, p->app) == WEB) {
			misbehave(r, i, w);
			report_responses_of(r, p, w);
		}
	}
}

static void
pass_time(struct run *r, uint64_t us)
{
	for (uint64_t n = us / TICK_US; n > 0 && r->s->wrong == NULL; n--) {
		tick(r);
	}
}

/* --- the rules ------------------------------------------------------------------------------- */

/* Counts the workers of the old release that have served since before the deploy. */
static unsigned
count_survivors(const struct run *r)
{
	unsigned n = 0;

	for (const struct proc *p = r->s->procs; p < r->s->procs + r->s->procs_len; p++) {
		n += p->launch == r->old && p->serves && p->born_at < r->began_at;
	}
	return n;
}

static void
judge_outcome(const struct run *r, const struct app *web)
{
	const struct suspect *is = r->is;
	const struct app *api = core_find_app(r->s->core, r->s->names[API]);
	unsigned kept = is->is_in_place || is->gone_ms > 0 ? r->workers : r->workers - 1;

	if (web->generation->launch != (is->is_bad ? r->old : r->new)) {
		wrong(r->s, is->verdict);
	} else if (api != NULL && (api->generation->launch == r->new_api) == is->is_bad) {
		wrong(r->s, "the apps of a deploy end up on different releases");
	} else if (is->is_bad && is->crashes == 0 && count_survivors(r) < kept) {
		wrong(
		    r->s, "a release that was refused has cost old workers that it need not have");
	}
}

static void
interrupt(struct run *r, const struct app *web)
{
	struct sim *s = r->s;
	const struct generation *held = web->rollout.to;
	uint32_t how = rnd(s, 3);

	for (unsigned app = 0; app < s->apps; app++) {
		disturb(s, (int)app);
	}
	s->deploy.is_disturbed = true;
	if (how == 0) {
		(void)deploy(r, NEWER_CODE);
	} else {
		step(s, &(struct event){.kind = how == 1 ? EVENT_STOP : EVENT_ROLLBACK,
		            .app = s->names[WEB],
		            .request = next_request(s)});
	}
	if (web->rollout.state == ROLLOUT_FORWARD && web->rollout.to == held) {
		wrong(s, "a stop, a rollback or a deploy queues behind a release in trouble");
	}
	pass_time(r, 20 * SEC);
}

static void
follow_deploy(struct run *r, bool is_interrupted)
{
	struct sim *s = r->s;
	const struct app *web = core_find_app(s->core, s->names[WEB]);

	while (web->ops != NULL && s->wrong == NULL && !s->ended) {
		if (is_interrupted && s->now >= r->began_at + 10 * SEC) {
			interrupt(r, web);
			return;
		}
		if (s->now > r->began_at + DEADLINE_US) {
			wrong(s, "a rollout in trouble does not end");
		}
		tick(r);
	}
	if (s->wrong == NULL && !s->ended) {
		judge_outcome(r, web);
	}
}

void
live_with_suspect_release(struct sim *s, unsigned number)
{
	const struct suspect *is = &suspects[number % SUSPECTS];
	struct run r = {.s = s, .is = is, .workers = 1 + rnd(s, 3)};
	bool is_long_wait = is->is_bad && (is->errs_s > 0 || is->unwell_s > 0);

	say(s, "it is wrong if %s", is->verdict);
	s->calm = s->is_quiet = true;
	s->apps = is->api_loads_s > 0 ? API + 1 : WEB + 1;
	s->steered[WEB] = s->steered[API] = true;
	/* Only an old worker that still serves can show that an outage hits both releases. */
	r.workers += is->is_outage;
	if (is->is_pooled || is->crashes > 0) {
		r.workers = 1;
	}
	r.old = deploy(&r, OLD_CODE);
	/* An outage must not weigh much in the old release's history. */
	pass_time(&r, (is->is_outage ? 55 : 15) * SEC);
	if (is->is_rollback) {
		r.old = deploy(&r, NEW_CODE);
		pass_time(&r, 15 * SEC);
	}
	if (s->wrong != NULL) {
		return;
	}
	r.began_at = s->now;
	if (is->is_rollback) {
		step(s,
		    &(struct event){
		        .kind = EVENT_ROLLBACK, .app = s->names[WEB], .request = next_request(s)});
	} else {
		(void)deploy(&r, is->is_in_place ? CODE_IN_PLACE : NEW_CODE);
	}
	follow_deploy(&r, is_long_wait && number / SUSPECTS % 2 == 1);
}
