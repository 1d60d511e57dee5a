/*
 * core_support: a core with one app, whose events the test makes up: the app's configuration, the
 * events that tests of the core have in common, and the actions that the last one led to.
 */
#ifndef BROOD_TESTS_UNIT_CORE_SUPPORT_H
#define BROOD_TESTS_UNIT_CORE_SUPPORT_H

#include <check.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "broodd/core/model/cluster.h"
#include "run_suite.h"

#define MS  1000ull
#define SEC 1000000ull

static struct core *core;
static struct action_list actions; /* of the last event */
static uint64_t now;
static struct conf_app conf;
static struct event cpu_sample; /* how starting workers have spent their time; idle by default */
static struct event weight; /* of a worker, and the free memory; unknown by default */
static int cookies[16]; /* launches: only their addresses matter */

/* --- the fixture: setup() of a program calls this first, and then configures what it is about - */

static inline void
core_support_setup(void)
{
	now = 100 * SEC;
	core = core_new(1);
	cpu_sample = (struct event){.kind = EVENT_SAMPLED};
	weight = (struct event){.kind = EVENT_WEIGHED};
	memset(&conf, 0, sizeof(conf));
	conf.name = (char *)"web";
	conf.ready_timeout_ms = 10000;
	conf.stop_signal = SIGTERM;
	conf.abort_signal = SIGABRT;
	conf.stop_timeout_ms = 3000;
	conf.abort_timeout_ms = 500;
	conf.restart_delay_ms = 100;
	conf.restart_delay_max_ms = 1000;
	conf.restart_limit = 10;
	conf.restart_window_ms = 60000;
	conf.crash_burst = 5;
	conf.crash_refill_ms = 2000;
	conf.max_surge = 1;
	conf.max_generations = 2;
}

static inline void
teardown(void)
{
	core_free(core);
	action_list_done(&actions);
}

/* --- events ---------------------------------------------------------------------------------- */

/* Also answers each ACTION_SAMPLE with cpu_sample and each ACTION_WEIGH with weight, as the master does. */
static inline void
take(const struct event *ev)
{
	actions.len = 0;
	ck_assert_int_eq(core_step(core, now, ev, &actions), 0);
	for (size_t i = 0; i < actions.len; i++) {
		if (actions.items[i].kind == ACTION_WEIGH) {
			weight.app = core_find_app(core, actions.items[i].app)->name;
			ck_assert_int_eq(core_step(core, now, &weight, &actions), 0);
		}
		cpu_sample.worker = actions.items[i].worker;
		if (actions.items[i].kind == ACTION_SAMPLE)
			ck_assert_int_eq(core_step(core, now, &cpu_sample, &actions), 0);
	}
	ck_assert_ptr_null(core_check(core));
}

static inline void
simple(enum event_kind kind, worker_id w)
{
	struct event ev = {.kind = kind, .worker = w};

	take(&ev);
}

enum { STEERED = 1, NODE = 2, INTERCEPTED = 4 };

/* Returns the app's socket plan, given what its program and the machine allow (flags above). */
static inline struct socket_plan
plan_of(const struct conf_app *app, unsigned flags)
{
	const struct socket_context ctx = {
	    .take = flags & NODE ? TAKE_NODE : TAKE_FDS,
	    .can_intercept = flags & INTERCEPTED,
	    .can_steer = flags & STEERED,
	};

	return socket_plan_resolve(app, &ctx);
}

/* The same for `conf`, whose keys must be set by now. */
static inline struct socket_plan
plan_for(unsigned flags)
{
	return plan_of(&conf, flags);
}

/* The configuration has this app and no other; target: what it has beside conf and its launch. */
static inline void
configure_as(struct core_target target, int cookie, request_id request)
{
	struct event ev = {.kind = EVENT_CONFIGURE, .request = request};

	target.conf = &conf;
	target.launch = &cookies[cookie];
	target.release.number = target.release.code = target.release.place = (uint64_t)cookie + 1;
	ev.configure.targets = &target;
	ev.configure.len = 1;
	take(&ev);
}

static inline void
spawned(worker_id w)
{
	struct event ev = {.kind = EVENT_SPAWNED, .worker = w};

	ev.spawned.pid = (pid_t)(1000 + w);
	take(&ev);
}

static inline void
gets_ready(worker_id w, enum ready_by by)
{
	struct event ev = {.kind = EVENT_READY, .worker = w};

	ev.ready.by = by;
	take(&ev);
}

static inline void
probed(worker_id w, enum probe_kind kind, bool ok)
{
	struct event ev = {.kind = EVENT_PROBED, .worker = w};

	ev.probed.kind = kind;
	ev.probed.ok = ok;
	ev.probed.what = ok ? "200 OK" : "503 Service Unavailable";
	take(&ev);
}

static inline void
exited(worker_id w, int code, int sig)
{
	struct event ev = {.kind = EVENT_EXITED, .worker = w};

	ev.exited.end.code = sig ? -1 : code;
	ev.exited.end.signal = sig;
	take(&ev);
}

static inline void
shut_down(enum shutdown_mode mode)
{
	struct event ev = {.kind = EVENT_SHUTDOWN};

	ev.shutdown.mode = mode;
	take(&ev);
}

static inline void
later(uint64_t us)
{
	struct event ev = {.kind = EVENT_TIME};

	now += us;
	take(&ev);
}

/* --- actions --------------------------------------------------------------------------------- */

static inline const struct action *
find(enum action_kind kind)
{
	for (size_t i = 0; i < actions.len; i++)
		if (actions.items[i].kind == kind)
			return &actions.items[i];
	return NULL;
}

static inline unsigned
count(enum action_kind kind)
{
	unsigned n = 0;

	for (size_t i = 0; i < actions.len; i++)
		n += actions.items[i].kind == kind;
	return n;
}

static inline bool
has_note(enum note_kind kind)
{
	for (size_t i = 0; i < actions.len; i++)
		if (actions.items[i].kind == ACTION_NOTE && actions.items[i].note.kind == kind)
			return true;
	return false;
}

/* The table as text: "0.0 1.0" is slot.seat. */
static inline const char *
table(void)
{
	static char text[200];
	const struct steer_table *t = &core->apps->steer;
	size_t len = 0;

	text[0] = '\0';
	if (t->mode == STEER_HOLD)
		return "held off";
	for (unsigned i = 0; i < t->len; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%u.%u", i ? " " : "",
		    (unsigned)t->seats[i].slot, (unsigned)t->seats[i].seat);
	return text;
}

#endif
