/*
 * The rules for readiness. A sign is a report (NOTIFY_SOCKET, the channel, a descriptor), a listen(),
 * or an accepted test connection. The first row that matches a starting worker applies:
 *
 *   worker                             ready on              deadline       and then
 *   ---------------------------------  --------------------  -------------  --------------------
 *   a spare                            nothing; it parks     ready_timeout  fails
 *   ready = notify, channel or fd      that report           ready_timeout  fails
 *   ready = listening                  listen(), the channel ready_timeout  fails
 *   ready = tcp, http or exec          its probe (1)         ready_timeout  fails (2)
 *   ready = delay                      nothing               the delay      is ready
 *   ready = auto, and it
 *     replaces workers that reported   a report              ready_timeout  fails
 *     has an epoll set                 any sign              ready_timeout  fails
 *     will_acknowledge()               a report, listen()    ready_timeout  fails
 *     asks_to_listen, will_listen()    any sign              ready_timeout  fails
 *     shares a neighbor's socket       a report, listen()    pair.c         is ready if that serves
 *     is_testable() (3)                any sign              ready_timeout  fails (2)
 *     is anything else                 any sign              silence_ms()   is ready (4)
 *
 *   (1) Or any report, if it has an epoll set: such a worker accepts nothing before it is ready.
 *   (2) If the probe turns out to be impossible, it is ready CORE_ALIVE_READY_MS later.
 *   (3) Unless its only socket is the offered one, and nothing shows that the program wants that.
 *   (4) It gets more time while it keeps using the CPU (is_loading()).
 *
 * ready_assumed = yes turns "fails" into "is ready", except for a spare or a missing address.
 *
 * A sign is held back in startup.signs, and ready_recall() considers it again, while
 *   - the worker is a spare without a slot,
 *   - it is not yet known whether the program accepts on the offered socket (appkind_is_settled()),
 *   - the worker lacks an address that its predecessor listened on (appkind_missing()), or
 *   - a new release has yet to accept a connection (must_accept()).
 *
 * The first part of this file has the predicates, which change nothing. The rest applies them.
 */
#include "broodd/core/readiness.h"

#include <string.h>

#include "lib/util/units.h"
#include "broodd/core/actionlist.h"
#include "broodd/core/appkind.h"
#include "broodd/core/cluster.h"
#include "broodd/core/death.h"
#include "broodd/core/leave.h"
#include "broodd/core/pair.h"
#include "broodd/core/recycle.h"
#include "broodd/core/slot.h"
#include "broodd/core/stall.h"
#include "broodd/core/worker.h"

/* --- what counts ----------------------------------------------------------------------------- */

/* Returns true if `ready` accepts this sign of readiness. */
static bool
accepts_ready_by(const struct worker *w, enum ready_by by)
{
	switch (w->generation->conf->ready) {
	case READY_AUTO:
		return true;
	case READY_NOTIFY:
		return by == READY_BY_NOTIFY;
	case READY_CHANNEL:
		return by == READY_BY_CHANNEL;
	case READY_FD:
		return by == READY_BY_FD;
	case READY_DELAY:
		return by == READY_BY_TIME;
	/* A worker of the shared epoll set accepts nothing before it is ready, so its own report
	 * counts. */
	case READY_TCP:
		return by == READY_BY_ACCEPT || w->has_epollset;
	case READY_HTTP:
		return by == READY_BY_HTTP || w->has_epollset;
	case READY_EXEC:
		return by == READY_BY_EXEC || w->has_epollset;
	/* A program that binds its own sockets may report by its channel, too. */
	case READY_LISTENING:
		return by == READY_BY_LISTENING || by == READY_BY_CHANNEL;
	case READY_MAX:
		break;
	}
	return false;
}

/* Returns the probe that alone makes a worker ready with this value of `ready`, or PROBE_NONE. */
static enum probe_kind
probe_of(enum conf_ready ready)
{
	switch (ready) {
	case READY_TCP:
		return PROBE_ACCEPT;
	case READY_HTTP:
		return PROBE_HTTP;
	case READY_EXEC:
		return PROBE_READY;
	default:
		return PROBE_NONE;
	}
}

/* Returns true if `ready` asks for a connection to the worker. */
static bool
is_probed_by_connection(const struct worker *w)
{
	return w->generation->conf->ready == READY_TCP || w->generation->conf->ready == READY_HTTP;
}

/* A program that acknowledged its start once always does so. It may accept connections long before
 * that, so a test connection proves nothing. */
static bool
will_acknowledge(const struct worker *w)
{
	return w->generation->plan.acks_startup && w->app->tells_ready;
}

/* Returns true if a worker that asks before it listens is expected to listen. Without an address in the configuration,
 * only its call of listen() or an earlier worker shows that. */
static bool
will_listen(const struct worker *w)
{
	return w->asked || w->app->tells_ready || w->generation->conf->listen_len > 0;
}

/* Returns true if the worker is to replace another one that serves. */
static bool
is_replacement(const struct worker *w)
{
	const struct rollout *r = &w->app->rollout;

	return r->state == ROLLOUT_FORWARD && r->to == w->generation;
}

/* A port, or having stayed alive, says less than a report. Another command may be another program. */
bool
ready_needs_report(const struct worker *w)
{
	return w->generation->conf->ready == READY_AUTO && is_replacement(w) &&
	       w->app->rollout.announced && !w->generation->may_move;
}

/* Returns true if the worker is expected to report its own readiness. */
static bool
will_say_so(const struct worker *w)
{
	return will_acknowledge(w) || ready_needs_report(w) ||
	       (w->generation->plan.asks_to_listen && will_listen(w));
}

/* Returns true if the master can test the worker with a connection to a socket of its own, and
 * expects no report of readiness. */
static bool
is_testable(const struct worker *w)
{
	const struct generation *g = w->generation;

	return g->plan.addressable && !g->plan.asks_to_listen && !g->epollsets &&
	       !w->startup.covered && !will_acknowledge(w) &&
	       (g->conf->listen_len > 0 || g->offered || w->listens);
}

/* Returns true if the worker runs a release that has not served yet in this app or slot, and has not shown that it
 * accepts connections. */
static bool
is_on_trial(const struct worker *w)
{
	return w->generation->conf->ready == READY_AUTO && !w->startup.accepted &&
	       !w->startup.untestable && (is_replacement(w) || !w->app->ever_ready);
}

/* Returns true if the master has to look at the processes of the worker, because others use its sockets, too, and a
 * test connection proves nothing. */
static bool
must_be_seen(const struct worker *w)
{
	const struct generation *g = w->generation;

	return is_on_trial(w) && g->conf->listen_len > 0 &&
	       (!g->plan.addressable || w->startup.covered) &&
	       (w->startup.signs != 0 || (is_replacement(w) && !w->startup.covered)) &&
	       !g->plan.asks_to_listen && !g->epollsets &&
	       g->plan.topology != TOPOLOGY_DISPATCHED && !will_acknowledge(w);
}

/* Returns true if the worker has to accept a connection before its report of readiness counts. Some programs listen
 * and say READY=1 before they have loaded what they serve, as gunicorn does. A release that can't be loaded would
 * replace the workers that serve. */
static bool
must_accept(const struct worker *w, enum ready_by by)
{
	return (by == READY_BY_NOTIFY || by == READY_BY_LISTENING) && is_on_trial(w) &&
	       (w->listens || w->takes) && (is_testable(w) || must_be_seen(w));
}

/* Returns true if the worker counts as ready when it has been alive for silence_ms(), since nothing
 * tells whether it will ever listen or accept. */
static bool
may_be_silent(const struct worker *w)
{
	const struct generation *g = w->generation;

	if (appkind_missing(w) || g->epollsets || will_acknowledge(w) || ready_needs_report(w))
		return false;
	if (g->plan.asks_to_listen)
		return !will_listen(w);
	return !is_testable(w) || (g->offered && !g->plan.expects_offer &&
	                              w->app->kind != KIND_SHARES && !w->takes && !w->listens);
}

bool
worker_is_ready_by_age(const struct worker *w)
{
	if (!w || w->state != WORKER_STARTING || w->slot->spare)
		return false;
	return w->generation->conf->ready == READY_DELAY ||
	       (w->generation->conf->ready == READY_AUTO && w->startup.signs == 0 &&
	           !w->startup.covered && may_be_silent(w));
}

/* Returns how long a silent worker has to be alive before it counts as ready. Programs that may
 * still begin to listen get more time, unless the app is known to be a job. */
static uint64_t
silence_ms(const struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;
	enum app_kind kind = w->app->kind;
	bool may_listen = w->generation->plan.asks_to_listen || conf->offer || kind == KIND_BINDS ||
	                  conf->handover == HANDOVER_AUTO;
	uint64_t most_ms =
	    conf->ready_timeout_ms < CORE_SHOW_MS ? conf->ready_timeout_ms : CORE_SHOW_MS;

	if (must_be_seen(w))
		return most_ms;
	if (!may_listen || conf->listen_none || kind == KIND_JOB ||
	    schedule_is_set(w->generation) || most_ms < CORE_ALIVE_READY_MS)
		return CORE_ALIVE_READY_MS;
	return most_ms;
}

/* Returns true if the program may begin to listen when it has loaded what it serves, and nothing else than its use of
 * CPU time tells when that is. */
static bool
may_load(const struct worker *w)
{
	const struct generation *g = w->generation;

	return g->conf->ready == READY_AUTO && g->plan.intercepted && g->conf->listen_len == 0 &&
	       !g->conf->listen_none && w->app->kind == KIND_UNKNOWN;
}

/* Returns true if a silent program gets more time, since it still uses the CPU. */
static bool
is_loading(const struct worker *w)
{
	uint64_t timeout_ms = w->generation->conf->ready_timeout_ms;
	uint64_t most_ms = timeout_ms < CORE_LOADING_MAX_MS ? timeout_ms : CORE_LOADING_MAX_MS;

	return w->startup.cpu_busy && w->app->core->now_us < w->start_us + most_ms * 1000;
}

/* --- becoming ready -------------------------------------------------------------------------- */

static void
become_ready(struct worker *w, enum ready_by by)
{
	struct core *c = w->app->core;
	char age[32], text[ACTION_TEXT_MAX];
	size_t at = c->out->len;

	units_format_age_ms((c->now_us - w->since_us) / 1000, age, sizeof(age));
	text_format(text, "ready after %s (%s)", age, ready_by_to_string(by));
	if (!worker_set_state(w, WORKER_READY, text))
		return;
	if (at < c->out->len) {
		c->out->items[at].transition.ready_by = by;
		/* A job is not expected to get ready, but to end. */
		c->out->items[at].transition.is_silent =
		    by == READY_BY_TIME && schedule_is_set(w->generation);
	}
	w->ready_us = w->alive_us = c->now_us;
	if (by == READY_BY_ACCEPT && c->now_us - w->start_us > w->generation->boot_us)
		w->generation->boot_us = c->now_us - w->start_us;
	w->app->ever_ready = true;
	w->app->tells_ready = by <= READY_BY_LISTENING;
	w->announced = by < READY_BY_LISTENING;
	w->listens |= by == READY_BY_LISTENING;
	w->takes |= by == READY_BY_CHANNEL ||
	            ((by == READY_BY_ACCEPT || by == READY_BY_HTTP) && !w->listens);
	timer_drop(&c->timers, &w->check);
	if (w->probing)
		worker_probe(w, PROBE_NONE);
	/* Join the shared epoll set before the old worker leaves it, so that somebody always
	 * accepts. */
	if (w->has_epollset)
		action_push_worker(w, ACTION_EPOLLSET_JOIN);
	stall_begin(w);
	recycle_begin(w);
	slot_on_ready(w->slot, w);
	appkind_settle(w);
}

/* Sets the deadline to ms after the start of the worker, or to the present if that is over. */
static void
arm_since_start(struct worker *w, uint64_t ms)
{
	struct core *c = w->app->core;
	uint64_t due_us = w->start_us + ms * 1000;

	timer_arm(&c->timers, &w->timer, due_us > c->now_us ? due_us : c->now_us);
}

/* Returns the strongest sign of readiness so far. The worker must have given one. */
static enum ready_by
best_sign(const struct worker *w)
{
	unsigned by = 0;

	while (!(w->startup.signs >> by & 1))
		by++;
	return (enum ready_by)by;
}

/* Handles a sign of readiness that `ready` accepts. The worker becomes ready once the master knows whether it accepts
 * on the offered socket, and once it listens where the slot's previous worker did. */
static void
on_sign(struct worker *w, enum ready_by by)
{
	struct core *c = w->app->core;
	bool first = w->startup.signs == 0;

	w->startup.signs |= 1u << by;
	if (ready_needs_report(w))
		by = best_sign(w); /* the report may have come before the port */
	if (!appkind_is_settled(w)) {
		if (first)
			worker_arm_ms(w, CORE_TAKE_MS);
	} else if (appkind_missing(w) || (ready_needs_report(w) && by >= READY_BY_LISTENING)) {
		return;
	} else if (must_accept(w, by)) {
		if (is_replacement(w) || is_testable(w))
			arm_since_start(w, w->generation->conf->ready_timeout_ms);
		else if (first)
			worker_arm_ms(w, CORE_SHOW_MS);
		if (!w->probing)
			timer_arm(&c->timers, &w->check, c->now_us);
	} else {
		become_ready(w, by);
	}
}

void
ready_recall(struct worker *w)
{
	for (unsigned by = 0; by < READY_BY_MAX && w->state == WORKER_STARTING; by++)
		if ((w->startup.signs >> by & 1) && accepts_ready_by(w, (enum ready_by)by))
			on_sign(w, (enum ready_by)by);
}

/* --- waiting --------------------------------------------------------------------------------- */

/* Has the master count the CPU time of the next ms milliseconds. */
static void
watch_loading(struct worker *w, uint64_t ms)
{
	w->startup.cpu_busy = false;
	if (may_load(w))
		action_push_worker(w, ACTION_BUSY)->busy.ms =
		    (unsigned)(ms * CORE_LOADING_MS / CORE_ALIVE_READY_MS);
}

/* The master tests a program with a connection to the worker's own socket, which no client uses yet. If the worker
 * has no such socket, the master only knows that the process is alive. */
void
ready_await(struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;
	struct core *c = w->app->core;
	/* A program that reports readiness by itself gets time for that before the master tests it. */
	bool reports = w->app->tells_ready && appkind_is_settled(w);

	if (w->slot->spare) {
		worker_arm_ms(w, conf->ready_timeout_ms);
		return;
	}
	w->startup.covered = pair_covers(w);
	if (conf->ready == READY_AUTO && may_be_silent(w) && !w->startup.covered) {
		worker_arm_ms(w, silence_ms(w));
		watch_loading(w, silence_ms(w));
	} else if (conf->ready == READY_DELAY) {
		arm_since_start(w, conf->ready_delay_ms);
	} else {
		worker_arm_ms(w, conf->ready_timeout_ms);
	}
	if (probe_of(conf->ready) != PROBE_NONE)
		worker_probe(w, probe_of(conf->ready));
	else if (must_be_seen(w) ||
	         (is_testable(w) && (conf->ready == READY_AUTO || !appkind_is_settled(w))))
		timer_arm(&c->timers, &w->check,
		    c->now_us + (reports ? CORE_ALIVE_READY_MS : CORE_TEST_AFTER_MS) * 1000);
}

/* Older snapshots have no deadline for a starting worker. */
void
ready_resume(struct worker *w)
{
	if (!timer_is_armed(&w->timer))
		ready_await(w);
	else if (!w->startup.cpu_busy && worker_is_ready_by_age(w))
		watch_loading(w, CORE_ALIVE_READY_MS);
}

/* Restarts a probe by connection, because the socket to connect to has changed. */
static void
restart_probe(struct worker *w)
{
	if (w->probing && is_probed_by_connection(w))
		worker_probe(w, probe_of(w->generation->conf->ready));
	else if (w->probing && w->generation->conf->ready == READY_AUTO)
		worker_probe(w, PROBE_ACCEPT);
}

void
ready_end_test(struct worker *w)
{
	if (w->state != WORKER_STARTING || w->slot->spare)
		return;
	if (w->generation->conf->ready != READY_AUTO) {
		restart_probe(w);
		return;
	}
	timer_drop(&w->app->core->timers, &w->check);
	if (w->probing)
		worker_probe(w, PROBE_NONE);
	if (w->startup.signs != 0)
		worker_arm_ms(w, 0);
}

/* --- what the worker shows ------------------------------------------------------------------- */

static void
ignore_report(struct worker *w, enum ready_by by)
{
	/* Every server calls listen(); that says nothing about a mismatch with the ready key. */
	if (by == READY_BY_LISTENING)
		return;
	if (w->state == WORKER_STARTING && !w->slot->spare)
		note_worker(w, NOTE_IGNORED, false,
		    "reported ready (%s): ignored because ready = %s", ready_by_to_string(by),
		    conf_ready_to_string(w->generation->conf->ready));
	else
		note_worker(w, NOTE_IGNORED, false, "reported ready (%s) while %s: ignored",
		    ready_by_to_string(by), worker_state_to_string(w->state));
}

void
ready_on_report(struct worker *w, enum ready_by by)
{
	if (worker_serves(w)) {
		/* Only the first report of readiness counts, but later ones show how the program
		 * reports. */
		w->announced |= by < READY_BY_LISTENING;
		w->app->tells_ready |= by == READY_BY_LISTENING ||
		                       (by == READY_BY_CHANNEL && w->generation->plan.acks_startup);
		return;
	}
	if (w->slot->spare && w->cause == CAUSE_NONE && by < READY_BY_LISTENING) {
		w->startup.signs |= 1u << by; /* counts when it has a slot */
		return;
	}
	if (w->state != WORKER_STARTING || w->slot->spare || !accepts_ready_by(w, by))
		ignore_report(w, by);
	else
		on_sign(w, by);
}

void
ready_on_tested(struct worker *w, const struct event *ev)
{
	if (ev->probed.unknown) {
		note_worker(w, NOTE_READY_ASSUMED, false, "cannot be probed (%s)",
		    ev->probed.what ? ev->probed.what : "?");
		w->judged = w->startup.untestable = appkind_is_settled(w);
		worker_arm_ms(w, CORE_ALIVE_READY_MS);
		return;
	}
	if (!ev->probed.ok)
		return;
	if (ev->probed.kind == PROBE_READY) {
		on_sign(w, READY_BY_EXEC);
		return;
	}
	w->startup.accepted = true;
	w->takes |= (w->generation->offered && !appkind_ignores_offer(w)) ||
	            w->generation->conf->listen_len > 0;
	if (w->startup.signs != 0)
		ready_recall(w);
	if (w->state != WORKER_STARTING)
		return;
	if (w->generation->conf->ready == READY_AUTO || w->generation->conf->ready == READY_TCP ||
	    w->generation->conf->ready == READY_HTTP)
		on_sign(w, ev->probed.kind == PROBE_HTTP ? READY_BY_HTTP : READY_BY_ACCEPT);
}

/* The program may still load what it serves, so the master goes on testing it for as long as ready_timeout. */
void
ready_on_inherited(struct worker *w)
{
	w->takes = true;
	if (w->state != WORKER_STARTING || w->slot->spare)
		return;
	if (w->generation->conf->ready == READY_AUTO && !may_be_silent(w))
		arm_since_start(w, w->generation->conf->ready_timeout_ms);
	ready_recall(w);
}

void
ready_on_listens(struct worker *w, const char *address, bool no_offer)
{
	bool is_first = !w->listens;

	if (no_offer && w->generation->offered) {
		/* Stop the test connections: the program's own socket would accept them now. A probe that `ready`
		 * asks for begins again, with that socket. */
		appkind_lose_offer(w->app, w->generation, w);
		timer_drop(&w->app->core->timers, &w->check);
		if (w->probing)
			worker_probe(w, w->state == WORKER_STARTING
			                    ? probe_of(w->generation->conf->ready)
			                    : PROBE_NONE);
	}
	appkind_listens(w, address);
	if (w->state != WORKER_STARTING || w->slot->spare)
		return;
	if (accepts_ready_by(w, READY_BY_LISTENING))
		on_sign(w, READY_BY_LISTENING);
	else if (is_probed_by_connection(w) && !appkind_is_settled(w))
		on_sign(w, READY_BY_LISTENING); /* only starts the deadline for the offer */
	else
		ready_recall(w);
	if (is_first && w->state == WORKER_STARTING && w->generation->conf->listen_len == 0 &&
	    !w->generation->offered)
		restart_probe(w);
}

void
ready_on_extend(struct worker *w, uint64_t us)
{
	struct core *c = w->app->core;
	const uint64_t most_us = 3600ull * 1000000;
	uint64_t due_us = c->now_us + (us < most_us ? us : most_us);

	if (w->state == WORKER_STARTING && w->generation->conf->ready != READY_DELAY &&
	    timer_is_armed(&w->timer) && w->timer.due_us < due_us)
		timer_arm(&c->timers, &w->timer, due_us);
}

/* --- the deadline ---------------------------------------------------------------------------- */

void
ready_fail(struct worker *w, enum cause cause, const char *reason)
{
	struct death d = death_of(w, cause, reason);

	/* A program that may never listen is no use as a spare. */
	d.permanent = w->slot->spare && cause == CAUSE_READY_TIMEOUT && !will_listen(w);
	if (w->probing)
		worker_probe(w, PROBE_NONE);
	text_set(w->replace_reason, reason);
	worker_leave(w, cause, reason, false);
	death_report(&d);
}

/* Gives the worker the whole ready_timeout. Returns false if that is over. */
static bool
extend_to_timeout(struct worker *w)
{
	uint64_t timeout_ms = w->generation->conf->ready_timeout_ms;

	if (w->app->core->now_us >= w->start_us + timeout_ms * 1000)
		return false;
	arm_since_start(w, timeout_ms);
	return true;
}

/* Returns true if the start goes on, or is over by now, because the passed deadline was not ready_timeout but a
 * shorter one: the time to accept on the offered socket, or the time that a silent program gets. */
static bool
goes_on(struct worker *w)
{
	if (w->startup.signs != 0 && !appkind_is_settled(w)) {
		w->judged = true;
		arm_since_start(w, w->generation->conf->ready_timeout_ms);
		restart_probe(w);
		ready_recall(w);
		return true;
	}
	if (w->startup.signs != 0 && !is_replacement(w) && is_on_trial(w)) {
		bool has_time = is_testable(w) && extend_to_timeout(w);

		/* No old worker would be lost, so the report of one that can't be tested is enough. */
		w->startup.untestable = !is_testable(w);
		ready_recall(w);
		if (has_time || w->state != WORKER_STARTING)
			return true;
	}
	/* The delay is over, so the worker is ready as soon as it listens. */
	if (w->generation->conf->ready == READY_DELAY && appkind_missing(w))
		w->startup.signs |= 1u << READY_BY_TIME;
	return (appkind_missing(w) ||
	           (w->probing && is_probed_by_connection(w) && w->startup.signs != 0)) &&
	       extend_to_timeout(w);
}

static void
tell_silence(struct worker *w)
{
	char age[32];

	units_format_age_ms((w->app->core->now_us - w->spawned_us) / 1000, age, sizeof(age));
	note_worker(w, NOTE_READY_ASSUMED, false,
	    "still running after %s with no readiness signal; assuming it is ready", age);
}

/* With `ready = auto` the worker has shown nothing in time. Takes it for ready, or gives it more time. Returns
 * false if neither is right. */
static bool
accept_silence(struct worker *w)
{
	ready_recall(w);
	if (w->state != WORKER_STARTING)
		return true;
	/* Another worker may have shown meanwhile that the program reports readiness. */
	if (will_say_so(w) && extend_to_timeout(w))
		return true;
	if (w->startup.covered && !pair_is_served(w))
		return false;
	if (!may_be_silent(w) &&
	    (w->probing || timer_is_armed(&w->check) || w->generation->epollsets || will_say_so(w)))
		return false;
	if (is_loading(w)) {
		worker_arm_ms(w, CORE_ALIVE_READY_MS);
		watch_loading(w, CORE_ALIVE_READY_MS);
		return true;
	}
	if (!w->startup.covered && !schedule_is_set(w->generation))
		tell_silence(w);
	become_ready(w, READY_BY_TIME);
	return true;
}

/* Takes the worker for ready if the passed deadline is all that `ready` asks for, or gives it more time. Returns
 * false if the start has failed. */
static bool
accept_lateness(struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;
	char limit[32];

	switch (conf->ready) {
	case READY_AUTO:
		if (accept_silence(w))
			return true;
		break;
	case READY_DELAY:
		on_sign(w, READY_BY_TIME);
		return true;
	case READY_TCP:
	case READY_HTTP:
	case READY_EXEC:
		if (w->probing)
			break;
		become_ready(w, READY_BY_TIME); /* the master can't test it */
		return true;
	case READY_NOTIFY:
	case READY_CHANNEL:
	case READY_FD:
	case READY_LISTENING:
	case READY_MAX:
		break;
	}
	if (!conf->ready_assumed)
		return false;
	units_format_duration_ms(conf->ready_timeout_ms, limit, sizeof(limit));
	note_worker(w, NOTE_READY_ASSUMED, false,
	    "did not report ready within %s but is still running; assuming it is ready", limit);
	become_ready(w, READY_BY_TIME);
	return true;
}

/* Fills text with what the worker lacks after ready_timeout. */
static void
describe_lateness(const struct worker *w, char text[ACTION_TEXT_MAX])
{
	const struct conf_app *conf = w->generation->conf;
	const char *missing = appkind_missing(w);
	char limit[32];

	units_format_duration_ms(conf->ready_timeout_ms, limit, sizeof(limit));
	if (w->slot->spare) {
		text_format(text, "spare did not listen within %s", limit);
		return;
	}
	if (missing) {
		text_format(text,
		    "not ready within %s: it is not listening on %s, as the previous worker did; "
		    "if that is intended, run `brood restart %s`",
		    limit, strncmp(missing, "tcp:", 4) == 0 ? missing + 4 : missing, w->app->name);
		return;
	}
	text_format(text, "not ready within %s (ready = %s%s)%s%s", limit,
	    conf_ready_to_string(conf->ready),
	    conf->ready != READY_AUTO ? ""
	    : ready_needs_report(w) ? ": the old workers reported readiness, but this one did not; "
	                              "if that is intended, run `brood restart`"
	    : w->generation->plan.asks_to_listen ? ": it did not listen"
	    : will_acknowledge(w) ? ": the old workers sent an acknowledgment, but this one did not"
	    : w->listens || w->takes ? ": it is listening but has not accepted a connection; if it "
	                               "never will, set ready = listening"
	                             : ": it neither reported ready nor accepted a connection",
	    w->startup.probe_error[0] != '\0' ? ": " : "", w->startup.probe_error);
}

void
ready_on_deadline(struct worker *w)
{
	char text[ACTION_TEXT_MAX];

	if (!w->slot->spare && (goes_on(w) || (!appkind_missing(w) && accept_lateness(w))))
		return;
	describe_lateness(w, text);
	ready_fail(w, CAUSE_READY_TIMEOUT, text);
}
