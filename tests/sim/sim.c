/*
 * sim: see sim.h. Order of the file: randomness, the agenda of things to come, processes, the
 * performing of actions, operators, what is checked after each step, a life.
 */
#include "sim.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/mem.h"
#include "broodd/core/cluster.h"
#include "broodd/core/snapshot.h"

#define APPS_MAX     3
#define PROCS_MAX    4096
#define REQUESTS_MAX 512
#define LAUNCHES_MAX 512
#define AGENDA_MAX   16384
#define SLOTS_MAX    16
#define SPARES_MAX   3
#define DEATHS_MAX   112
#define CRASHES_MAX  8 /* more than any crash_limit here */
#define MS           1000ull
#define SEC          1000000ull

/* How the workers of one generation behave. */
enum temper {
	TEMPER_GOOD,
	TEMPER_CRASHES_AT_BOOT,
	TEMPER_NEVER_READY,
	TEMPER_FLAKY, /* dies now and then after ready */
	TEMPER_NOT_FOUND,
	TEMPER_STUBBORN, /* ignores the stop signal, often the abort signal too */
	TEMPER_QUITS, /* exits 0 after a while */
	TEMPER_PERMANENT, /* exits with a code that forbids a restart */
	TEMPER_DAEMON,
	TEMPER_ONE_BAD_SLOT, /* crashes at boot in one slot only */
	TEMPER_WORKS, /* does its work and ends, sometimes with an error */
	TEMPER_MAX,
};

/* How a program opens its port if the configuration names none. */
enum manner { MANNER_TAKES, MANNER_BINDS, MANNER_JOB, MANNER_MAX };

/* A launch cookie: what the loop would keep for a generation. */
struct launch {
	bool live; /* given to the core and not given back */
	unsigned index;
	enum temper temper;
	unsigned bad_slot; /* TEMPER_ONE_BAD_SLOT */
	bool intact;
	bool node; /* its workers ask before they listen */
	bool adhoc; /* as the command line writes it: no address, but an offer */
	bool offered, withdrawn, may_move;
	bool released; /* its release command has ended well */
	uint64_t ready_at; /* when its first worker became ready; 0 = none has */
	enum manner manner;
	const char *address; /* where it listens, if it binds */
	struct conf_app conf;
};

struct proc {
	worker_id worker;
	pid_t pid;
	bool alive; /* or something that it left behind */
	bool ended; /* itself, while something that it left behind lives */
	bool speaks, unkillable;
	bool ever_ready;
	bool stood_by; /* before this step it was waiting for a new release to prove itself */
	unsigned seat;
	uint64_t stalls_from, stalls_to; /* takes nothing, answers no ping */
	uint64_t word_us; /* says so often by itself that it is alive; 0 = never */
	uint64_t said_us; /* when it last did; 0 = never did */
	bool set_given, set_joined, set_cut;
	bool emptied, quiet; /* what ACTION_WATCH was told */
	bool stops; /* said that it drains by itself */
	bool cut; /* ACTION_WATCH asked for it */
	bool asked, answered; /* of Node: it called listen(), and was told to go on */
	bool deaf; /* closed its channel */
	bool robbed; /* the kernel has killed processes that it had started, or will */
	bool listens, listens_late; /* EVENT_LISTENS was told; after ready_timeout */
	bool late; /* says that it is ready in other ways, too, but only when it listens */
	char app[49];
	unsigned slot; /* of a spare: its number */
	unsigned number;
	struct launch *launch;
};

struct planned {
	uint64_t at;
	uint64_t order; /* keeps what was planned first first */
	struct event ev;
	int proc; /* index of a process that must still be alive, or -1 */
};

/* What is known about a slot from outside, to judge restarts by. */
struct slot_watch {
	uint64_t boot_death_at; /* 0 = none since an operator acted */
	uint64_t least_delay_us;
	unsigned generation;
	uint64_t deaths[DEATHS_MAX]; /* before ready, of this generation, in a row */
	unsigned deaths_len;
};

/* The last deaths of a slot's workers, before and after they were ready. */
struct crash_watch {
	uint64_t at[CRASHES_MAX];
	unsigned len;
	unsigned generation;
};

/* When the pause ends in which a slot was started early. */
struct early_watch {
	uint64_t to_us;
	unsigned generation;
};

/* A slot whose job had ended before a rollout: the rollout may run it once. */
struct run_watch {
	bool had_ended; /* before this step */
	bool once; /* and a rollout has begun since */
	bool ran; /* in that rollout */
	bool served; /* its app was a server when it ended */
};

/* A slot whose worker is about to die while a spare is parked. */
struct worker_watch {
	const char *app; /* NULL: nobody */
	unsigned slot, seat;
	unsigned generation;
	bool final; /* its worker's end is one that no other follows */
	bool read; /* one that is led out still takes what comes to that seat */
};

/* The release command of an app. */
struct command_watch {
	struct launch *of; /* NULL: none runs */
	worker_id number; /* of the event that ends it */
};

struct sim {
	uint64_t rng, aside_rng, now, order;
	uint64_t oom_kills; /* as the kernel counts them */
	struct core *core;
	struct action_list actions;
	struct planned *agenda;
	size_t agenda_len;
	struct proc *procs;
	int procs_len;
	struct launch *launches[LAUNCHES_MAX];
	unsigned launches_len;
	request_id asked, answered_count;
	bool answered[REQUESTS_MAX];
	struct slot_watch watch[APPS_MAX][64];
	struct slot_watch spare_watch[APPS_MAX][SPARES_MAX]; /* by place */
	struct crash_watch crashes[APPS_MAX][64];
	struct early_watch early[APPS_MAX][64];
	const char *names[APPS_MAX];
	unsigned apps;
	struct sim_coverage *cov;
	FILE *log;
	const char *wrong;
	bool ended;
	int exit_code;
	bool steered[APPS_MAX], node[APPS_MAX];
	struct worker_watch taker; /* who must be a slot's worker after this step */
	bool tasks[APPS_MAX]; /* it mostly runs programs that do their work and end */
	struct run_watch runs[APPS_MAX][64];
	bool done_now; /* this step is about a job that has done its work */
	enum event_kind event; /* of this step */
	struct command_watch commands[APPS_MAX];
	const struct launch *output[APPS_MAX]; /* whose configuration says where the output goes */
	worker_id last_command;
	bool empty_before[APPS_MAX]; /* the app had no worker before this step */
	bool job_before[APPS_MAX]; /* it was known for a job before this step */
	int64_t ahead_us; /* the wall clock is ahead of `now` */
	uint64_t slept_us; /* the machine was suspended for so long */
	int64_t time_run[APPS_MAX][64]; /* for which time of its schedule a slot's job ran last */
	bool stood; /* the master stood still at some time of this life */
	unsigned queue[APPS_MAX][SLOTS_MAX][2]; /* connections that wait at a seat */
	unsigned queue_told[APPS_MAX][SLOTS_MAX][2]; /* as the core last heard */
	uint64_t accepted_at[APPS_MAX]; /* when a queue last got shorter */
	uint64_t traffic_to[APPS_MAX];
	bool patient; /* the operator waits long, and restart_limit may be large */
	bool limits, measures; /* apps may limit their workers; and some limits their memory */
	bool gap[APPS_MAX][64]; /* its worker left for a limit, before another served */
	bool left_now[APPS_MAX][64]; /* a worker of it left for a limit, in this step */
	bool proves; /* a release has to stay up for a while */
	bool pairs; /* neighbours may share their sockets */
	bool migrates; /* ACTION_REDISTRIBUTE moves what waits */
	bool quiet_since_rollout[APPS_MAX]; /* nothing died and nobody interfered */
	bool disturbed[APPS_MAX]; /* in this step */
	unsigned ready_at_start[APPS_MAX], ready_before[APPS_MAX];
	bool began_now[APPS_MAX],
	    failed_now[APPS_MAX]; /* a rollout began, or failed, in this step */
	bool fewer_now[APPS_MAX]; /* slots were taken away in this step */
	bool answered_now; /* an operation ended in this step */
	bool starts_before[APPS_MAX]; /* the operation "start" ran before this step */
	enum rollout_state rollout_before[APPS_MAX];
	unsigned listened_in[APPS_MAX][64]; /* the generation of that worker */
	const char *listened[APPS_MAX][64]; /* where a slot's last ready worker did; NULL: nowhere */
	unsigned entries[APPS_MAX][64]; /* in the history of each slot */
	uint64_t stop_bound_us;
	bool short_of_memory; /* a life in which allocations fail often */
	bool stood_still; /* this step comes after a standstill */
	uint64_t stepped_at;
	bool calm; /* no faults of memory or fork any more */
	bool rare; /* a life in which rare things happen, too: its other draws are its own */
	uint64_t famine_to; /* there is no memory at all until then */
	unsigned room; /* processes that the system has room for; 0 = for all */
};

static const char *
wrong(struct sim *s, const char *what)
{
	if (!s->wrong)
		s->wrong = what;
	return what;
}

static void
say(struct sim *s, const char *fmt, ...)
{
	va_list ap;

	if (!s->log)
		return;
	fprintf(s->log, "%10.3f ", (double)s->now / 1e3);
	va_start(ap, fmt);
	vfprintf(s->log, fmt, ap);
	va_end(ap);
	fputc('\n', s->log);
}

/* --- randomness ---------------------------------------------------------------------------- */

static uint32_t
rnd(struct sim *s, uint32_t n)
{
	s->rng += 0x9e3779b97f4a7c15ull;
	uint64_t z = s->rng;
	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
	return (uint32_t)((z ^ (z >> 31)) % n);
}

static bool
chance(struct sim *s, uint32_t percent)
{
	return rnd(s, 100) < percent;
}

/* As rnd(), from a second row of numbers: the rest of a life stays as it is without this one. */
static uint32_t
rnd_aside(struct sim *s, uint32_t n)
{
	uint64_t rng = s->rng;
	uint32_t r;

	s->rng = s->aside_rng;
	r = rnd(s, n);
	s->aside_rng = s->rng;
	s->rng = rng;
	return r;
}

/* --- the agenda ---------------------------------------------------------------------------- */

static bool
comes_before(const struct planned *a, const struct planned *b)
{
	return a->at < b->at || (a->at == b->at && a->order < b->order);
}

static void
plan(struct sim *s, uint64_t in_us, const struct event *ev, int proc)
{
	size_t i = s->agenda_len;

	if (s->agenda_len == AGENDA_MAX) {
		wrong(s, "the simulator's agenda is full");
		return;
	}
	s->agenda[i] =
	    (struct planned){.at = s->now + in_us, .order = s->order++, .ev = *ev, .proc = proc};
	s->agenda_len++;
	for (; i > 0 && comes_before(&s->agenda[i], &s->agenda[(i - 1) / 2]); i = (i - 1) / 2) {
		struct planned t = s->agenda[i];

		s->agenda[i] = s->agenda[(i - 1) / 2];
		s->agenda[(i - 1) / 2] = t;
	}
}

static struct planned
take_first(struct sim *s)
{
	struct planned first = s->agenda[0];
	size_t i = 0, child;

	s->agenda[0] = s->agenda[--s->agenda_len];
	while ((child = 2 * i + 1) < s->agenda_len) {
		struct planned t;

		if (child + 1 < s->agenda_len &&
		    comes_before(&s->agenda[child + 1], &s->agenda[child]))
			child++;
		if (!comes_before(&s->agenda[child], &s->agenda[i]))
			break;
		t = s->agenda[i];
		s->agenda[i] = s->agenda[child];
		s->agenda[child] = t;
		i = child;
	}
	return first;
}

/* --- launches ------------------------------------------------------------------------------ */

static void
random_limits(struct sim *s, struct conf_app *c)
{
	if (chance(s, 50))
		c->max_lifetime_ms = 2000 + rnd(s, 20000);
	if (chance(s, 30))
		c->max_requests = 1 + rnd(s, 1000);
	if (chance(s, 50))
		c->max_memory = 100;
	if (chance(s, 30))
		c->max_memory_hard = 150;
	s->measures |= c->max_memory + c->max_memory_hard > 0;
}

static void
random_conf(struct sim *s, struct conf_app *c, const char *name)
{
	static const enum conf_ready ready[] = {READY_AUTO, READY_NOTIFY, READY_CHANNEL, READY_FD,
	    READY_DELAY, READY_TCP, READY_HTTP, READY_AUTO};
	static const enum conf_balance balance[] = {
	    BALANCE_EVEN, BALANCE_EVEN, BALANCE_STICKY, BALANCE_CPU};
	static char *probe[] = {(char *)"ping", NULL};

	memset(c, 0, sizeof(*c));
	c->name = (char *)name;
	c->ready = ready[rnd(s, 8)];
	if (c->ready == READY_HTTP && rnd_aside(s, 2) == 0)
		c->ready = READY_EXEC;
	c->compat = chance(s, 10) ? COMPAT_EINHORN : COMPAT_NONE;
	c->balance = balance[rnd(s, 4)];
	c->sockets = s->pairs ? SOCKETS_PAIRS : rnd_aside(s, 2) == 0 ? SOCKETS_AUTO : SOCKETS_OWN;
	c->drain = (enum conf_drain)rnd(s, DRAIN_MAX);
	c->stall_after_ms = 1 + rnd(s, 5);
	c->watchdog_ms = chance(s, 40) ? 50 + rnd(s, 3000) : 0;
	c->probe_path = chance(s, 20) ? (char *)"/healthz" : NULL;
	c->probe_argv = !c->probe_path && chance(s, 10) ? probe : NULL;
	c->probe_interval_ms = 100 + rnd(s, 2000);
	c->probe_timeout_ms = 50 + rnd(s, 500);
	c->probe_failures = 1 + rnd(s, 3);
	c->ready_delay_ms = rnd(s, 3) * 200;
	c->ready_timeout_ms = 500 + rnd(s, 4000);
	c->ready_assumed = chance(s, 10);
	c->listen_len = chance(s, 60);
	c->stop_signal = SIGTERM;
	c->stop_group = chance(s, 20);
	c->abort_signal = SIGABRT;
	c->drain_delay_ms = chance(s, 30) ? rnd(s, 2000) : 0;
	c->stop_timeout_ms = rnd(s, 3000);
	c->abort_timeout_ms = chance(s, 80) ? rnd(s, 1000) : 0;
	c->restart =
	    chance(s, 80) ? RESTART_ALWAYS : (chance(s, 50) ? RESTART_ON_FAILURE : RESTART_NEVER);
	c->no_restart_codes[42] = 1;
	c->restart_delay_ms = 50 + rnd(s, 200);
	c->restart_delay_max_ms = c->restart_delay_ms * (1 + rnd(s, 30));
	c->restart_limit = chance(s, 85) ? 2 + rnd(s, 8) : 0;
	c->restart_window_ms = 1000 + rnd(s, 60000);
	if (s->patient && chance(s, 50)) { /* a long run of deaths; the pauses let it end in time */
		c->restart_limit = 65 + rnd(s, DEATHS_MAX - 65);
		c->restart_delay_ms = c->restart_delay_max_ms = 1 + rnd(s, 100);
		c->restart_window_ms = 600000;
	}
	c->crash_burst = rnd(s, 6);
	c->crash_refill_ms = 500 + rnd(s, 3000);
	c->min_uptime_ms = chance(s, 40) ? 100 + rnd(s, 5000) : 0;
	if (s->proves)
		c->proof_ms = c->min_uptime_ms ? c->min_uptime_ms : CONF_PROOF_MS;
	c->crash_limit = c->restart_limit < 65 && chance(s, 25) ? 1 + rnd(s, CRASHES_MAX - 1) : 0;
	c->crash_window_ms = 1000 + rnd(s, 60000);
	c->max_surge = rnd(s, 3);
	c->max_unavailable = rnd(s, 2);
	if (c->max_surge + c->max_unavailable == 0)
		c->max_surge = 1;
	c->max_generations = 2 + rnd(s, 2);
	c->probation_ms = chance(s, 15) ? 1 + rnd(s, 4000) : 0;
	c->listen_len = 1;
	if (s->limits && chance(s, 70))
		random_limits(s, c);
}

static void
random_adhoc(struct sim *s, struct launch *l)
{
	static const char *const addresses[] = {"tcp:*:80", "tcp:*:80", "tcp:*:80", "tcp:*:81"};
	static struct conf_listen offer;

	l->adhoc = true;
	l->manner = (enum manner)rnd(s, MANNER_MAX);
	l->address = addresses[rnd(s, 4)];
	l->may_move = chance(s, 20);
	l->offered = chance(s, 70);
	l->conf.listen_len = 0;
	l->conf.workers_unset = !l->offered;
	l->conf.offer = &offer;
	l->conf.ready = chance(s, 80) ? READY_AUTO : l->conf.ready;
	l->conf.handover = chance(s, 80) ? HANDOVER_AUTO : HANDOVER_AFTER;
}

static void
random_node_conf(struct sim *s, struct conf_app *c)
{
	static const enum conf_ready ready[] = {READY_AUTO, READY_AUTO, READY_LISTENING,
	    READY_LISTENING, READY_CHANNEL, READY_DELAY, READY_HTTP, READY_TCP};

	c->ready = ready[rnd(s, 8)];
	if (c->ready == READY_HTTP && rnd_aside(s, 2) == 0)
		c->ready = READY_EXEC;
	c->spares = chance(s, 75) ? 1 + rnd(s, SPARES_MAX) : 0;
	c->listen_len = chance(s, 50);
}

static void
random_task(struct sim *s, struct launch *l)
{
	l->adhoc = true;
	l->manner = MANNER_JOB;
	l->offered = false;
	l->temper = TEMPER_WORKS;
	l->conf.offer = NULL;
	l->conf.listen_len = 0;
	l->conf.ready = READY_AUTO;
	l->conf.handover = (enum conf_handover)rnd(s, HANDOVER_MAX);
	l->conf.restart = chance(s, 70) ? RESTART_NEVER : RESTART_ON_FAILURE;
}

/* The simulator's schedules repeat after seconds; the core does not mind. */
static void
random_times(struct sim *s, struct launch *l)
{
	if (l->temper != TEMPER_WORKS || !l->adhoc || l->conf.offer) {
		l->conf.restart_at.text = chance(s, 10) ? (char *)"every" : NULL;
		l->conf.restart_at.cron.every_s = 5 + rnd(s, 40);
		return;
	}
	l->conf.schedule.text = chance(s, 50) ? (char *)"every" : NULL;
	l->conf.schedule.cron.every_s = 1 + rnd(s, 20);
	if (l->conf.schedule.text)
		l->conf.probe_path = NULL;
	l->conf.overlap = (enum conf_overlap)rnd(s, OVERLAP_MAX);
	l->conf.missed = (enum conf_missed)rnd(s, MISSED_MAX);
	l->conf.jitter_ms = chance(s, 20) ? rnd(s, 3000) : 0;
	l->conf.timeout_ms = l->conf.schedule.text && chance(s, 60) ? 100 + rnd(s, 5000) : 0;
}

static int
app_index(struct sim *s, const char *name)
{
	for (unsigned i = 0; i < s->apps; i++)
		if (strcmp(s->names[i], name) == 0)
			return (int)i;
	return -1;
}

/* Only apps that come first in the list, so that there is no circle. */
static void
random_order(struct sim *s, struct launch *l, int app)
{
	static char *web[] = {(char *)"web", NULL}, *api[] = {(char *)"api", NULL},
	            *both[] = {(char *)"web", (char *)"api", NULL};
	static char **const after[APPS_MAX][3] = {{0}, {web, web, web}, {web, api, both}};
	static char *migrate[] = {(char *)"migrate", NULL};

	if (chance(s, 25))
		l->conf.after = after[app][rnd(s, 3)];
	if (chance(s, 15))
		l->conf.release = migrate;
}

static struct launch *
launch_new(struct sim *s, const char *name)
{
	struct launch *l;

	if (s->launches_len == LAUNCHES_MAX)
		return NULL;
	l = calloc(1, sizeof(*l));
	l->index = s->launches_len;
	l->live = true;
	l->intact = chance(s, 75);
	l->bad_slot = rnd(s, 5);
	l->temper = s->room > 0 || chance(s, 55) ? TEMPER_GOOD : (enum temper)rnd(s, TEMPER_MAX);
	random_conf(s, &l->conf, name);
	l->node = app_index(s, name) >= 0 && chance(s, s->node[app_index(s, name)] ? 90 : 5);
	if (l->node)
		random_node_conf(s, &l->conf);
	else if (chance(s, 30))
		random_adhoc(s, l);
	if (s->room == 0 && !l->node && app_index(s, name) >= 0 && s->tasks[app_index(s, name)] &&
	    chance(s, 85))
		random_task(s, l);
	random_times(s, l);
	if (app_index(s, name) >= 0)
		random_order(s, l, app_index(s, name));
	if (s->room > 0)
		l->conf.spares = 0; /* they need room, too */
	s->launches[s->launches_len++] = l;
	return l;
}

/* --- processes ----------------------------------------------------------------------------- */

static struct event
event_of(enum event_kind kind, worker_id w)
{
	struct event ev = {.kind = kind, .worker = w};

	return ev;
}

static void
plan_exit(struct sim *s, int i, uint64_t in_us, int code, int sig)
{
	struct event ev = event_of(EVENT_EXITED, s->procs[i].worker);

	ev.exited.end.code = sig ? -1 : code;
	ev.exited.end.signal = sig;
	ev.exited.end.core_dumped = sig && chance(s, 20);
	ev.exited.oom_kills = sig == SIGKILL && chance(s, 5) ? ++s->oom_kills : 0;
	ev.exited.oom_of_worker = rnd_aside(s, 2) == 0;
	ev.exited.oom_at_limit = rnd_aside(s, 2) == 0;
	ev.exited.left = chance(s, 12) ? 1 + rnd(s, 3) : 0;
	plan(s, in_us, &ev, i);
}

static void
plan_ready(struct sim *s, int i, uint64_t in_us)
{
	static const enum ready_by by[] = {READY_BY_NOTIFY, READY_BY_CHANNEL, READY_BY_FD};
	struct event ev = event_of(EVENT_READY, s->procs[i].worker);

	if (s->procs[i].speaks) {
		struct event spoke = event_of(EVENT_SPOKE, s->procs[i].worker);

		plan(s, in_us > 5 ? in_us - 5 : 0, &spoke, i);
	}
	for (unsigned k = 0; k < 3; k++) {
		ev.ready.by = by[k];
		plan(s, in_us + k, &ev, i);
	}
}

static void
plan_ring(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_EPOLLSET, s->procs[i].worker);

	ev.epollset.neighbours = chance(s, 20) ? 3 : 0;
	plan(s, in_us, &ev, i);
}

/* Things that a worker may say or do at any time, rightly or not. */
static void
plan_noise(struct sim *s, int i)
{
	static const enum event_kind kinds[] = {EVENT_STOPPING, EVENT_REPLACE, EVENT_PROTOCOL_FAULT,
	    EVENT_CHANNEL_CLOSED, EVENT_EXTEND, EVENT_READY, EVENT_SPOKE, EVENT_EPOLLSET, EVENT_ALIVE,
	    EVENT_EMPTIED, EVENT_QUIET, EVENT_INTERVAL, EVENT_TRIGGER};
	struct event ev = event_of(kinds[rnd(s, 13)], s->procs[i].worker);

	if (ev.kind == EVENT_EXTEND)
		ev.extend.us = rnd(s, 3) * SEC;
	else if (ev.kind == EVENT_INTERVAL)
		ev.interval.us = rnd(s, 3000) * MS;
	else if (ev.kind == EVENT_READY)
		ev.ready.by = READY_BY_CHANNEL;
	else if (ev.kind == EVENT_REPLACE || ev.kind == EVENT_PROTOCOL_FAULT)
		ev.text.reason = "noise";
	plan(s, rnd(s, 8000) * MS, &ev, i);
}

static void
plan_requests(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_REQUESTS, s->procs[i].worker);

	for (unsigned k = 0; s->limits && k < 3; k++) {
		ev.requests.n = rnd(s, 1500);
		plan(s, in_us + rnd(s, 10000) * MS, &ev, i);
	}
}

static void
plan_oom_kills(struct sim *s, int i)
{
	struct event ev = event_of(EVENT_OOM_KILLS, s->procs[i].worker);

	s->procs[i].robbed = true;
	for (unsigned k = 0; k < 3; k++) {
		ev.oom_kills.n = 1 + rnd_aside(s, 3);
		plan(s, rnd_aside(s, 10000) * MS, &ev, i);
	}
}

static void
judge_oom_note(struct sim *s, worker_id w)
{
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].worker == w && s->procs[i].robbed)
			return;
	wrong(s, "a process of a worker was killed, and the kernel said nothing");
}

/* So often that it is always in time, but when it stalls. */
static void
plan_words(struct sim *s, int i, uint64_t in_us)
{
	struct event ev = event_of(EVENT_ALIVE, s->procs[i].worker);
	uint64_t watchdog_us = s->procs[i].launch->conf.watchdog_ms * MS;

	if (watchdog_us < 500 * MS || !chance(s, 40))
		return;
	s->procs[i].word_us = watchdog_us / 100 * (40 + rnd(s, 60));
	ev.alive.unasked = true;
	plan(s, in_us, &ev, i);
}

/* One of Node's: whether it listens is for the master to say. Some never do. */
static void
plan_listen(struct sim *s, int i, uint64_t boot)
{
	struct event ev = event_of(EVENT_ASKED, s->procs[i].worker);

	if (chance(s, 95))
		plan(s, boot, &ev, i);
	if (chance(s, 20))
		plan(s, boot + rnd(s, 1000) * MS, &ev, i); /* another server */
	ev.kind = EVENT_CHANNEL_CLOSED;
	if (chance(s, 3))
		plan(s, boot + rnd(s, 5000) * MS, &ev, i);
	s->procs[i].late = chance(s, 70);
	if (!s->procs[i].late)
		plan_ready(s, i, boot > 50 * MS ? boot - 50 * MS : 0);
	plan_words(s, i, boot);
	if (chance(s, 10))
		plan_noise(s, i);
}

static void
plan_life(struct sim *s, int i)
{
	struct proc *p = &s->procs[i];
	struct event ev;
	uint64_t boot = (1 + rnd(s, 400)) * MS;

	p->speaks = chance(s, 50);
	if (chance(s, 25)) {
		p->stalls_from = s->now + boot + rnd(s, 3000) * MS;
		p->stalls_to = p->stalls_from + (1 + rnd(s, chance(s, 70) ? 300 : 8000)) * MS;
	}
	p->unkillable = s->room == 0 && chance(s, 1) && chance(s, 30);
	if (p->launch->temper == TEMPER_ONE_BAD_SLOT && p->slot == p->launch->bad_slot) {
		plan_exit(s, i, rnd(s, 300) * MS, 1, 0);
		return;
	}
	switch (p->launch->temper) {
	case TEMPER_CRASHES_AT_BOOT:
		plan_exit(s, i, rnd(s, 300) * MS, 1, chance(s, 30) ? SIGSEGV : 0);
		return;
	case TEMPER_NOT_FOUND:
		ev = event_of(EVENT_EXEC_FAILED, p->worker);
		ev.exec_failed.error = ENOENT;
		ev.exec_failed.stage = "exec";
		ev.exec_failed.transient = rnd_aside(s, 5) == 0;
		plan(s, 200, &ev, i);
		plan_exit(s, i, 300, 127, 0);
		return;
	case TEMPER_DAEMON:
		ev = event_of(EVENT_EXITED, p->worker);
		ev.exited.left_lives = true;
		ev.exited.left = 1;
		plan(s, rnd(s, 100) * MS, &ev, i);
		return;
	case TEMPER_NEVER_READY:
		return;
	case TEMPER_FLAKY:
		plan_exit(s, i, boot + rnd(s, 5000) * MS, 3, chance(s, 50) ? SIGSEGV : 0);
		break;
	case TEMPER_QUITS:
		plan_exit(s, i, boot + rnd(s, 5000) * MS, 0, 0);
		break;
	case TEMPER_PERMANENT:
		plan_exit(s, i, boot + rnd(s, 5000) * MS, 42, 0);
		break;
	case TEMPER_WORKS:
		plan_exit(s, i, rnd(s, chance(s, 70) ? 900 : 9000) * MS,
		    !chance(s, 80) || (s->rare && rnd_aside(s, 3) == 0), 0);
		break;
	case TEMPER_GOOD:
	case TEMPER_STUBBORN:
	case TEMPER_ONE_BAD_SLOT:
	case TEMPER_MAX:
		break;
	}
	if (p->launch->node) {
		plan_listen(s, i, boot);
		return;
	}
	if (p->launch->adhoc && p->launch->manner == MANNER_BINDS) {
		ev = event_of(EVENT_LISTENS, p->worker);
		ev.listens.address = p->launch->address;
		ev.listens.no_offer = s->rare && p->launch->offered && rnd_aside(s, 3) == 0;
		plan(s, boot, &ev, i);
	}
	if (p->launch->adhoc && p->launch->manner != MANNER_TAKES) {
		p->speaks = false;
		if (!p->launch->conf.schedule.text && chance(s, 10))
			plan_noise(s, i);
		return;
	}
	if (!p->speaks && rnd_aside(s, 100) < 30) {
		ev = event_of(EVENT_LISTENS, p->worker);
		ev.listens.inherited = true;
		plan(s, boot / 2, &ev, i);
	}
	if (p->speaks && chance(s, 60))
		plan_ring(s, i, chance(s, 85) ? boot / 2 : boot + rnd(s, 500) * MS);
	plan_ready(s, i, boot);
	if (p->speaks)
		plan_requests(s, i, boot);
	plan_words(s, i, boot - boot / 4);
	if (chance(s, 10))
		plan_noise(s, i);
	if (rnd_aside(s, 100) < 3)
		plan_oom_kills(s, i);
}

/* From here on a ready worker may be missing for other reasons than a rollout. */
static void
disturb(struct sim *s, int app)
{
	s->quiet_since_rollout[app] = false;
	s->disturbed[app] = true;
}

static int
find_proc(struct sim *s, pid_t pid)
{
	for (int i = s->procs_len - 1; i >= 0; i--)
		if (s->procs[i].pid == pid)
			return i;
	return -1;
}

/* --- actions ------------------------------------------------------------------------------- */

static struct launch *
cookie(struct sim *s, void *p)
{
	for (unsigned i = 0; i < s->launches_len; i++)
		if (s->launches[i] == p)
			return s->launches[i];
	wrong(s, "an action carries a cookie that nobody gave");
	return NULL;
}

/* What is known about where a worker is: a slot, or a spare's place. */
static struct slot_watch *
watch_of(struct sim *s, const struct worker *w)
{
	int app = app_index(s, w->app->name);

	for (unsigned i = 0; w->slot->spare && i < w->app->spares_len && i < SPARES_MAX; i++)
		if (w->app->spares[i] == w->slot)
			return &s->spare_watch[app][i];
	return w->slot->index < 64 ? &s->watch[app][w->slot->index] : NULL;
}

/* A slot may be started before its pause is over, for connections that wait at its socket: once in each
 * pause, and while others serve. */
static void
judge_early(struct sim *s, const struct worker *started)
{
	const struct slot *slot = started->slot;
	struct early_watch *w = &s->early[app_index(s, started->app->name)][slot->index % 64];
	bool others = false;

	if (started->spawn_failures > 0)
		return;
	if (w->generation == started->generation->number && s->now < w->to_us)
		wrong(s, "a slot is started early twice in one pause");
	for (unsigned i = 0; i < started->app->slots_len; i++) {
		const struct slot *other = started->app->slots[i];

		others |= other->current && other->current->state == WORKER_READY && !other->early;
	}
	if (!others)
		wrong(s, "a slot is started early though no other serves");
	*w = (struct early_watch){slot->early_us, started->generation->number};
	s->cov->early_starts++;
}

/* A start after a death before ready must have waited. */
static void
judge_restart(struct sim *s, const struct action *a)
{
	const struct worker *started = core_find_worker(s->core, a->worker);
	struct slot_watch *w = watch_of(s, started);

	if (strcmp(started->slot->reason, "connections wait at its socket") == 0) {
		judge_early(s, started);
		return;
	}

	/* A start for this reason was due before, or an operator asked for it. */
	if (!w || strcmp(started->slot->reason, "its last worker is gone") == 0)
		return;
	if (w->generation != a->generation)
		w->deaths_len = 0; /* another program: a clean sheet */
	if (w->boot_death_at != 0 && w->generation == a->generation &&
	    s->now < w->boot_death_at + w->least_delay_us)
		wrong(s, "a slot was started again too early after a failed start");
}

/* A number for itself; those beyond the slots are for spares, which come last. */
static void
judge_number(struct sim *s, const struct action *a, const struct launch *l)
{
	const struct worker *w = core_find_worker(s->core, a->worker), *other;
	const struct app *app = w->app;
	bool fresh = w->slot->spare && w->since_us == s->now; /* else its fork is tried again */

	if (!l->node && a->spawn.number != (unsigned)a->slot)
		wrong(s, "a worker has another number than its slot");
	if (fresh && a->spawn.number < app->slots_len)
		wrong(s, "a spare has the number of a slot");
	if (fresh && app->rollout.state != ROLLOUT_NONE)
		wrong(s, "a spare is started while a rollout runs");
	for (unsigned i = 0; fresh && i < app->target_len; i++)
		if (app->slots[i]->state == SLOT_STARTING)
			wrong(s, "a spare is started before the slots are");
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];

		if (!p->alive || p->launch != l || p->number != a->spawn.number)
			continue;
		other = core_find_worker(s->core, p->worker);
		if (other && other->cause == CAUSE_NONE && other->slot != w->slot)
			wrong(s, "two workers have one number");
	}
}

/* Processes that an ended worker left behind may hold the port that the next worker opens. */
static void
judge_room(struct sim *s, const struct action *a)
{
	const struct worker *w = core_find_worker(s->core, a->worker);

	for (const struct worker *old = w->slot->current == w ? w->slot->leaving : NULL; old;
	     old = old->next_leaving)
		if (old->ended && !old->written_off && !old->generation->node &&
		    old->generation->conf->listen_len == 0 && !old->listens && !old->takes)
			wrong(s, "a worker is started beside what the last one left behind");
}

/* A job, such as a bot or the consumer of a queue, must not run twice at a time. The core may have
 * learned the kind of the app only after the start, in the same step. */
static void
judge_vacancy(struct sim *s, const struct action *a, const struct launch *l)
{
	const struct worker *w = core_find_worker(s->core, a->worker);
	bool alone = l->conf.handover == HANDOVER_AFTER ||
	             (l->conf.handover == HANDOVER_AUTO && w->app->kind == KIND_JOB &&
	                 s->job_before[app_index(s, a->app)]);

	for (const struct worker *x = w->slot->leaving; alone && x; x = x->next_leaving)
		if (x->id < w->id && !x->written_off)
			wrong(s, "a worker starts before the old process of its slot has ended");
}

/* A migration or an import runs once for each reload, whatever becomes of the rollout, unless
 * `restart_at` runs it again. */
static void
judge_run(struct sim *s, const struct action *a)
{
	int app = app_index(s, a->app);
	const struct worker *w = core_find_worker(s->core, a->worker);

	/* A worker that is replaced for its health starts again. */
	if (w->slot->current && w->slot->current->replace_cause != CAUSE_NONE)
		return;
	if (app >= 0 && a->slot >= 0 && a->slot < 64 && !w->slot->spare &&
	    !schedule_is_set(w->generation) && !w->generation->conf->restart_at.text &&
	    s->runs[app][a->slot].once && s->runs[app][a->slot].ran)
		wrong(s, "a job runs twice for one reload");
}

/* A job with a schedule runs once for each of its times, and never beside its last run. */
static void
judge_time(struct sim *s, const struct action *a, const struct launch *l)
{
	int app = app_index(s, a->app);
	int64_t *last, time;

	if (!l->conf.schedule.text || app < 0 || a->slot < 0 || a->slot >= 64)
		return;
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].alive && !s->procs[i].unkillable && s->procs[i].slot == (unsigned)a->slot &&
		    s->procs[i].launch->conf.schedule.text && strcmp(s->procs[i].app, a->app) == 0)
			wrong(s, "a job runs beside its last run");
	last = &s->time_run[app][a->slot];
	time = ((int64_t)s->now + s->ahead_us) / (int64_t)SEC / l->conf.schedule.cron.every_s *
	       l->conf.schedule.cron.every_s;
	if (l->conf.restart != RESTART_NEVER || l->conf.jitter_ms > 0)
		return;
	/* After an operation, a run that overlapped, or a lack of memory or processes, a start may come
	 * when the next time has passed, too. */
	if (s->event != EVENT_CLOCK ||
	    core_find_worker(s->core, a->worker)->spawn_failures > 0 ||
	    strcmp(core_find_worker(s->core, a->worker)->slot->reason, "next try") == 0)
		time = 0;
	else if (*last == time)
		wrong(s, "a job runs twice for one time of its schedule");
	*last = time;
}

/* Returns true if the system refuses the next process, now or for a while. */
static bool
is_refused(struct sim *s)
{
	unsigned alive = 0;

	for (int i = 0; s->room > 0 && i < s->procs_len; i++)
		alive += s->procs[i].alive;
	return (s->room > 0 && alive >= s->room) || (!s->calm && chance(s, 3));
}

static void
on_spawn(struct sim *s, const struct action *a)
{
	struct launch *l = cookie(s, a->launch);
	struct event ev = event_of(EVENT_SPAWNED, a->worker);
	struct proc *p = &s->procs[s->procs_len];

	s->cov->spawns++;
	if (l && l->conf.release && !l->released)
		wrong(s, "a worker starts before the release command of its generation has ended well");
	judge_restart(s, a);
	judge_room(s, a);
	judge_run(s, a);
	if (l)
		judge_time(s, a, l);
	if (l)
		judge_number(s, a, l);
	if (l && !l->node)
		judge_vacancy(s, a, l);
	if (l && !l->live)
		wrong(s, "a spawn uses a generation that was given back");
	if (s->procs_len == PROCS_MAX) {
		wrong(s, "thousands of processes: a hot loop");
		return;
	}
	if (is_refused(s)) {
		if (a->slot >= 0 && a->slot < 64)
			s->time_run[app_index(s, a->app)][a->slot] = 0; /* it has not run */
		ev.kind = EVENT_SPAWN_FAILED;
		ev.spawn_failed.transient = s->room > 0 || chance(s, 85);
		ev.spawn_failed.error = ev.spawn_failed.transient ? EAGAIN : EINVAL;
		ev.spawn_failed.what = "fork";
		plan(s, rnd(s, 2), &ev, -1);
		return;
	}
	memset(p, 0, sizeof(*p));
	p->worker = a->worker;
	p->pid = 1000 + s->procs_len;
	p->alive = true;
	p->launch = l;
	p->slot = (unsigned)a->slot;
	p->number = a->spawn.number;
	p->seat = a->seat;
	if (a->seat > 1 || (a->seat == 1 && !s->steered[app_index(s, a->app)]))
		wrong(s, "a worker holds a seat that is not there");
	memcpy(p->app, a->app, sizeof(p->app));
	ev.spawned.pid = p->pid;
	plan(s, chance(s, 20) ? rnd(s, 2000) : 0, &ev, s->procs_len);
	/* What the process does can only be seen after its birth was told. */
	s->procs_len++;
}

/* A worker that is led out gets its stop signal when nothing waits at its seat and, where the master
 * waits for that, no request is inside; or when its time is over. */
static void
judge_stop(struct sim *s, const struct proc *p, const struct action *a)
{
	const struct worker *w = core_find_worker(s->core, p->worker);
	const struct conf_app *conf = &p->launch->conf;

	if (w && a->signal.signal == SIGTERM && w->step == LEAVE_SIGNALLED && !s->stood &&
	    w->since_us == s->now &&
	    !w->speaks && w->asked_us != 0 && w->cause != CAUSE_NONE && !p->deaf && !p->stops &&
	    s->now > w->asked_us + conf->stop_timeout_ms * MS / 2)
		wrong(s, "a stop signal comes with less than half of stop_timeout left");
	if (!w || a->signal.signal != SIGTERM || w->cause == CAUSE_NONE ||
	    w->step != LEAVE_SIGNALLED || !p->cut || s->core->shutdown >= SHUTDOWN_QUICK ||
	    s->now >= w->asked_us + conf->stop_timeout_ms * MS / 2)
		return;
	if (!p->emptied)
		wrong(s, "a stop signal while connections wait at the worker's seat");
	if (!p->quiet && (conf->drain == DRAIN_QUIET ||
	                     (conf->drain == DRAIN_AUTO && !w->speaks && !p->launch->node)))
		wrong(s, "a stop signal while a request is inside the worker");
}

/* A signal to what an ended worker left behind. */
static void
signal_left(struct sim *s, int i, int sig)
{
	struct event ev = event_of(EVENT_GONE, s->procs[i].worker);
	bool stubborn = s->procs[i].launch->temper == TEMPER_STUBBORN;

	if (sig == SIGKILL ? !s->procs[i].unkillable : !stubborn || (sig == SIGABRT && chance(s, 50)))
		plan(s, sig == SIGKILL ? rnd(s, 5) * MS : rnd(s, chance(s, 70) ? 200 : 4000) * MS, &ev, i);
}

static void
on_signal_action(struct sim *s, const struct action *a)
{
	int i = find_proc(s, a->pid);
	struct proc *p;
	bool stubborn;

	if (i < 0 || a->pid <= 0) {
		wrong(s, "a signal to a process that never was");
		return;
	}
	p = &s->procs[i];
	if (!p->alive) {
		wrong(s, "a signal to a process that was reaped");
		return;
	}
	stubborn = p->launch->temper == TEMPER_STUBBORN;
	if (p->ended) {
		signal_left(s, i, a->signal.signal);
		return;
	}
	judge_stop(s, p, a);
	if (a->signal.signal == SIGKILL) {
		if (!p->unkillable)
			plan_exit(s, i, rnd(s, 5) * MS, 0, SIGKILL);
	} else if (a->signal.signal == SIGABRT) {
		if (!stubborn || chance(s, 50))
			plan_exit(s, i, rnd(s, 100) * MS, 0, SIGABRT);
	} else if (!stubborn) {
		plan_exit(
		    s, i, rnd(s, chance(s, 70) ? 200 : 4000) * MS, 0, chance(s, 20) ? SIGTERM : 0);
	}
}

/* Its channel is closed last; some live on then, some never come so far. */
static void
drain_node(struct sim *s, int i)
{
	struct event ev = event_of(EVENT_CHANNEL_CLOSED, s->procs[i].worker);
	uint64_t in_us = rnd(s, chance(s, 80) ? 300 : 4000) * MS;

	if (chance(s, 10))
		return;
	plan(s, in_us, &ev, i);
	if (s->procs[i].launch->temper != TEMPER_STUBBORN && chance(s, 85))
		plan_exit(s, i, in_us + rnd(s, 20) * MS, 0, 0);
}

static void
on_drain(struct sim *s, const struct action *a)
{
	int i = find_proc(s, a->pid);
	struct event ev = event_of(EVENT_STOPPING, a->worker);

	if (i < 0 || !s->procs[i].alive) {
		wrong(s, "a drain request to a process that is not there");
		return;
	}
	if (s->procs[i].set_joined && !s->procs[i].set_cut)
		wrong(s, "a worker is told to drain that still reads its neighbours' sockets");
	if (s->procs[i].launch->node) {
		drain_node(s, i);
		return;
	}
	if (chance(s, 20))
		return;
	plan(s, rnd(s, 20) * MS, &ev, i);
	if (s->procs[i].launch->temper != TEMPER_STUBBORN)
		plan_exit(s, i, (20 + rnd(s, chance(s, 80) ? 200 : 4000)) * MS, 0, 0);
}

static struct proc *
proc_of(struct sim *s, const struct action *a, const char *otherwise)
{
	for (int i = s->procs_len - 1; i >= 0; i--)
		if (s->procs[i].worker == a->worker && s->procs[i].alive && !s->procs[i].ended)
			return &s->procs[i];
	wrong(s, otherwise);
	return NULL;
}

/* The worker has got its stop signal, and closes the channel some time later. */
static void
on_release(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "a process is released that is not there");
	struct event ev = event_of(EVENT_CHANNEL_CLOSED, a->worker);

	if (!p)
		return;
	if (!p->launch->node || p->deaf)
		wrong(s, "a worker is released that has no channel of Node's");
	if (chance(s, 90))
		plan(s, rnd(s, 300) * MS, &ev, (int)(p - s->procs));
}

static void
on_answer(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "listen() of a process is answered that is not there");
	struct event ev = event_of(EVENT_READY, a->worker);
	uint64_t in_us = rnd(s, chance(s, 90) ? 20 : 2000) * MS;

	if (!p)
		return;
	if (!p->asked)
		wrong(s, "listen() is answered that was not called");
	if (p->answered)
		wrong(s, "listen() is answered twice");
	if (p->deaf)
		wrong(s, "listen() is answered where nobody can hear it");
	if (core_find_worker(s->core, a->worker)->slot->spare)
		wrong(s, "a spare is told to listen");
	p->answered = true;
	p->slot = (unsigned)a->slot;
	p->seat = a->seat;
	ev.ready.by = READY_BY_LISTENING;
	plan(s, in_us, &ev, (int)(p - s->procs));
	if (p->late)
		plan_ready(s, (int)(p - s->procs), in_us);
}

static bool
is_stalled(const struct sim *s, const struct proc *p)
{
	return s->now >= p->stalls_from && s->now < p->stalls_to;
}

static void
on_epollset_action(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "an epoll set for a process that is not there");

	if (!p)
		return;
	if (a->kind == ACTION_EPOLLSET_GIVE && p->set_given)
		wrong(s, "an epoll set was given twice");
	if (a->kind == ACTION_EPOLLSET_JOIN && (!p->set_given || p->set_joined))
		wrong(s, "a worker's epoll set is filled twice, or was not given");
	if (a->kind == ACTION_EPOLLSET_CUT && !p->set_given)
		wrong(s, "a worker is cut off that has no set");
	p->set_given |= a->kind == ACTION_EPOLLSET_GIVE;
	p->set_joined |= a->kind == ACTION_EPOLLSET_JOIN;
	p->set_cut |= a->kind == ACTION_EPOLLSET_CUT;
}

static void
on_kick(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "a kick for a process that is not there");
	int app = app_index(s, a->app);

	if (!p || app < 0 || a->slot < 0 || a->slot >= SLOTS_MAX || a->seat > 1)
		return;
	if (!p->set_joined || p->set_cut)
		wrong(s, "a kick for a worker without an epoll set");
	if ((int)p->slot != a->slot && core_find_app(s->core, a->app) &&
	    core_find_app(s->core, a->app)->generation->conf->balance == BALANCE_STICKY)
		wrong(s, "a sticky client is given to another slot");
	if (!is_stalled(s, p))
		s->queue[app][a->slot][a->seat] = 0;
}

static void
on_redistribute(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);
	int i = app_index(s, a->app);

	if (i < 0 || a->slot < 0 || a->slot >= SLOTS_MAX || a->seat > 1)
		return;
	for (unsigned k = 0; app && k < app->steer.len; k++)
		if (app->steer.seats[k].slot == a->slot && app->steer.seats[k].seat == a->seat &&
		    !app->steer_stale)
			wrong(s, "a queue is given away that is steered to");
	if (s->migrates)
		s->queue[i][a->slot][a->seat] = 0;
}

/* A worker leaves a socket that others serve only when it has waited for long that they leave it, too.
 * Where some workers of a generation have epoll sets and others do not, there is no such order. Node workers
 * close their servers when they are asked. */
static void
judge_cut(struct sim *s, const struct worker *w)
{
	const struct app *a = w->app;
	uint64_t wait_us = 2 * w->generation->conf->ready_timeout_ms * MS;

	if (s->core->shutdown != SHUTDOWN_NONE || w->generation->epollsets ||
	    (w->generation->node && !w->mute))
		return;
	for (unsigned i = 0; i < a->slots_len; i++) {
		const struct worker *other = a->slots[i]->current;

		if (other && other->ready_us != 0 && a->slots[i] != w->slot &&
		    worker_home(other) == worker_home(w) && other->seat == w->seat &&
		    !other->generation->epollsets && s->now < w->since_us + wait_us)
			wrong(s, "a worker is led out of a socket that another serves");
	}
}

static void
on_watch(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "a process is watched that is not there");
	struct event ev = event_of(
	    a->watch.kind == WATCH_EMPTY ? EVENT_EMPTIED : EVENT_QUIET, a->worker);

	if (!p || a->watch.kind == WATCH_NONE)
		return;
	if (a->watch.kind == WATCH_EMPTY && !p->cut) /* else another master goes on with it */
		judge_cut(s, core_find_worker(s->core, a->worker));
	p->cut = true;
	if (chance(s, 10))
		return; /* never: a deadline has to end it */
	if (a->watch.kind == WATCH_QUIET)
		ev.quiet.unknown = chance(s, 5);
	else
		ev.emptied.has_handler = rnd_aside(s, 2) == 0;
	plan(s, rnd(s, chance(s, 80) ? 30 : 2000) * MS, &ev, (int)(p - s->procs));
}

/* A probe finds what is there: a worker that boots well, or one that stalls until it does not. */
static void
on_probe(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "a process is probed that is not there");
	struct event ev = event_of(EVENT_PROBED, a->worker);
	uint64_t in_us;

	if (!p || a->probe.kind == PROBE_NONE)
		return;
	in_us = (1 + rnd(s, 300)) * MS;
	if (p->stalls_to > s->now + in_us)
		in_us = p->stalls_to - s->now;
	ev.probed.kind = a->probe.kind;
	ev.probed.ok = true;
	ev.probed.what = "200 OK";
	if (a->probe.kind == PROBE_HEALTH) {
		ev.probed.ok = chance(s, 70);
		in_us = rnd(s, (uint32_t)p->launch->conf.probe_timeout_ms + 1) * MS;
	} else if (p->launch->temper == TEMPER_NEVER_READY ||
	           (p->launch->adhoc && p->launch->manner != MANNER_TAKES && !p->listens)) {
		return;
	}
	ev.probed.unknown = chance(s, 3);
	plan(s, in_us, &ev, (int)(p - s->procs));
}

static void
on_busy(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "the time of a process is counted that is not there");
	struct event ev = event_of(EVENT_BUSY, a->worker);

	if (p && chance(s, 50))
		plan(s, (a->busy.ms + rnd(s, 2000)) * MS, &ev, (int)(p - s->procs));
}

static void
on_measure(struct sim *s)
{
	struct event ev = {.kind = EVENT_MEMORY};

	if (!s->measures)
		wrong(s, "memory is measured, and no app limits it");
	plan(s, rnd(s, 200) * MS, &ev, -1);
}

static void
on_ping(struct sim *s, const struct action *a)
{
	struct proc *p = proc_of(s, a, "a ping to a process that is not there");
	struct event ev = event_of(EVENT_ALIVE, a->worker);

	if (p)
		plan(s, is_stalled(s, p) ? p->stalls_to - s->now : rnd(s, 20) * MS, &ev,
		    (int)(p - s->procs));
}

static void
on_verify(struct sim *s, const struct action *a)
{
	struct launch *l = cookie(s, a->launch);
	struct event ev = event_of(EVENT_VERIFIED, 0);

	if (!l)
		return;
	if (!l->live)
		wrong(s, "a generation is verified that was given back");
	ev.app = s->names[app_index(s, a->app)];
	ev.verified.intact = l->intact;
	ev.verified.what = "app.js";
	plan(s, 0, &ev, -1);
}

static void
plan_command_end(struct sim *s, int app, uint64_t in_us, bool ok)
{
	struct event ev = {.kind = EVENT_COMMAND_ENDED, .app = s->names[app]};

	ev.worker = s->commands[app].number;
	ev.command_ended.ok = ok;
	ev.command_ended.what = "exit 1";
	plan(s, in_us, &ev, -1);
}

static void
on_run_command(struct sim *s, const struct action *a)
{
	struct launch *l = cookie(s, a->launch);
	int app = app_index(s, a->app);

	if (!l || app < 0)
		return;
	if (s->commands[app].of)
		wrong(s, "an app runs two release commands at a time");
	if (l->released)
		wrong(s, "a release command has ended well, and runs again");
	s->commands[app] = (struct command_watch){l, ++s->last_command};
	plan_command_end(s, app, rnd(s, 4000) * MS, chance(s, 75));
}

static void
on_end_command(struct sim *s, const struct action *a)
{
	int app = app_index(s, a->app);

	if (app < 0 || !s->commands[app].of)
		wrong(s, "a release command is told to end that does not run");
	else
		plan_command_end(s, app, a->end_command.now ? 0 : rnd(s, 500) * MS, false);
}

/* Returns false if the event is about a command that has ended already. */
static bool
take_command_end(struct sim *s, const struct event *ev)
{
	struct command_watch *c = &s->commands[app_index(s, ev->app)];

	if (!c->of || c->number != ev->worker)
		return false;
	c->of->released = ev->command_ended.ok;
	c->of = NULL;
	return true;
}

static void
on_load(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);
	struct event ev = {.kind = EVENT_LOAD, .app = s->names[app_index(s, a->app)]};

	/* The load changes slowly, as the number of workers follows it slowly. */
	ev.load.busy_us = CORE_LOAD_MS * MS * app_count_ready(app) *
	                  (s->now / (40 * SEC) % 2 == 0 ? 80 + rnd(s, 21) : rnd(s, 40)) / 100;
	plan(s, 0, &ev, -1);
}

static void
on_scale_action(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);
	struct event ev = {.kind = EVENT_SCALE, .app = s->names[app_index(s, a->app)]};

	if (a->scale.workers < app->generation->workers ||
	    a->scale.workers > app->generation->most_workers)
		wrong(s, "the load asks for a number of workers out of its range");
	ev.scale.workers = a->scale.workers;
	ev.scale.reason = "load";
	plan(s, 0, &ev, -1);
}

static void
on_forget(struct sim *s, const struct action *a)
{
	struct launch *l = cookie(s, a->launch);

	if (!l)
		return;
	if (!l->live)
		wrong(s, "a generation was given back twice");
	l->live = false;
	for (unsigned i = 0; i < APPS_MAX; i++)
		if (s->commands[i].of == l)
			wrong(s, "a generation was given back while its release command runs");
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].alive && s->procs[i].launch == l)
			wrong(s, "a generation was given back while a process of it lives");
}

static void
on_withdraw(struct sim *s, const struct action *a)
{
	struct launch *l = cookie(s, a->launch);

	if (!l)
		return;
	if (!l->offered || l->withdrawn)
		wrong(s, "what is withdrawn was not offered");
	l->withdrawn = true;
}

/* A worker that is ready listens where the one before it did, unless its app goes back to the generation
 * before. */
static void
judge_address(struct sim *s, const struct action *a, int app)
{
	struct proc *p = proc_of(s, a, "a process is ready that is not there");
	const struct worker *w = core_find_worker(s->core, a->worker);
	const struct launch *l = p ? p->launch : NULL;
	const char **at = &s->listened[app][a->slot];
	unsigned *before = &s->listened_in[app][a->slot];
	bool may_move;

	if (!l || !l->adhoc || !w) {
		*at = NULL;
		return;
	}
	/* Only a new generation has to listen where the old one did, not a restart. */
	may_move = l->may_move || w->generation->number <= *before ||
	           s->rollout_before[app] == ROLLOUT_BACK;
	*before = w->generation->number;
	if (*at && !p->listens && !may_move)
		wrong(s, "a worker is ready that does not listen, and the one before it did");
	if (*at && p->listens && !may_move && strcmp(*at, l->address) != 0)
		wrong(s, "a worker is ready that listens elsewhere than the one before it");
	*at = p->listens && !p->listens_late ? l->address : NULL;
}

static void
on_reply(struct sim *s, const struct action *a)
{
	if (a->reply.request == 0 || a->reply.request > s->asked)
		wrong(s, "an answer to a request that nobody made");
	else if (s->answered[a->reply.request % REQUESTS_MAX])
		wrong(s, "a request was answered twice");
	else
		s->answered[a->reply.request % REQUESTS_MAX] = true;
	s->answered_count++;
	s->answered_now = true;
}

/* When a worker that says by itself that it is alive is late. */
static uint64_t
late_from(const struct proc *p, const struct worker *w)
{
	uint64_t from = p->said_us > w->ready_us ? p->said_us : w->ready_us;

	return p->said_us == 0 || w->interval_us == 0 ? UINT64_MAX : from + w->interval_us;
}

static void
judge_silence(struct sim *s, const struct action *a)
{
	const struct worker *w = core_find_worker(s->core, a->worker);
	struct proc *p;

	if (strncmp(a->text, "has not said", 12) != 0)
		return;
	p = proc_of(s, a, "a process is called silent that is not there");
	if (p && w && s->now < late_from(p, w))
		wrong(s, "a worker is called silent that has spoken in time");
}

/* Returns true if the app starts, and nobody knows yet whether it will come up. */
static bool
is_coming_up(const struct app *a)
{
	bool any = false;

	for (unsigned i = 0; a->wanted == APP_RUN && !a->ever_ready && i < a->target_len; i++) {
		if (a->slots[i]->state != SLOT_STARTING && a->slots[i]->state != SLOT_BACKOFF)
			return false;
		any = true;
	}
	/* A job that was done may be rolled out in this very step. */
	return any && !schedule_is_set(a->generation) && a->rollout.state == ROLLOUT_NONE;
}

/* Returns true if a slot of the app starts for another reason than an operator's start, such as a crash. */
static bool
goes_on(const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len; i++)
		if (a->slots[i]->state == SLOT_STARTING &&
		    strcmp(a->slots[i]->reason, "start") != 0)
			return true;
	return false;
}

/* Returns true if an operation has ended in this step, and the next one may have begun. */
static bool
has_answered(const struct sim *s)
{
	for (size_t i = 0; i < s->actions.len; i++)
		if (s->actions.items[i].kind == ACTION_REPLY)
			return true;
	return false;
}

/* An app starts when those that come first are up, and stops before them. */
static void
judge_order(struct sim *s, const struct action *a, int app)
{
	const struct app *me = core_find_app(s->core, a->app);
	bool starts =
	    !a->transition.of_worker && a->transition.to == SLOT_STARTING &&
	    strcmp(a->text, "start") == 0 && s->empty_before[app] && me && !goes_on(me) &&
	    !(s->rare && has_answered(s)); /* in a hurry, the other one may be reloaded again */
	bool stops = a->transition.of_worker && strcmp(a->text, "the master is stopping") == 0 &&
	             s->core->shutdown < SHUTDOWN_QUICK;

	for (const struct app *b = s->core->apps; me && b && (starts || stops); b = b->next) {
		const struct app *first = starts ? b : me, *second = starts ? me : b;
		char **names = second->generation ? second->generation->conf->after : NULL;

		while (names && *names && strcmp(*names, first->name) != 0)
			names++;
		if (!names || !*names || b == me)
			continue;
		if (starts && is_coming_up(b))
			wrong(s, "an app starts before one that comes first is up");
		for (int i = 0; stops && i < s->procs_len; i++)
			if (s->procs[i].alive && !s->procs[i].unkillable &&
			    strcmp(s->procs[i].app, b->name) == 0)
				wrong(s, "an app stops before one that comes after it has ended");
	}
}

/* An old worker that is replaced before the new release has proved itself is left alone. */
static void
judge_standby(struct sim *s, const struct action *a)
{
	const struct worker *w = core_find_worker(s->core, a->worker);
	struct launch *l = w ? w->generation->launch : NULL;
	const struct launch *new;

	if (l && a->transition.to == WORKER_READY && l->ready_at == 0)
		l->ready_at = s->now;
	if (a->transition.from == WORKER_DRAINING && a->transition.to == WORKER_READY) {
		struct proc *p = &s->procs[find_proc(s, a->pid)];

		p->said_us = p->said_us ? s->now : 0; /* its watchdog starts over */
	}
	if (!w || a->transition.to != WORKER_DRAINING || w->app->rollout.state != ROLLOUT_FORWARD ||
	    w->generation != w->app->rollout.from || strncmp(a->text, "replaced by", 11) != 0)
		return;
	new = w->app->rollout.to->launch;
	if (new->ready_at == s->now && new->conf.proof_ms > 0 && w->step != LEAVE_DELAY)
		wrong(s, "an old worker drains before the new release has proved itself");
}

/* A rollout succeeds only when its first worker has been ready for proof_ms. */
static void
judge_done(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);
	const struct launch *l = app ? app->generation->launch : NULL;

	if (l && app->generation->number == a->generation && !app->ops && l->ready_at != 0 &&
	    app_count_ready(app) > 0 && s->now < l->ready_at + l->conf.proof_ms * MS)
		wrong(s, "a rollout succeeds before its release has proved itself");
}

static void
on_transition(struct sim *s, const struct action *a)
{
	int app = app_index(s, a->app);

	if (app >= 0)
		judge_order(s, a, app);

	if (a->transition.of_worker)
		s->cov->worker[a->transition.from][a->transition.to]++;
	else
		s->cov->slot[a->transition.from][a->transition.to]++;
	if (app >= 0 && a->transition.of_worker && a->transition.to == WORKER_DRAINING &&
	    strcmp(a->text, "drains on its own") == 0)
		disturb(s, app);
	if (app >= 0 && a->transition.of_worker && a->transition.from == WORKER_STALLED &&
	    a->transition.to == WORKER_STOPPING)
		disturb(s, app); /* the watchdog */
	if (app >= 0 && a->transition.of_worker && a->transition.to == WORKER_STOPPING &&
	    strstr(a->text, "max_memory_hard"))
		disturb(s, app);
	if (app >= 0 && a->transition.of_worker && strcmp(a->text, "restart_at") == 0)
		disturb(s, app); /* a rollout may begin in the same step */
	if (app >= 0 && a->slot >= 0 && a->slot < 64 && a->transition.of_worker &&
	    a->transition.to == WORKER_DRAINING && strstr(a->text, "(max_"))
		s->left_now[app][a->slot] = true;
	if (app >= 0 && a->slot >= 0 && a->slot < 64 && !a->transition.of_worker &&
	    a->transition.to == SLOT_SERVING)
		s->gap[app][a->slot] = s->left_now[app][a->slot] = false;
	if (a->transition.of_worker && a->transition.to == WORKER_STOPPING)
		judge_silence(s, a);
	if (a->transition.of_worker)
		judge_standby(s, a);
	if (app >= 0 && a->slot >= 0 && a->slot < 64 && a->transition.of_worker &&
	    a->transition.to == WORKER_READY && a->transition.from == WORKER_STARTING)
		judge_address(s, a, app);
	/* Ready, or given up: from here only an operator or a rollout starts it again. */
	if (app >= 0 && a->slot >= 0 && a->slot < 64 &&
	    (a->transition.of_worker
	            ? a->transition.to == WORKER_READY
	            : a->transition.to != SLOT_STARTING && a->transition.to != SLOT_BACKOFF))
		s->watch[app][a->slot] = (struct slot_watch){0};
	if (app >= 0 && a->slot >= 0 && a->slot < 64 && !a->transition.of_worker &&
	    (a->transition.to == SLOT_RESTING || a->transition.to == SLOT_FAILED ||
	        a->transition.to == SLOT_EXITED))
		s->crashes[app][a->slot].len = 0;
}

/* Returns true if the worker died before its work was done, and the master had not told it to end. It may do that
 * for a fault, which nobody expects either. */
static bool
died_by_itself(const struct action *a)
{
	enum cause cause = a->obituary.cause;

	return !a->obituary.done &&
	       (cause == CAUSE_EXIT || cause == CAUSE_SIGNAL || cause == CAUSE_OOM ||
	           cause == CAUSE_EXEC || cause == CAUSE_OPERATOR);
}

/* While the new workers of a rollout have to prove themselves, none of them may die. */
static void
judge_proof(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);

	if (app && app->rollout.state == ROLLOUT_FORWARD && app->rollout.hold == HOLD_RUNS &&
	    a->generation == app->rollout.to->number && died_by_itself(a) &&
	    a->obituary.was_ready && a->obituary.cause != CAUSE_OPERATOR)
		wrong(s, "a rollout goes on though one of its first workers died");
}

/* Anything that an obituary tells about a ready worker ends the quiet in which no ready worker
 * may be missing. */
static void
on_obituary(struct sim *s, const struct action *a)
{
	int app = app_index(s, a->app);

	if (app < 0)
		return;
	if (died_by_itself(a) || a->obituary.done)
		disturb(s, app);
	judge_proof(s, a);
	if (a->slot >= 0 && a->slot < 64 && (died_by_itself(a) || a->obituary.done) &&
	    s->procs[find_proc(s, a->pid)].launch->conf.restart == RESTART_NEVER)
		s->runs[app][a->slot].ran = true;
}

/* Returns true if a slot that starts for this reason does so whatever its past is. */
static bool
is_asked_for(const char *reason)
{
	static const char *const reasons[] = {"start", "restart", "resumed", "reload", "run-now",
	    "scaled up", "its time has come", "restart_at",
	    "waits until its last worker is gone with all that it had started"};

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (strcmp(reason, reasons[i]) == 0)
			return true;
	return false;
}

/* Before a step: which jobs have ended, and whether one is about to. */
static void
note_jobs(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	const struct conf_app *conf = w ? w->generation->conf : NULL;

	for (const struct app *a = s->core->apps; a; a = a->next) {
		int app = app_index(s, a->name);

		if (app >= 0) {
			s->empty_before[app] = a->alive == 0;
			s->job_before[app] = a->kind == KIND_JOB;
		}
		for (unsigned i = 0; i < 64 && app >= 0; i++)
			s->runs[app][i].had_ended = i < a->slots_len && a->slots[i]->state == SLOT_EXITED &&
			                            !s->runs[app][i].served &&
			                            a->slots[i]->generation->conf->listen_len == 0 &&
			                            a->kind != KIND_SHARES && a->kind != KIND_BINDS;
	}
	s->done_now = w && ev->kind == EVENT_EXITED && ev->exited.end.code == 0 &&
	              !ev->exited.left_lives && conf->listen_len == 0 &&
	              conf->restart != RESTART_ALWAYS && w->app->kind != KIND_SHARES &&
	              w->app->kind != KIND_BINDS;
}

/* Notes whether the slot that ends was a job or a server, since its app may change later. */
static void
note_ended_slot(struct sim *s, const struct action *a, struct run_watch *run)
{
	const struct app *app = core_find_app(s->core, a->app);

	if (a->transition.to == SLOT_STARTING || a->transition.to == SLOT_BACKOFF)
		run->had_ended = false; /* the next rollout may begin in this step */
	if (a->transition.to == SLOT_EXITED && !run->once)
		run->served = app && (app->kind == KIND_SHARES || app->kind == KIND_BINDS);
}

/* Returns true if an operation starts the slots that have no worker: `brood start`, which may have waited for
 * a reload, or `brood run-now`. Without memory the reason of a slot does not say so. */
static bool
is_started_by_operator(const struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);
	const struct op *op = app ? app->ops : NULL;

	return op && op->running && (op->kind == OP_START || op->kind == OP_RUN);
}

/* A rollout that begins, or a slot that rests, ends what was known of its jobs. */
static void
forget_runs(struct sim *s, const struct action *a)
{
	int app = app_index(s, a->app);

	if (app < 0)
		return;
	if (a->kind == ACTION_NOTE && a->note.kind == NOTE_ROLLOUT_STARTED)
		for (unsigned i = 0; i < 64; i++)
			s->runs[app][i] = (struct run_watch){
			    .once = s->runs[app][i].had_ended, .served = s->runs[app][i].served};
	if (a->kind == ACTION_TRANSITION && !a->transition.of_worker && a->slot >= 0 && a->slot < 64)
		note_ended_slot(s, a, &s->runs[app][a->slot]);
	if (a->kind == ACTION_TRANSITION && !a->transition.of_worker && a->slot >= 0 &&
	    a->slot < 64 &&
	    (a->transition.to == SLOT_RESTING || is_asked_for(a->text) ||
	        (a->transition.to == SLOT_BACKOFF && is_started_by_operator(s, a))))
		s->runs[app][a->slot].once = s->runs[app][a->slot].had_ended = false;
}

static void
say_table(struct sim *s, const struct action *a)
{
	const struct app *app = core_find_app(s->core, a->app);

	if (!s->log || !app)
		return;
	fprintf(s->log, "%s:", app->steer.mode == STEER_HOLD ? " held off" : "           to");
	for (unsigned i = 0; i < app->steer.len; i++)
		fprintf(s->log, " %u.%u", app->steer.seats[i].slot, app->steer.seats[i].seat);
	fputc('\n', s->log);
}

/* A job that has done its work is no reason to take a rollout back. text: why it failed, and what else there is
 * to say of it. */
static void
judge_failure(struct sim *s, const struct action *a, const char *text)
{
	const char *exit_0 = strstr(text, ": exit 0");

	if (s->rollout_before[app_index(s, a->app)] == ROLLOUT_FORWARD && s->done_now && exit_0 &&
	    (exit_0[8] == '\0' || exit_0[8] == ';'))
		wrong(s, "a rollout fails because a job has done its work");
}

/* An app that is stopped or gone has no process, but for those that survive KILL. */
static void
judge_gone(struct sim *s, const struct action *a)
{
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].alive && !s->procs[i].unkillable &&
		    strcmp(s->procs[i].app, a->app) == 0)
			wrong(s, "a process outlives its app");
	if (s->commands[app_index(s, a->app)].of)
		wrong(s, "a release command outlives its app");
}

static void
perform(struct sim *s, const struct action *a)
{
	say(s, "    %-10s %s.%d gen %u pid %d w%u %s", action_kind_to_string(a->kind), a->app,
	    a->slot, a->generation, (int)a->pid, a->worker, a->text);
	s->cov->actions[a->kind]++;
	switch (a->kind) {
	case ACTION_SPAWN:
		on_spawn(s, a);
		break;
	case ACTION_SIGNAL:
		on_signal_action(s, a);
		break;
	case ACTION_DRAIN:
		on_drain(s, a);
		break;
	case ACTION_RELEASE:
		on_release(s, a);
		break;
	case ACTION_ANSWER:
		on_answer(s, a);
		break;
	case ACTION_VERIFY:
		judge_failure(s, a, core_find_app(s->core, a->app)->rollout.reason);
		on_verify(s, a);
		break;
	case ACTION_FORGET:
		on_forget(s, a);
		break;
	case ACTION_LOAD:
		on_load(s, a);
		break;
	case ACTION_SCALE:
		on_scale_action(s, a);
		break;
	case ACTION_RUN_COMMAND:
		on_run_command(s, a);
		break;
	case ACTION_END_COMMAND:
		on_end_command(s, a);
		break;
	case ACTION_REPLY:
		on_reply(s, a);
		break;
	case ACTION_TRANSITION:
		if (strcmp(a->text, "scaled down") == 0)
			s->fewer_now[app_index(s, a->app)] = true;
		on_transition(s, a);
		break;
	case ACTION_OBITUARY:
		on_obituary(s, a);
		break;
	case ACTION_NOTE:
		s->cov->notes[a->note.kind]++;
		s->cov->rollouts_done += a->note.kind == NOTE_ROLLOUT_DONE;
		s->cov->rollouts_failed += a->note.kind == NOTE_ROLLOUT_FAILED;
		if (a->note.kind == NOTE_ROLLOUT_DONE)
			judge_done(s, a);
		if (a->note.kind == NOTE_APP_STOPPED)
			judge_gone(s, a);
		if (a->note.kind == NOTE_PROCESS_KILLED)
			judge_oom_note(s, a->worker);
		if (a->note.kind == NOTE_IGNORED && strncmp(a->text, "refused ", 8) == 0)
			wrong(s, "the core asks for a step that is not legal");
		if (a->note.kind == NOTE_ROLLOUT_STARTED)
			s->began_now[app_index(s, a->app)] = true;
		if (a->note.kind == NOTE_ROLLOUT_FAILED)
			s->failed_now[app_index(s, a->app)] = true;
		if (a->note.kind == NOTE_ROLLOUT_FAILED)
			judge_failure(s, a, a->text);
		break;
	case ACTION_EXIT:
		s->ended = true;
		s->exit_code = a->exit.code;
		break;
	case ACTION_EPOLLSET_GIVE:
	case ACTION_EPOLLSET_JOIN:
	case ACTION_EPOLLSET_CUT:
		on_epollset_action(s, a);
		break;
	case ACTION_KICK:
		on_kick(s, a);
		break;
	case ACTION_REDISTRIBUTE:
		on_redistribute(s, a);
		break;
	case ACTION_WATCH:
		on_watch(s, a);
		break;
	case ACTION_PROBE:
		on_probe(s, a);
		break;
	case ACTION_PING:
		on_ping(s, a);
		break;
	case ACTION_WITHDRAW:
		on_withdraw(s, a);
		break;
	case ACTION_BUSY:
		on_busy(s, a);
		break;
	case ACTION_MEASURE:
		on_measure(s);
		break;
	case ACTION_STEER:
		say_table(s, a);
		break;
	case ACTION_APP_GONE:
		judge_gone(s, a);
		memset(s->listened[app_index(s, a->app)], 0, sizeof(s->listened[0]));
		memset(s->gap[app_index(s, a->app)], 0, sizeof(s->gap[0]));
		break;
	case ACTION_OUTPUT:
		s->output[app_index(s, a->app)] = cookie(s, a->launch);
		break;
	case ACTION_SLOT_GONE:
	case ACTION_LEADER:
	case ACTION_KIND_MAX:
		break;
	}
}

/* --- what is checked after each step ------------------------------------------------------- */

/* While a rollout runs and nothing dies on its own, there are never fewer ready workers than when
 * it began, but for max_unavailable and a smaller target. */
static void
check_ready_kept(struct sim *s, const struct app *a, unsigned i)
{
	const struct rollout *r = &a->rollout;
	unsigned ready = app_count_ready(a), floor_ready, slack;

	/* One may fail and the next begin in a single step. */
	if (r->state == ROLLOUT_FORWARD &&
	    (s->rollout_before[i] != ROLLOUT_FORWARD || s->began_now[i])) {
		s->quiet_since_rollout[i] = !s->disturbed[i];
		s->ready_at_start[i] = s->ready_before[i];
		/* The one that failed took back the slots that it had added, and may have left others
		 * without a worker, as its own configuration allowed. One that ended may have wanted
		 * fewer, or a reload to a schedule may have come between. */
		if ((s->failed_now[i] || s->fewer_now[i] || s->answered_now) &&
		    ready < s->ready_before[i])
			s->ready_at_start[i] = ready;
	}
	s->disturbed[i] = false;
	s->ready_before[i] = ready;
	if (r->state != ROLLOUT_FORWARD && r->state != ROLLOUT_BACK)
		return;
	if (!s->quiet_since_rollout[i] || a->wanted != APP_RUN)
		return;
	slack = r->to->conf->max_unavailable > r->from->conf->max_unavailable
	            ? r->to->conf->max_unavailable
	            : r->from->conf->max_unavailable;
	if (r->to->conf->handover != HANDOVER_BESIDE || r->from->conf->handover != HANDOVER_BESIDE)
		slack++; /* an old process ends first */
	floor_ready = s->ready_at_start[i];
	if (floor_ready > r->new_len)
		floor_ready = r->new_len;
	if (floor_ready > r->old_len)
		floor_ready = r->old_len;
	if (ready + slack < floor_ready)
		wrong(s, "fewer ready workers than when the rollout began");
}

static void
check_spares(struct sim *s, const struct app *a)
{
	unsigned n = 0;

	/* The end of a rollout, and of the master, may come when the app has advanced already. */
	if (s->core->shutdown != SHUTDOWN_NONE && a->wanted == APP_RUN)
		return;
	for (unsigned i = 0; i < a->spares_len; i++)
		n += a->spares[i]->current != NULL;
	for (unsigned i = 0; a->rollout.state == ROLLOUT_NONE && i < a->spares_len; i++)
		if (a->spares[i]->current && a->spares[i]->current->generation != a->generation)
			wrong(s, "a spare is of an old generation");
	if (n > 0 && (a->wanted != APP_RUN || n > a->generation->conf->spares))
		wrong(s, "more spares than the configuration asks for");
}

/* Of those that serve a slot, or shall: a spare's may wait for ever. */
static void
check_answered(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w;

		if (!p->alive || !p->asked || p->answered)
			continue;
		w = core_find_worker(s->core, p->worker);
		if (w && w->cause == CAUSE_NONE && !w->slot->spare)
			wrong(s, "a worker's listen() is not answered");
	}
}

static void
check_live_count(struct sim *s, const struct app *a)
{
	unsigned most = a->slots_len, n = 0;

	for (unsigned i = 0; i < a->slots_len; i++)
		n += (a->slots[i]->current != NULL) + (a->slots[i]->next != NULL);
	if (n > 2 * most)
		wrong(s, "more workers than workers + surge");
}

/* A slot that went and came again, perhaps within one step, has a new history, and no address. */
static void
forget_addresses(struct sim *s, const struct app *a, int app)
{
	for (unsigned i = 0; i < 64; i++) {
		unsigned entries = i < a->slots_len ? a->slots[i]->history_at : 0;

		if (entries < s->entries[app][i])
			s->listened[app][i] = NULL;
		s->entries[app][i] = entries;
	}
}

/* Limits replace the worker of one slot of an app at a time: by a successor beside it, or by one that
 * starts when it has ended. No timer runs for a limit that is not set. */
static void
check_limits(struct sim *s, const struct app *a, int app)
{
	unsigned n = 0;

	for (unsigned i = a->slots_len; i < 64; i++)
		s->gap[app][i] = false;
	for (unsigned i = 0; i < a->slots_len && i < 64; i++) {
		const struct slot *t = a->slots[i];
		const struct worker *w = t->current;
		const struct conf_app *conf = w ? w->generation->conf : NULL;

		s->gap[app][i] |= s->left_now[app][i];
		s->gap[app][i] &= t->state == SLOT_STARTING || t->state == SLOT_BACKOFF;
		n += s->gap[app][i] || (t->next && w && w->replace_cause == CAUSE_LIMIT &&
		                           t->next->generation == w->generation);
		if (w && timer_is_armed(&w->life) && conf->max_lifetime_ms == 0 &&
		    conf->max_requests == 0 && !conf->workers_unset)
			wrong(s, "a timer runs for a limit that is not set");
	}
	if (n > 1)
		wrong(s, "limits replace the workers of two slots at once");
}

/* When a rollout begins, workers of older generations than the two concerned must have gone, as
 * far as max_generations says. */
static void
check_generations(struct sim *s, const struct app *a)
{
	unsigned seen[16], n = 0;

	for (unsigned i = 0; i < a->slots_len; i++) {
		for (const struct worker *w = a->slots[i]->leaving; w; w = w->next_leaving) {
			bool known = w->generation == a->rollout.from ||
			             w->generation == a->rollout.to || w->written_off ||
			             w->pid == 0 || /* its start was asked for, and is not answered */
			             w->since_us == s->now; /* told just now */

			for (unsigned k = 0; k < n && !known; k++)
				known = seen[k] == w->generation->number;
			if (!known && n < 16)
				seen[n++] = w->generation->number;
		}
	}
	if (n + 2 > a->rollout.to->conf->max_generations)
		wrong(s, "more generations alive than max_generations");
}

/* A step may pass through `none` on its way from one rollout to the next, and through `forward` if a slot of the new
 * generation has failed already: under a master that had begun the same rollout. */
static void
count_rollout_step(struct sim *s, enum rollout_state from, enum rollout_state to)
{
	enum rollout_state by = ROLLOUT_NONE;

	if (!rollout_state_is_legal(from, by) || !rollout_state_is_legal(by, to))
		by = ROLLOUT_FORWARD;
	if (rollout_state_is_legal(from, to)) {
		s->cov->rollout[from][to]++;
	} else if (rollout_state_is_legal(from, by) && rollout_state_is_legal(by, to)) {
		s->cov->rollout[from][by]++;
		s->cov->rollout[by][to]++;
	} else {
		s->cov->rollout[from][to]++;
		wrong(s, "a rollout took a step that is not legal");
	}
}

/* A run ends when its time is over, but for a master that stood still. */
static void
check_timeouts(struct sim *s, const struct app *a)
{
	for (unsigned i = 0; i < a->slots_len && !s->stood; i++) {
		const struct worker *w = a->slots[i]->current;

		if (w && w->pid != 0 && w->generation->conf->timeout_ms > 0 &&
		    s->now > w->spawned_us + w->generation->conf->timeout_ms * MS)
			wrong(s, "a job runs for longer than its timeout");
	}
}

/* The others wait until the first workers of a rollout have proved themselves. */
static void
check_canary(struct sim *s, const struct app *a)
{
	const struct rollout *r = &a->rollout;

	for (unsigned i = r->to ? r->to->canary : 0; r->state == ROLLOUT_FORWARD && i > 0 && i < r->old_len &&
	     i < a->slots_len; i++)
		if (a->slots[i]->generation == r->to && a->slots[i]->state != SLOT_RESTING)
			wrong(s, "a rollout moves more than its first slots");
}

/* An operator's start forgives all deaths, and lets workers listen elsewhere, also where a slot goes on waiting for
 * what its last worker left behind, so that it takes no step. The start may be over in the same step. */
static void
forgive_start(struct sim *s, const struct app *a, int app)
{
	bool starts = a->ops && a->ops->running && a->ops->kind == OP_START;

	if (starts && !s->starts_before[app]) {
		memset(s->watch[app], 0, sizeof(s->watch[app]));
		memset(s->crashes[app], 0, sizeof(s->crashes[app]));
	}
	for (unsigned i = 0; i < a->slots_len && i < 64; i++) {
		const struct slot *slot = a->slots[i];

		if (slot->state != SLOT_SERVING && slot->at.len == 0)
			s->listened[app][i] = NULL;
		if (slot->state != SLOT_SERVING && slot->backoff.boot.all == 0) {
			s->watch[app][i] = (struct slot_watch){0};
			s->crashes[app][i].len = 0;
		}
	}
	s->starts_before[app] = starts;
}

/* When nothing is under way, each wanted slot has a worker, or waits for one, or has ended. An app that has never
 * started, since another one or its release command had failed, may have slots that were added later. */
static void
check_rest(struct sim *s, const struct app *a)
{
	if (a->wanted != APP_RUN || a->ops || a->rollout.state != ROLLOUT_NONE ||
	    s->core->shutdown != SHUTDOWN_NONE || schedule_is_set(a->generation) ||
	    (a->generation->conf->release && !a->generation->released) || a->starts == 0)
		return;
	for (unsigned i = 0; i < a->target_len; i++)
		if (a->slots[i]->state == SLOT_RESTING && !a->slots[i]->drained)
			wrong(s, "a slot rests for ever, and its app runs");
}

/* Where an accepted configuration did not come into force, or was taken back, the output must follow. */
static void
check_output(struct sim *s, const struct app *a, int i)
{
	if (a->generation && !a->ops && a->rollout.state == ROLLOUT_NONE && a->wanted != APP_GO &&
	    s->core->shutdown == SHUTDOWN_NONE && s->output[i] &&
	    s->output[i] != a->generation->launch)
		wrong(s, "the output goes where another configuration says");
}

static void
check_world(struct sim *s)
{
	const char *bad = core_check(s->core);

	if (bad)
		wrong(s, bad);
	check_answered(s);
	if (timer_is_armed(&s->core->measure) && !s->measures)
		wrong(s, "a timer runs for a limit that is not set");
	for (const struct app *a = s->core->apps; a; a = a->next) {
		int i = app_index(s, a->name);

		check_live_count(s, a);
		check_timeouts(s, a);
		check_spares(s, a);
		check_rest(s, a);
		if (i < 0)
			continue;
		forget_addresses(s, a, i);
		forgive_start(s, a, i);
		check_limits(s, a, i);
		check_ready_kept(s, a, (unsigned)i);
		check_canary(s, a);
		check_output(s, a, i);
		if (s->rollout_before[i] != a->rollout.state) {
			count_rollout_step(s, s->rollout_before[i], a->rollout.state);
			if (a->rollout.state == ROLLOUT_FORWARD)
				check_generations(s, a);
		}
		s->rollout_before[i] = a->rollout.state;
		if (s->failed_now[i] && !a->ops && s->core->shutdown == SHUTDOWN_NONE &&
		    a->wanted == APP_RUN && a->target_len > a->rollout.old_len && !a->scaled &&
		    a->generation->shared_workers == 0 && !schedule_is_set(a->generation))
			wrong(s, "a failed rollout keeps slots that it added");
		s->began_now[i] = s->failed_now[i] = s->fewer_now[i] = false;
	}
	s->answered_now = false;
}

/* --- a step -------------------------------------------------------------------------------- */

/* More deaths before ready within the window than restart_limit means that nobody gave up. */
static void
note_boot_death(struct sim *s, struct slot_watch *watch, const struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;
	/* The core may have forgotten one when it had no memory for so many. */
	unsigned most = conf->restart_limit + (conf->restart_limit > BOOT_BUDGET_FEW);

	if (watch->generation != w->generation->number)
		watch->deaths_len = 0;
	watch->generation = w->generation->number;
	if (watch->deaths_len == DEATHS_MAX)
		memmove(watch->deaths, watch->deaths + 1, --watch->deaths_len * sizeof(uint64_t));
	watch->deaths[watch->deaths_len++] = s->now;
	if (conf->restart_limit > 0 && watch->deaths_len > most &&
	    s->now - watch->deaths[watch->deaths_len - 1 - most] <= conf->restart_window_ms * MS)
		wrong(s, "more deaths before ready than restart_limit allows");
}

/* One death more than crash_limit within its time means that nobody gave up. */
static void
note_crash(struct sim *s, const struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;
	struct crash_watch *c = &s->crashes[app_index(s, w->app->name)][w->slot->index];

	if (c->generation != w->generation->number)
		c->len = 0;
	c->generation = w->generation->number;
	if (c->len == CRASHES_MAX)
		memmove(c->at, c->at + 1, --c->len * sizeof(uint64_t));
	c->at[c->len++] = s->now;
	if (conf->crash_limit > 0 && c->len > conf->crash_limit &&
	    s->now - c->at[c->len - 1 - conf->crash_limit] <= conf->crash_window_ms * MS)
		wrong(s, "more deaths than crash_limit allows");
}

/* Returns true if the app accepted clients while the worker was ready. */
static bool
has_served(struct sim *s, const struct worker *w)
{
	return w->ready_us != 0 && s->accepted_at[app_index(s, w->app->name)] >= w->ready_us;
}

/* A death within min_uptime, which waits like one before ready. */
static bool
dies_early(struct sim *s, const struct worker *w, const struct event *ev)
{
	return w->ready_us != 0 && w->operator_signal == 0 && ev->exited.end.signal != SIGKILL &&
	       !has_served(s, w) &&
	       s->now - w->ready_us < w->generation->conf->min_uptime_ms * MS;
}

static void
note_death(struct sim *s, const struct event *ev)
{
	for (int i = s->procs_len - 1; i >= 0; i--) {
		struct proc *p = &s->procs[i];
		const struct worker *w = core_find_worker(s->core, ev->worker);
		struct slot_watch *watch;

		if (p->worker != ev->worker)
			continue;
		p->ended = ev->exited.left > 0;
		p->alive = p->ended;
		if (!w || w->cause != CAUSE_NONE || w->state == WORKER_PARKED ||
		    w->slot->current != w || w->slot->next || /* which takes its place at once */
		    w->app->rollout.state != ROLLOUT_NONE || !(watch = watch_of(s, w)))
			return;
		if (!w->slot->spare)
			note_crash(s, w);
		if (w->ready_us != 0 && !dies_early(s, w, ev))
			return;
		watch->boot_death_at = s->now;
		if (w->ready_us == 0)
			note_boot_death(s, watch, w);
		else
			watch->generation = w->generation->number;
		watch->least_delay_us = p->launch->conf.restart_delay_ms * MS;
		return;
	}
}

/* An operator's word, perhaps one that waited in the queue, starts a slot whatever its past is; so
 * does the end of a rollout that failed. */
static void
forgive_started(struct sim *s, const struct action *a)
{
	int app = app_index(s, a->app);

	if (a->kind == ACTION_TRANSITION && !a->transition.of_worker &&
	    a->transition.to == SLOT_STARTING && app >= 0 && a->slot >= 0 && a->slot < 64 &&
	    is_asked_for(a->text)) {
		s->watch[app][a->slot] = (struct slot_watch){0};
		s->crashes[app][a->slot].len = 0;
		s->early[app][a->slot].to_us = 0;
		memset(s->spare_watch[app], 0, sizeof(s->spare_watch[app]));
		if (strcmp(a->text, "start") == 0 || strcmp(a->text, "restart") == 0 ||
		    strcmp(a->text, "reload") == 0)
			s->listened[app][a->slot] = NULL;
	}
	/* The operation "start" may have waited in the queue. */
	if (a->kind == ACTION_TRANSITION && app >= 0 && strcmp(a->text, "tried again") == 0)
		memset(s->spare_watch[app], 0, sizeof(s->spare_watch[app]));
	/* A start that found no memory says so in place of who asked for it. */
	if (a->kind == ACTION_TRANSITION && !a->transition.of_worker && app >= 0 && a->slot >= 0 &&
	    a->slot < 64 && a->transition.from == SLOT_RESTING && a->transition.to == SLOT_BACKOFF)
		s->listened[app][a->slot] = NULL;
	if (app >= 0 && (a->kind == ACTION_VERIFY ||
	                    (a->kind == ACTION_NOTE && a->note.kind == NOTE_ROLLOUT_FAILED))) {
		memset(s->watch[app], 0, sizeof(s->watch[app]));
		memset(s->spare_watch[app], 0, sizeof(s->spare_watch[app]));
		memset(s->crashes[app], 0, sizeof(s->crashes[app]));
		memset(s->early[app], 0, sizeof(s->early[app]));
	}
}

/* Once it was parked its deaths count otherwise. */
static void
note_parked(struct sim *s, worker_id worker)
{
	const struct worker *w = core_find_worker(s->core, worker);
	struct slot_watch *watch = w && w->state == WORKER_PARKED ? watch_of(s, w) : NULL;

	if (watch)
		*watch = (struct slot_watch){0};
}

static bool
is_final(const struct event *ev, const struct conf_app *conf)
{
	return ev->exited.end.code == 42 || ev->exited.left_lives || conf->restart == RESTART_NEVER ||
	       (conf->restart == RESTART_ON_FAILURE && ev->exited.end.code == 0);
}

/* Before a worker dies that served, and a spare is there. */
static void
expect_taker(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	const struct slot *t = w ? w->slot : NULL;
	const struct worker *spare;

	if (!w || t->spare || t->current != w || w->ready_us == 0 || w->pid == 0 ||
	    w->app->wanted != APP_RUN || t->index >= w->app->target_len || t->drained ||
	    (t->next && is_final(ev, w->generation->conf)) ||
	    backoff_is_over(&t->backoff, w->generation->conf, s->now)) /* crash_limit */
		return;
	for (unsigned i = 0; i < w->app->spares_len; i++) {
		spare = w->app->spares[i]->current;
		if (spare && spare->state == WORKER_PARKED && spare->generation == w->generation)
			s->taker = (struct worker_watch){w->app->name, t->index, t->seat,
			    w->generation->number, is_final(ev, spare->generation->conf), false};
	}
	for (w = t->leaving; w; w = w->next_leaving)
		s->taker.read |= w->seat == t->seat && w->state == WORKER_DRAINING;
}

static void
judge_taker(struct sim *s)
{
	const struct app *a = s->taker.app ? core_find_app(s->core, s->taker.app) : NULL;
	const struct worker *w;

	if (!a || s->taker.slot >= a->target_len)
		return; /* the same step removed the slot, to make room in a shortage */
	w = s->taker.slot < a->slots_len ? a->slots[s->taker.slot]->current : NULL;
	if (s->taker.final) {
		/* A run of a schedule may have waited for the end of the last one. */
		if (w && w->promoted && !is_asked_for(w->slot->reason))
			wrong(s, "a spare took the place of one that nobody shall follow");
		return;
	}
	if (!w || !w->promoted || w->generation->number != s->taker.generation)
		wrong(s, "a spare was there, and did not take the place of one that died");
	else if (w->seat != s->taker.seat && !s->taker.read && !a->shares)
		/* Where neighbours share sockets, it joins one, and the master gives away what is left. */
		wrong(s, "a spare took over, but not what waits at the socket");
	s->cov->spares_took++;
	s->cov->spares_took_beside_next += w && w->slot->next;
}

static void
note_watched(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	/* It closes its sockets itself, so that nobody can wait for it there. */
	bool stops = ev->kind == EVENT_STOPPING && w && w->state == WORKER_DRAINING;

	for (int i = 0; i < s->procs_len; i++) {
		struct proc *p = &s->procs[i];

		p->stops |= p->worker == ev->worker && ev->kind == EVENT_STOPPING;
		p->emptied |= p->worker == ev->worker && (stops || ev->kind == EVENT_EMPTIED);
		p->quiet |= p->worker == ev->worker && (stops || ev->kind == EVENT_QUIET);
	}
}

static void
note_word(struct sim *s, const struct event *ev)
{
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].worker == ev->worker)
			s->procs[i].said_us = s->now;
}

static void
forgive_silence(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		struct proc *p = &s->procs[i];
		const struct worker *w = core_find_worker(s->core, p->worker);

		if (w && p->said_us != 0 && w->interval_us != 0)
			p->said_us = late_from(p, w) - w->interval_us + s->now - s->stepped_at;
	}
}

/* Each says again in time what it has to say; one that stalls says it when it is over. */
static void
check_silence(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (w && (w->state == WORKER_READY || w->state == WORKER_STALLED) &&
		    s->now > late_from(p, w))
			wrong(s, "a silent worker is left alone");
	}
}

static void
note_listen(struct sim *s, const struct event *ev)
{
	for (int i = s->procs_len - 1; i >= 0; i--) {
		struct proc *p = &s->procs[i];

		p->asked |= p->worker == ev->worker && ev->kind == EVENT_ASKED;
		p->deaf |= p->worker == ev->worker && ev->kind == EVENT_CHANNEL_CLOSED;
		if (p->worker == ev->worker && ev->kind == EVENT_LISTENS) {
			const struct worker *w = core_find_worker(s->core, ev->worker);

			p->listens = true;
			p->listens_late =
			    w && s->now > w->spawned_us + p->launch->conf.ready_timeout_ms * MS;
		}
	}
}

/* Returns true if a rollout has told the worker to go: it may have waited for memory, and goes on. */
static bool
is_replaced(const struct sim *s, worker_id worker)
{
	const struct worker *w = core_find_worker(s->core, worker);

	return w && w->cause == CAUSE_RELOAD;
}

/* The master directs the output before the core gets the event. accepted: the core has its memory. */
static void
direct_output(struct sim *s, const struct event *ev, bool accepted)
{
	size_t len = ev->kind == EVENT_CONFIGURE ? ev->configure.len : 1;
	const struct core_target *t =
	    ev->kind == EVENT_CONFIGURE ? ev->configure.targets : &ev->target;

	if (ev->kind != EVENT_CONFIGURE && ev->kind != EVENT_RELOAD && ev->kind != EVENT_RESTART)
		return;
	for (size_t i = 0; i < len; i++) {
		int app = app_index(s, t[i].conf->name);

		if (app >= 0)
			s->output[app] = accepted ? cookie(s, t[i].launch) : NULL;
	}
}

/* What has to hold after a step about one worker. */
struct outlook {
	const struct app *app; /* NULL: nothing */
	const struct generation *refuted; /* its rollout has to fail */
	uint64_t restart_by; /* the slot waits no longer than this; 0 = it may */
	unsigned slot;
};

/* Before a step: a canary that is ill fails its rollout, and a worker that served is soon replaced. */
static struct outlook
look_ahead(struct sim *s, const struct event *ev)
{
	const struct worker *w = core_find_worker(s->core, ev->worker);
	struct outlook o = {0};

	for (int i = 0; i < s->procs_len; i++) {
		const struct worker *x =
		    s->procs[i].alive ? core_find_worker(s->core, s->procs[i].worker) : NULL;

		s->procs[i].stood_by = x && x->standby && x->step == LEAVE_DELAY && !x->mute &&
		                       x->generation == x->slot->before;
	}
	if (!w || w->slot->spare || w->slot->current != w || w->app->wanted != APP_RUN)
		return o;
	o = (struct outlook){.app = w->app, .slot = w->slot->index};
	if (ev->kind == EVENT_PROBED && ev->probed.kind == PROBE_HEALTH && !ev->probed.ok &&
	    !ev->probed.unknown && w->state == WORKER_READY && w->generation == w->app->rollout.to &&
	    (w->app->rollout.hold == HOLD_RUNS || w->app->rollout.hold == HOLD_PROOF) &&
	    w->app->rollout.state == ROLLOUT_FORWARD)
		o.refuted = w->generation;
	if (ev->kind == EVENT_EXITED && has_served(s, w) && w->app->accepted_us >= w->ready_us &&
	    !w->app->ops && !schedule_is_set(w->generation))
		o.restart_by = s->now + w->generation->conf->restart_delay_ms * MS;
	return o;
}

static void
judge_outlook(struct sim *s, const struct outlook *o)
{
	const struct slot *slot =
	    o->restart_by > 0 && o->slot < o->app->slots_len ? o->app->slots[o->slot] : NULL;

	if (o->refuted && o->app->rollout.state == ROLLOUT_FORWARD &&
	    o->app->rollout.to == o->refuted && !s->failed_now[app_index(s, o->app->name)])
		wrong(s, "a rollout continues after one of its first workers failed a probe");
	if (slot && slot->state == SLOT_BACKOFF && !slot->blocked &&
	    !strstr(slot->reason, "out of memory") && slot->timer.due_us > o->restart_by)
		wrong(s, "a slot that was serving clients waits long for its next worker");
	for (int i = 0; i < s->procs_len; i++) {
		const struct worker *w =
		    s->procs[i].stood_by ? core_find_worker(s->core, s->procs[i].worker) : NULL;

		if (w && w->cause == CAUSE_RELOAD && !w->app->ops && w->app->wanted == APP_RUN &&
		    s->failed_now[app_index(s, w->app->name)] && w->slot->index < w->app->target_len)
			wrong(s, "a rollout failed, and a worker on standby did not get its slot back");
	}
}

static void
step(struct sim *s, struct event *ev)
{
	struct outlook outlook = look_ahead(s, ev);
	int rc, tries = 0;

	if (s->stood_still)
		forgive_silence(s);
	s->stepped_at = s->now;
	if ((ev->kind == EVENT_ALIVE && ev->alive.unasked) || ev->kind == EVENT_INTERVAL)
		note_word(s, ev);

	say(s, "%s %s w%u r%u", event_kind_to_string(ev->kind), ev->app ? ev->app : "", ev->worker,
	    ev->request);
	s->taker.app = NULL;
	memset(s->left_now, 0, sizeof(s->left_now));
	s->event = ev->kind;
	if (ev->kind == EVENT_ASKED || ev->kind == EVENT_CHANNEL_CLOSED ||
	    (ev->kind == EVENT_LISTENS && !ev->listens.inherited))
		note_listen(s, ev);
	if (ev->kind == EVENT_EXITED) {
		note_death(s, ev);
		expect_taker(s, ev);
	}
	if (ev->kind == EVENT_EMPTIED || ev->kind == EVENT_QUIET || ev->kind == EVENT_STOPPING)
		note_watched(s, ev);
	note_jobs(s, ev);
	s->actions.len = 0;
	direct_output(s, ev, true);
	if (!s->calm && chance(s, s->short_of_memory ? 30 : 1))
		mem_fail_at(1 + rnd(s, 4), 1 + rnd(s, 3));
	/* A reload that begins, and finds no memory for some of its workers. */
	if (s->rare && !s->calm && ev->kind == EVENT_RELOAD)
		mem_fail_at(4 + rnd_aside(s, 6), 1 + rnd_aside(s, 2));
	if (s->rare && !s->calm && rnd_aside(s, 300) == 0)
		s->famine_to = s->now + rnd_aside(s, 5000) * MS;
	if (!s->calm && s->now < s->famine_to)
		mem_fail_at(1, ULONG_MAX);
	do {
		rc = core_step(s->core, s->now, ev, &s->actions);
		mem_fail_at(0, 0);
	} while (rc == -ENOMEM && ev->request == 0 && tries++ < 3 && ev->kind != EVENT_CONFIGURE &&
	         ev->kind != EVENT_RELOAD && ev->kind != EVENT_RESTART);
	if (rc != 0 && (ev->kind == EVENT_RELOAD || ev->kind == EVENT_RESTART))
		cookie(s, ev->target.launch)->live = false;
	if (rc != 0 && ev->kind == EVENT_CONFIGURE)
		for (size_t i = 0; i < ev->configure.len; i++)
			cookie(s, ev->configure.targets[i].launch)->live = false;
	if (rc != 0)
		direct_output(s, ev, false);
	if (rc != 0 && ev->request != 0)
		s->answered[ev->request % REQUESTS_MAX] = true; /* the caller was told */
	s->cov->steps++;
	for (size_t i = 0; i < s->actions.len; i++) {
		forgive_started(s, &s->actions.items[i]);
		forget_runs(s, &s->actions.items[i]);
	}
	for (size_t i = 0; i < s->actions.len; i++) {
		struct action a = s->actions.items[i];

		if (s->stood_still && a.kind == ACTION_SIGNAL && !is_replaced(s, a.worker))
			wrong(s, "workers pay for a standstill of the master");
		perform(s, &a);
	}
	if (ev->kind == EVENT_ASKED)
		note_parked(s, ev->worker);
	if (!s->ended) {
		judge_taker(s);
		judge_outlook(s, &outlook);
		check_world(s);
		check_silence(s);
	}
	if (ev->kind == EVENT_VERIFIED && !ev->verified.intact && !s->ended) {
		const struct app *a = core_find_app(s->core, ev->app);

		if (a && a->rollout.state == ROLLOUT_BACK)
			wrong(s, "a rollout goes back to files that were changed in place");
	}
}

/* --- the wall clock ------------------------------------------------------------------------ */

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

/* Returns when the wall clock shows the time that the core waits for. */
static uint64_t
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

static void
tell_time(struct sim *s)
{
	struct event ev = {.kind = EVENT_CLOCK};
	const struct app *due[APPS_MAX] = {0};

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
	if (core_next_alarm(s->core) <= ev.clock.wall_s && !has_answered(s))
		wrong(s, "the next time of a schedule has passed already");
}

/* The machine is suspended for a while, or somebody sets its clock by less than cron(8) calls a
 * correction, or by more. */
static void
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

/* --- operators ----------------------------------------------------------------------------- */

static request_id
next_request(struct sim *s)
{
	if (s->asked + 1 >= REQUESTS_MAX)
		return 0;
	s->answered[++s->asked] = false;
	return s->asked;
}

static bool
fill_target(struct sim *s, struct core_target *t, const char *name)
{
	struct launch *l = launch_new(s, name);
	int app = app_index(s, name);

	if (!l)
		return false;
	*t = (struct core_target){.launch = l, .conf = &l->conf};
	t->workers = chance(s, 90) ? 1 + rnd(s, 5) : 0;
	t->steered = app >= 0 && s->steered[app];
	t->node = l->node;
	t->intercepted = l->adhoc;
	t->may_move = l->may_move;
	t->offered = l->offered = l->offered && l->adhoc;
	t->same_ports = chance(s, 80);
	if (s->room == 0 && chance(s, 15)) {
		t->canary = 1 + rnd(s, 3);
		t->hold_ms = 1 + rnd(s, 4000);
	}
	if (s->room == 0 && !l->conf.schedule.text && t->workers > 0 && chance(s, 15))
		t->most_workers = t->workers + 1 + rnd(s, 4);
	if (l->adhoc && !l->conf.schedule.text && t->workers > 0 && chance(s, 60)) {
		t->shared_workers = t->workers;
		t->workers = 1;
	}
	return true;
}

static void
forgive_all(struct sim *s)
{
	memset(s->watch, 0, sizeof(s->watch));
	memset(s->crashes, 0, sizeof(s->crashes));
	memset(s->early, 0, sizeof(s->early));
	memset(s->spare_watch, 0, sizeof(s->spare_watch));
}

/* Returns true if the configuration keeps the app as it runs, as `brood apply` does. */
static bool
is_kept(struct sim *s, unsigned app)
{
	const struct app *a = core_find_app(s->core, s->names[app]);

	return a && a->wanted != APP_GO && chance(s, 20);
}

/* A whole configuration. Apps that it keeps do not notice it. */
static void
configure(struct sim *s)
{
	struct core_target targets[APPS_MAX];
	const char *kept[APPS_MAX];
	unsigned numbers[APPS_MAX] = {0};
	struct event ev = {.kind = EVENT_CONFIGURE, .request = next_request(s)};
	size_t n = 0;

	for (unsigned i = 0; i < s->apps; i++) {
		if (is_kept(s, i)) {
			numbers[i] = core_find_app(s->core, s->names[i])->last_number;
			kept[ev.configure.kept_len++] = s->names[i];
		} else if (chance(s, 85) || (n == 0 && i + 1 == s->apps)) {
			if (fill_target(s, &targets[n], s->names[i]))
				targets[n++].rests = s->rare && rnd_aside(s, 4) == 0;
		}
	}
	ev.configure.targets = targets;
	ev.configure.len = n;
	ev.configure.kept = kept;
	step(s, &ev);
	for (size_t i = 0; i < ev.configure.kept_len && !s->ended; i++) {
		const struct app *a = core_find_app(s->core, kept[i]);

		if (!a || a->wanted == APP_GO || a->last_number != numbers[app_index(s, kept[i])])
			wrong(s, "a configuration changes an app that it keeps");
	}
}

static void
operate(struct sim *s)
{
	static const enum event_kind kinds[] = {EVENT_RELOAD, EVENT_RELOAD, EVENT_RELOAD,
	    EVENT_RESTART, EVENT_START, EVENT_STOP, EVENT_SCALE, EVENT_SCALE, EVENT_KILL,
	    EVENT_KILL, EVENT_SIGNAL, EVENT_DRAIN, EVENT_RESUME, EVENT_RUN, EVENT_ROLLBACK};
	struct event ev = {.kind = kinds[rnd(s, 15)]};

	forgive_all(s);
	for (unsigned i = 0; i < APPS_MAX; i++)
		if (ev.kind != EVENT_RELOAD)
			disturb(s, (int)i);
	if (chance(s, 25)) {
		configure(s);
		return;
	}
	ev.app = chance(s, 98) ? s->names[rnd(s, s->apps)] : "nobody";
	switch (ev.kind) {
	case EVENT_RELOAD:
	case EVENT_RESTART:
		if (!fill_target(s, &ev.target, ev.app))
			return;
		break;
	case EVENT_SCALE:
		ev.scale.workers = rnd(s, 7);
		break;
	case EVENT_KILL:
		ev.kill.slot = rnd(s, 8);
		ev.kill.signal = chance(s, 50) ? SIGKILL : SIGTERM;
		break;
	case EVENT_SIGNAL:
		ev.signal.signal = SIGTERM;
		break;
	case EVENT_DRAIN:
	case EVENT_RESUME:
		ev.drain.slot = chance(s, 50) ? -1 : (int)rnd(s, 5);
		if (chance(s, 20))
			ev.app = NULL;
		break;
	default:
		break;
	}
	if (ev.kind == EVENT_RUN)
		memset(s->time_run, 0, sizeof(s->time_run));
	ev.request = next_request(s);
	step(s, &ev);
	if (ev.kind == EVENT_RUN)
		memset(s->time_run, 0, sizeof(s->time_run));
}

/* Operators, or scripts of theirs, who don't wait for an answer. */
static void
operate_in_a_hurry(struct sim *s)
{
	for (unsigned n = rnd_aside(s, 30); n > 0 && !s->ended && !s->wrong; n--)
		operate(s);
}

/* --- a life -------------------------------------------------------------------------------- */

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

/* A millisecond of traffic: connections come where they are steered to, and are taken where
 * somebody takes them; then the master looks. */
static void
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
			if (is_read(s, a, i, k) && chance(s, 90))
				s->queue[app][i][k] = 0;
			if (s->queue[app][i][k] < s->queue_told[app][i][k])
				s->accepted_at[app] = s->now;
			s->queue_told[app][i][k] = s->queue[app][i][k];
			items[ev.queues.len++] = (struct queue_sample){
			    .slot = i, .seat = k, .len = s->queue[app][i][k], .limit = 32};
		}
	}
	ev.queues.items = items;
	step(s, &ev);
	ev.queues.items = NULL;
	ev.queues.len = 0;
	if (s->now < s->traffic_to[app])
		plan(s, (1 + rnd(s, 3)) * MS, &ev, -1);
}

/* Tells the core the memory of the workers: most use little, some too much. */
static void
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

/* Some of an app's time has traffic. */
static void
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

/* Returns true if the event can come from a process that an ended worker left behind, since such a
 * process may still have the worker's channel. */
static bool
can_come_from_left(enum event_kind kind)
{
	return kind == EVENT_GONE || kind == EVENT_READY || kind == EVENT_SPOKE ||
	       kind == EVENT_STOPPING || kind == EVENT_REPLACE || kind == EVENT_CHANNEL_CLOSED ||
	       kind == EVENT_EPOLLSET || kind == EVENT_ASKED;
}

/* Lets things happen until `until`, or until the master ended. */
static void
run_until(struct sim *s, uint64_t until)
{
	while (!s->ended && !s->wrong) {
		uint64_t due = core_next_deadline(s->core);
		uint64_t at = s->agenda_len ? s->agenda[0].at : CORE_NO_DEADLINE;
		uint64_t alarm = alarm_at(s);
		struct event tick = {.kind = EVENT_TIME};

		if (due < at)
			at = due;
		if (alarm < at)
			at = alarm;
		if (at > until) {
			if (until != CORE_NO_DEADLINE && until > s->now)
				s->now = until;
			return;
		}
		/* From a moment at which nothing was due, so that nothing may come of it. */
		bool sleeps = at > s->now;

		if (sleeps)
			s->now = at;
		if (alarm <= s->now) {
			tell_time(s);
			continue;
		}
		if (s->agenda_len == 0 || s->agenda[0].at > s->now) {
			if (sleeps && !s->calm && chance(s, 1)) {
				s->now += (3 + rnd(s, 60)) * SEC; /* SIGSTOP, suspended VM */
				forgive_all(s);
				s->stood_still = s->stood = true;
				memset(s->time_run, 0, sizeof(s->time_run));
			}
			step(s, &tick);
			s->stood_still = false;
			continue;
		}
		struct planned p = take_first(s);

		if (p.ev.kind == EVENT_QUEUES) {
			look_at_queues(s, p.ev.app);
			continue;
		}
		if (p.ev.kind == EVENT_MEMORY) {
			tell_memory(s);
			continue;
		}

		if (p.ev.kind == EVENT_COMMAND_ENDED && !take_command_end(s, &p.ev))
			continue;
		if (p.proc >= 0 && !s->procs[p.proc].alive)
			continue;
		if (p.proc >= 0 && s->procs[p.proc].ended && !can_come_from_left(p.ev.kind))
			continue;
		if (p.ev.kind == EVENT_GONE)
			s->procs[p.proc].alive = false;
		if (p.ev.kind == EVENT_ASKED && s->procs[p.proc].deaf)
			continue;
		if (p.ev.kind == EVENT_SPAWNED) {
			step(s, &p.ev);
			if (s->procs[p.proc].alive)
				plan_life(s, p.proc);
			continue;
		}
		if (p.ev.kind == EVENT_ALIVE && p.ev.alive.unasked) {
			struct proc *speaker = &s->procs[p.proc];

			if (is_stalled(s, speaker)) {
				plan(s, speaker->stalls_to - s->now, &p.ev, p.proc);
				continue;
			}
			plan(s, speaker->word_us, &p.ev, p.proc);
		}
		step(s, &p.ev);
	}
}

/* Asks for one worker of the app. Returns the request, or 0 if there was nothing to ask. */
static request_id
ask_for_one(struct sim *s, int i, enum event_kind kind)
{
	struct event ev = {.kind = kind, .app = s->names[i]};
	const struct app *a = core_find_app(s->core, ev.app);

	if (!a || a->wanted == APP_GO || (a->wanted == APP_REST && !a->ops) || s->ended || s->wrong)
		return 0;
	disturb(s, i);
	if (kind == EVENT_SCALE) {
		ev.scale.workers = 1;
	} else {
		if (!fill_target(s, &ev.target, ev.app))
			return 0;
		ev.target.workers = 1;
		ev.target.shared_workers = 0;
	}
	ev.request = next_request(s);
	step(s, &ev);
	return ev.request;
}

static bool
waits_for_room(const struct app *a)
{
	for (unsigned i = 0; a && i < a->slots_len; i++)
		if (a->slots[i]->current && a->slots[i]->current->spawn_failures > 0)
			return true;
	return false;
}

/* Asks for one worker of each app. Returns false if an app still waits for room when all timeouts are
 * over. */
static bool
is_way_out(struct sim *s, enum event_kind kind)
{
	const uint64_t bound = 300 * SEC; /* what was asked for before fails or ends by its timeouts */
	request_id asked[APPS_MAX];

	for (unsigned i = 0; i < s->apps; i++)
		asked[i] = ask_for_one(s, (int)i, kind);
	run_until(s, s->now + bound);
	for (unsigned i = 0; i < s->apps && !s->ended; i++)
		if (asked[i] != 0 && !s->answered[asked[i]] &&
		    waits_for_room(core_find_app(s->core, s->names[i])))
			return false;
	return true;
}

/* Where the system has no room for all workers, an operator who asks for fewer of them gets them,
 * whatever was asked for before: by a new configuration, or by scaling. A reload that fails, since others
 * have the room at that time, takes its old workers back, so it is asked for again. */
static void
find_way_out(struct sim *s)
{
	enum event_kind kind = chance(s, 50) ? EVENT_SCALE : EVENT_RELOAD;

	s->calm = true;
	forgive_all(s);
	for (int i = 0; i < 3 && !s->ended; i++)
		if (is_way_out(s, kind))
			return;
	if (!s->ended)
		wrong(s, "fewer workers were asked for in a shortage, and it never ended");
}

/* Returns true if the first operation of the app may take for ever: a slot of it, or the app that it comes after,
 * is tried again and again. */
static bool
may_last(const struct app *a)
{
	for (unsigned i = 0; i < a->target_len; i++)
		if (a->slots[i]->state == SLOT_BACKOFF || a->slots[i]->state == SLOT_STARTING)
			return a->rollout.state == ROLLOUT_NONE;
	return a->ordered;
}

/* A worker that was told to go is gone within its timeouts, and those of the workers that share its socket. */
static void
check_leaving(struct sim *s)
{
	for (int i = 0; i < s->procs_len; i++) {
		const struct proc *p = &s->procs[i];
		const struct worker *w = p->alive ? core_find_worker(s->core, p->worker) : NULL;

		if (w && w->cause != CAUSE_NONE && !p->unkillable &&
		    w->since_us + 60 * SEC < s->now) {
			say(s, "worker %u of %s has left for %.0f s", w->id, w->app->name,
			    (double)(s->now - w->since_us) / 1e6);
			wrong(s, "a worker was told to go, and never goes");
		}
	}
}

/* When operators and the system are quiet, each operation ends within the timeouts of its app. */
static void
wait_for_operations(struct sim *s)
{
	s->calm = true;
	/* Programs that crash all the time use up the simulator's processes. */
	for (int i = 0; i < 30 && s->procs_len < PROCS_MAX / 2; i++)
		run_until(s, s->now + 10 * SEC);
	if (s->ended || s->wrong || s->procs_len >= PROCS_MAX / 2)
		return;
	check_leaving(s);
	for (const struct app *a = s->core->apps; a; a = a->next) {
		/* The load may have asked for fewer workers just now; check_leaving() bounds that. */
		if (!a->ops || may_last(a) || (a->ops->automatic && !a->ops->next))
			continue;
		say(s, "%s: operation %d, %s, rollout %s", a->name, (int)a->ops->kind,
		    a->ops->running ? "running" : "waiting",
		    rollout_state_to_string(a->rollout.state));
		for (unsigned i = 0; i < a->slots_len; i++)
			say(s, "    %s.%u: %s: %s", a->name, i,
			    slot_state_to_string(a->slots[i]->state), a->slots[i]->reason);
		wrong(s, "an operation never ends");
	}
}

/* Nobody may be left waiting, no cookie lost, no process alive. */
static void
check_end(struct sim *s)
{
	unsigned unkillable = 0;

	if (!s->ended) {
		wrong(s, "the master was told to stop and did not end");
		return;
	}
	for (request_id r = 1; r <= s->asked; r++)
		if (!s->answered[r]) {
			say(s, "request %u", r);
			wrong(s, "a request was never answered");
		}
	for (int i = 0; i < s->procs_len; i++) {
		if (s->procs[i].alive && !s->procs[i].unkillable) {
			say(s, "worker %u pid %d", s->procs[i].worker, (int)s->procs[i].pid);
			wrong(s, "a process is left after the end");
		}
		unkillable += s->procs[i].alive;
	}
	for (unsigned i = 0; i < APPS_MAX; i++)
		if (s->commands[i].of)
			wrong(s, "a release command is left after the end");
	if (unkillable > 0 && s->exit_code != 71)
		wrong(s, "an unkillable process is left and the exit code does not show it");
}

/* Returns how many apps may stop later than others. */
static unsigned
count_ordered(const struct sim *s)
{
	unsigned n = 0;

	for (const struct app *a = s->core->apps; a; a = a->next)
		n += a->generation && a->generation->conf->after;
	return n;
}

static void
stop_the_master(struct sim *s)
{
	/* The longest way out that any configuration of random_conf() allows: delay, drain or
	 * stop timeout with its grace, abort, KILL and the wait for it; plus slack for a fork that
	 * is under way. One worker's bound is everybody's: they leave side by side, but for the
	 * apps that wait for others. */
	const uint64_t bound = (2000 + 3000 + 1000 + 1000 + 1000 + CORE_KILL_WAIT_MS + 3000) * MS *
	                       (1 + count_ordered(s));
	struct event ev = {.kind = EVENT_SHUTDOWN};
	uint64_t begun;

	if (s->ended)
		return;
	s->calm = true;
	ev.request = next_request(s);
	ev.shutdown.mode = (enum shutdown_mode)(1 + rnd(s, 4));
	begun = s->now;
	step(s, &ev);
	if (chance(s, 30)) {
		run_until(s, s->now + rnd(s, 3000) * MS);
		ev.shutdown.mode = (enum shutdown_mode)(1 + rnd(s, 4));
		if (!s->ended && !s->wrong) {
			ev.request = next_request(s);
			step(s, &ev);
		}
	}
	run_until(s, begun + bound);
}

/* --- another master ------------------------------------------------------------------------ */

/* What the old master had under way for a worker ends with it. */
static void
forget_outcomes(struct sim *s)
{
	for (size_t i = 0; i < s->agenda_len; i++) {
		const struct event *ev = &s->agenda[i].ev;

		switch (ev->kind) {
		case EVENT_SPAWNED:
		case EVENT_SPAWN_FAILED:
		case EVENT_VERIFIED:
		case EVENT_COMMAND_ENDED:
		case EVENT_PROBED:
		case EVENT_BUSY:
		case EVENT_EMPTIED:
		case EVENT_QUIET:
		case EVENT_LOAD:
		case EVENT_MEMORY:
			s->agenda[i].ev = (struct event){.kind = EVENT_TIME};
			break;
		default:
			break;
		}
	}
}

static struct core_target
target_of(const struct generation *g)
{
	return (struct core_target){
	    .conf = g->conf,
	    .launch = g->launch,
	    .workers = g->workers,
	    .steered = g->steered,
	    .node = g->node,
	    .intercepted = g->intercepted,
	    .offered = g->offered,
	    .shared_workers = g->shared_workers,
	    .most_workers = g->most_workers,
	};
}

/* What the new core gets of an app. */
struct fdstore {
	struct inherited_app app;
	struct inherited_generation others[LAUNCHES_MAX];
	struct core_target targets[LAUNCHES_MAX];
	struct core_target own;
};

static void
add_generation(void *arg, const struct generation *g)
{
	struct fdstore *e = arg;
	size_t n = e->app.others_len;

	if (!e->own.conf)
		e->own = target_of(g);
	if (g->number == e->app.generation)
		return;
	for (size_t i = 0; i < n; i++)
		if (e->app.others[i].number == g->number)
			return;
	e->targets[n] = target_of(g);
	e->others[n] = (struct inherited_generation){g->number, g->released, &e->targets[n]};
	e->app.others_len++;
}

/* Describes the app for the new core, which gets its launches as well. */
static struct fdstore *
pass_on(struct sim *s, const struct app *a, bool killed, struct core_target *t)
{
	struct fdstore *e = calloc(1, sizeof(*e));

	if (inherited_describe(a, &e->app) != 0 || inherited_check(&e->app))
		wrong(s, "an app can't be described");
	e->app.others = e->others;
	if (killed)
		e->app.last_worker += PROCS_MAX; /* some may have come later */
	inherited_each_generation(a, add_generation, e);
	*t = e->own;
	t->inherited = &e->app;
	return e;
}

static void
keep_launch(struct sim *s, const struct core_target *t, bool released)
{
	struct launch *l = cookie(s, t->launch);

	l->live = true;
	l->released &= released;
	l->offered = t->offered;
	l->withdrawn &= !t->offered;
}

static void
keep_launches(struct sim *s, const struct fdstore *e, const struct core_target *t)
{
	keep_launch(s, t, e->app.released);
	for (size_t i = 0; i < e->app.others_len; i++)
		keep_launch(s, &e->targets[i], e->others[i].released);
}

static void
compare(struct sim *s, const struct inherited_app *x)
{
	const struct app *a = core_find_app(s->core, x->it.name);

	if (!a || a->wanted != x->it.wanted || a->target_len < x->it.target_len ||
	    a->alive != x->workers_len)
		wrong(s, "an app is not what it was under the master before");
	for (size_t i = 0; i < x->workers_len; i++) {
		const struct worker *w = core_find_worker(s->core, x->workers[i].it.id);

		if (!w || w->pid != x->workers[i].it.pid || w->cause != x->workers[i].it.cause)
			wrong(s, "a worker is not what it was under the master before");
	}
}

static const struct worker *
find_inherited(struct fdstore *const *apps, size_t len, worker_id worker)
{
	for (size_t i = 0; i < len; i++)
		for (size_t k = 0; k < apps[i]->app.workers_len; k++)
			if (apps[i]->app.workers[k].it.id == worker)
				return &apps[i]->app.workers[k].it;
	return NULL;
}

/* The new master ends processes that it knows nothing of, and notices which of its workers ended before it
 * came. Nobody waits for answers of the old one. */
static void
clean_up(struct sim *s, struct fdstore *const *apps, size_t len)
{
	for (int i = 0; i < s->procs_len; i++) {
		struct proc *p = &s->procs[i];
		const struct worker *w = find_inherited(apps, len, p->worker);

		/* A master that found nobody counts its workers from 1 again. */
		if (!w || (w->pid > 0 && w->pid != p->pid)) {
			p->alive = false;
			continue;
		}
		if (!w->keeps_time)
			p->said_us = 0;
		p->asked &= w->asked;
		p->answered &= w->answered;
		p->listens &= w->listens;
		p->set_given &= w->has_epollset;
		p->set_joined &= p->set_given && w->state != WORKER_STARTING;
		p->set_cut &= w->cause != CAUSE_NONE;
		p->cut &= w->cause != CAUSE_NONE;
		if (p->deaf && !w->mute) {
			const struct event closed = event_of(EVENT_CHANNEL_CLOSED, p->worker);

			p->deaf = false;
			plan(s, 1 * MS, &closed, i);
		}
		if (!p->alive || p->ended) {
			p->alive = true;
			p->ended = false;
			for (size_t k = 0; k < s->agenda_len; k++)
				if (s->agenda[k].proc == i && s->agenda[k].ev.kind == EVENT_GONE)
					s->agenda[k].ev = (struct event){.kind = EVENT_TIME};
			plan_exit(s, i, 1 * MS, 0, SIGKILL);
		}
	}
	for (size_t i = 0; i < s->agenda_len; i++)
		if (s->agenda[i].ev.worker != 0 &&
		    !find_inherited(apps, len, s->agenda[i].ev.worker))
			s->agenda[i].ev = (struct event){.kind = EVENT_TIME};
	for (request_id r = 1; r <= s->asked; r++)
		s->answered[r] = true;
	memset(s->commands, 0, sizeof(s->commands));
	for (unsigned i = 0; i < APPS_MAX; i++)
		for (unsigned k = 0; k < 64; k++)
			s->runs[i][k] = (struct run_watch){.served = s->runs[i][k].served};
	memset(
	    s->time_run, 0, sizeof(s->time_run)); /* a run that it knows nothing of begins again */
	memset(s->quiet_since_rollout, 0, sizeof(s->quiet_since_rollout));
	memset(s->listened, 0, sizeof(s->listened));
	memset(s->rollout_before, 0, sizeof(s->rollout_before));
	memset(s->ready_before, 0, sizeof(s->ready_before));
	s->stood = true; /* for what was due meanwhile */
	forgive_all(s);
}

/* The master is replaced by another: by an upgrade, which waits until nobody waits for it, or because it was
 * killed. Then the last description may be a little older. */
static void
succeed(struct sim *s, uint64_t seed, bool killed)
{
	struct fdstore *apps[APPS_MAX];
	struct core_target targets[APPS_MAX];
	struct event ev = {.kind = EVENT_CONFIGURE};
	enum conf_exit_when exit_when = s->core->exit_when;
	bool calm = s->calm;

	if (!killed && core_why_busy(s->core))
		return;
	say(s, "the master is %s", killed ? "killed" : "upgraded");
	for (const struct app *a = s->core->apps; a; a = a->next) {
		apps[ev.configure.len] = pass_on(s, a, killed, &targets[ev.configure.len]);
		ev.configure.len++;
	}
	if (killed && chance(s, 50))
		run_until(s, s->now + rnd(s, 100) * MS);
	if (s->ended) {
		for (size_t i = 0; i < ev.configure.len; i++) {
			inherited_done(&apps[i]->app);
			free(apps[i]);
		}
		return;
	}
	core_free(s->core);
	for (unsigned i = 0; i < s->launches_len; i++)
		s->launches[i]->live = false;
	for (size_t i = 0; i < ev.configure.len; i++)
		keep_launches(s, apps[i], &targets[i]);
	forget_outcomes(s);
	for (int i = 0; i < s->procs_len; i++)
		if (s->procs[i].said_us != 0)
			s->procs[i].said_us = s->now;
	if (killed)
		clean_up(s, apps, ev.configure.len);
	s->core = core_new(seed);
	core_set_exit_when(s->core, exit_when);
	ev.configure.targets = targets;
	s->calm = true; /* it can't go on without memory */
	step(s, &ev);
	s->calm = calm;
	s->cov->successions++;
	for (size_t i = 0; i < ev.configure.len; i++) {
		if (!s->ended && !killed)
			compare(s, &apps[i]->app);
		inherited_done(&apps[i]->app);
		free(apps[i]);
	}
}

const char *
sim_live(uint64_t seed, struct sim_coverage *cov, FILE *log)
{
	static const char *const names[APPS_MAX] = {"web", "api", "jobs"};
	struct sim *s = calloc(1, sizeof(*s));
	const char *what;
	unsigned acts;

	s->agenda = calloc(AGENDA_MAX, sizeof(*s->agenda));
	s->procs = calloc(PROCS_MAX + 1, sizeof(*s->procs));
	s->rng = seed * 0x2545f4914f6cdd1dull + 12345;
	s->aside_rng = seed;
	s->patient = seed % 16 == 0;
	s->now = 1000 * SEC;
	s->ahead_us = 1700000000 * (int64_t)SEC;
	s->cov = cov;
	s->log = log;
	s->apps = 1 + rnd(s, APPS_MAX);
	s->short_of_memory = chance(s, 10);
	s->room = seed % 10 == 7 ? 2 * s->apps + seed / 10 % 4 : 0;
	s->pairs = seed % 3 == 1;
	s->proves = seed % 7 < 3;
	s->migrates = chance(s, 50);
	s->limits = chance(s, 40);
	for (unsigned i = 0; i < APPS_MAX; i++)
		s->steered[i] = chance(s, 65), s->node[i] = chance(s, 40), s->tasks[i] = chance(s, 20);
	memcpy(s->names, names, sizeof(names));
	s->core = core_new(seed);
	core_set_exit_when(s->core, (enum conf_exit_when)rnd(s, 10) == 0
	                                ? EXIT_WHEN_ALL_EXITED
	                                : (enum conf_exit_when)rnd(s, 2));
	s->rare = seed % 25 == 6;
	for (unsigned i = 0; i < APPS_MAX; i++)
		s->tasks[i] |= s->rare && rnd_aside(s, 2) == 0;
	/* Without memory for a long list, the core may lose actions, as broodd/core/actionlist.c says. */
	if (s->rare && action_list_reserve(&s->actions, 4096) != 0)
		wrong(s, "the simulator has no memory");
	if (s->rare && rnd_aside(s, 3) == 0)
		core_set_start_patience(s->core, 1000 + rnd_aside(s, 10000));
	if (s->rare && rnd_aside(s, 5) == 0)
		core_set_exit_when(s->core, EXIT_WHEN_ANY_FAILED);
	configure(s);
	acts = rnd(s, 12);
	for (unsigned i = 0; i < acts && !s->ended && !s->wrong; i++) {
		begin_traffic(s);
		if (chance(s, 15))
			disturb_clock(s);
		run_until(s, s->now + rnd(s, chance(s, 30) ? 20 : s->patient ? 60000 : 12000) * MS);
		if (!s->ended && !s->wrong && seed % 4 == 3)
			succeed(s, seed + i, seed % 8 == 7);
		if (!s->ended && !s->wrong)
			operate(s);
		if (s->rare && rnd_aside(s, 5) == 0)
			operate_in_a_hurry(s);
	}
	if (!s->wrong && s->room > 0)
		find_way_out(s);
	else if (!s->wrong && !s->ended && rnd_aside(s, 3) == 0)
		wait_for_operations(s);
	if (!s->wrong)
		stop_the_master(s);
	if (!s->wrong)
		check_end(s);
	what = s->wrong;
	cov->lives++;
	core_free(s->core);
	action_list_done(&s->actions);
	for (unsigned i = 0; i < s->launches_len; i++)
		free(s->launches[i]);
	free(s->agenda);
	free(s->procs);
	free(s);
	return what;
}
