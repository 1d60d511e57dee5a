/*
 * The rules:
 *   - After an outage, every slot ends up with a worker that passes, however long the outage was.
 *   - Neither a check nor a limit replaces a good worker with refused files that fail the check.
 *   - A check that no worker can pass replaces nobody, and neither does a rate limit. A boot cannot tell such a
 *     check from an outage, so it may try a few replacements.
 *   - A check does not replace a worker that a debugger is holding.
 *
 * Most of these servers reconnect after an outage, but never retry a first connection that fails.
 */
#include "database.h"

#include "broodd/core/life/health.h"
#include "checks.h"
#include "programs.h"
#include "step.h"
#include "takeover.h"
#include "timeline.h"

#define PASSES      200
#define LIMITED     429
#define FAILS       500
#define WAITS       503
#define NOT_HTTP    0
#define ATTEMPTS    70 /* of a gate's check, one a second */
#define RECOVERY_US (300 * SEC)
#define BOOT_TRIES  5 /* in each slot */

struct database {
	uint64_t down_at, up_at;
	uint64_t overwritten_at; /* later processes load the refused files */
	uint64_t warm_up_us; /* of each process */
	int up_status, down_status; /* of a good worker */
	int unconnected_status; /* of one that started during the outage */
	unsigned tries_left; /* replacements that a wrong check may still cause */
	bool is_noisy; /* some periodic checks say nothing about the worker */
};

static bool
is_down(const struct database *db, uint64_t at)
{
	return at >= db->down_at && at < db->up_at;
}

static bool
has_refused_files(const struct database *db, const struct proc *p)
{
	return p->born_at >= db->overwritten_at;
}

static bool
is_check_at_fault(const struct database *db)
{
	return db->up_status != PASSES || db->down_status == LIMITED;
}

static int
status_at(const struct database *db, const struct proc *p, uint64_t at)
{
	if (has_refused_files(db, p))
		return FAILS;
	if (is_down(db, at))
		return db->down_status;
	if (is_down(db, p->born_at))
		return db->unconnected_status;
	return at < p->born_at + db->warm_up_us ? WAITS : db->up_status;
}

static const struct proc *
find_slot_proc(struct sim *s, const struct slot *slot)
{
	return worker_serves(slot->current) ? &s->procs[find_proc(s, slot->current->pid)] : NULL;
}

/* A process that is starting or draining may accept from a shared socket too. */
static const struct proc *
choose_acceptor(struct sim *s, const struct proc *sender)
{
	const struct proc *chosen = sender;
	unsigned seen = 0;

	for (const struct proc *p = s->procs; p < s->procs + s->procs_len; p++)
		if (p->alive && rnd(s, ++seen) == 0)
			chosen = p;
	return chosen;
}

static void
set_status(struct event *ev, int status)
{
	ev->probed.status = status;
	ev->probed.ok = status == PASSES;
	ev->probed.is_not_http = status == NOT_HTTP;
	ev->probed.what = ev->probed.ok ? "200 OK" : "an error";
}

static void
answer_periodic_check(struct sim *s, const struct proc *p, struct event *ev)
{
	ev->probed.is_shared = !s->steered[0];
	if (ev->probed.is_shared)
		p = choose_acceptor(s, p);
	ev->probed.acceptor = p->worker;
	if (!s->database->is_noisy || chance(s, 90)) {
		set_status(ev, status_at(s->database, p, s->now));
		return;
	}
	ev->probed.unknown = chance(s, 30);
	ev->probed.has_timed_out = ev->probed.is_shared;
	ev->probed.was_moved = !ev->probed.is_shared;
}

void
database_on_probe(struct sim *s, int i, enum probe_kind kind)
{
	const struct proc *p = &s->procs[i];
	struct event ev = event_of(EVENT_PROBED, p->worker);

	ev.probed.kind = kind;
	if (kind == PROBE_HEALTH) {
		answer_periodic_check(s, p, &ev);
		plan(s, MS, &ev, i);
	} else if (kind == PROBE_HTTP) {
		for (unsigned k = 1; k <= ATTEMPTS && !ev.probed.ok; k++) {
			set_status(&ev, status_at(s->database, p, s->now + k * SEC));
			ev.probed.again = !ev.probed.ok;
			plan(s, k * SEC, &ev, i);
		}
	} else {
		checks_on_probe(s, i, kind); /* no rollout meets the outage */
	}
}

void
database_judge_action(struct sim *s, const struct action *a)
{
	struct database *db = s->database;
	const struct worker *w = db ? core_find_worker(s->core, a->worker) : NULL;
	const struct proc *successor;

	if (!w || a->kind != ACTION_TRANSITION || !a->transition.of_worker ||
	    a->transition.to != WORKER_DRAINING || w->ready_us == 0)
		return;
	successor = find_slot_proc(s, w->slot);
	if (successor && has_refused_files(db, successor) &&
	    !has_refused_files(db, &s->procs[find_proc(s, w->pid)]))
		wrong(s, "refused files that fail the check replace a good worker");
	if (is_check_at_fault(db) && db->tries_left-- == 0)
		wrong(s, "a worker is replaced although the check is at fault");
}

static struct launch *
fill_database_server(struct sim *s, struct core_target *t, unsigned kind, enum conf_ready ready)
{
	struct launch *l = checks_fill_release(s, t, kind, PASSES);

	if (!s->steered[0] && l->notifies)
		l->address = ADDRESS_UNIX;
	l->conf.ready = ready;
	l->conf.ready_path = ready == READY_HTTP ? l->conf.probe_path : NULL;
	l->conf.probe_interval_ms = 3000;
	l->conf.handover = HANDOVER_BESIDE;
	t->canary = 0;
	return l;
}

/* A crash starts the files on disk, and must not expose the other slots to them. */
static void
refuse_update_in_place(struct sim *s, const struct core_target *first, unsigned kind)
{
	struct event reload = {.kind = EVENT_RELOAD, .app = s->names[0]};

	fill_database_server(s, &reload.target, kind, first->conf->ready)->release = first->release;
	reload.target.release = first->release;
	reload.target.workers = first->workers;
	reload.request = next_request(s);
	s->database->overwritten_at = s->now;
	step(s, &reload);
	run_until(s, s->now + 90 * SEC);
	if (chance(s, 30))
		plan_exit(s, 0, MS, 1, 0);
}

/* Nothing here may keep the app from recovering. */
static void
interfere(struct sim *s)
{
	const struct proc *p = find_slot_proc(s, s->core->apps->slots[0]);
	struct event ev = event_of(EVENT_BLOCKED, p ? p->worker : 0);

	if (p && !is_check_at_fault(s->database) && chance(s, 50)) {
		ev.blocked.is_blocked = true;
		step(s, &ev);
		run_until(s, s->now + 5 * SEC);
		ev.blocked.is_blocked = false;
		step(s, &ev);
	}
	if (chance(s, 30))
		succeed(s, rnd(s, 1000), false);
}

/* On a shared socket, a failure is dropped if a starting worker has accepted the check. */
static void
check_finding(struct sim *s, bool is_expected)
{
	if (!s->wrong && !s->ended && s->steered[0] &&
	    health_is_failing(s->core->apps->slots[0]) != is_expected)
		wrong(s, "the finding does not say whether the check is failing");
}

static void
check_recovery(struct sim *s)
{
	const struct database *db = s->database;
	const struct app *a = s->core->apps;

	for (unsigned i = 0; i < a->slots_len && db->up_status == PASSES; i++) {
		const struct slot *slot = a->slots[i];
		const struct proc *p = find_slot_proc(s, slot);

		if (slot->restarts > 0 && db->overwritten_at != UINT64_MAX)
			continue;
		if (!p || status_at(db, p, s->now) != PASSES)
			wrong(s, "after an outage, a slot has no worker that passes its check");
		else if (slot->current->replace_cause == CAUSE_PROBE &&
		         p->launch->conf.max_lifetime_ms == 0)
			wrong(s, "a worker that passes its check is still due for replacement");
	}
}

void
live_through_database_outage(struct sim *s)
{
	static const int unconnected[] = {WAITS, FAILS, 404, NOT_HTTP, PASSES};
	static const int wrong_check[] = {400, 404, NOT_HTTP};
	enum { PLAIN, WARMS_UP, WRONG_CHECK, RATE_LIMIT, REFUSED, REFUSED_WITH_LIMIT, STORIES };
	struct database db = {.overwritten_at = UINT64_MAX, .up_status = PASSES};
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};
	unsigned kind = rnd(s, 8), story = rnd(s, STORIES);
	bool is_gated = story != WARMS_UP && story != WRONG_CHECK && chance(s, 30);
	struct launch *l;

	s->calm = s->is_quiet = true;
	s->apps = 1;
	s->steered[0] = story != WARMS_UP && chance(s, 50);
	s->database = &db;
	db.is_noisy = chance(s, 50);
	db.down_status = story == RATE_LIMIT ? LIMITED : chance(s, 50) ? FAILS : WAITS;
	db.unconnected_status = unconnected[rnd(s, 5)];
	db.warm_up_us = story == WARMS_UP ? 50 * SEC : 0;
	if (story == WRONG_CHECK)
		db.up_status = db.down_status = wrong_check[rnd(s, 3)];
	l = fill_database_server(s, &first, kind, is_gated ? READY_HTTP : READY_AUTO);
	l->conf.ready_assumed = story >= REFUSED && chance(s, 30);
	l->conf.max_lifetime_ms = story == REFUSED_WITH_LIMIT ? 250000 : 0;
	start.request = next_request(s);
	step(s, &start);
	run_until(s, s->now + 100 * SEC);
	if (story >= REFUSED)
		refuse_update_in_place(s, &first, kind);
	db.down_at = s->now;
	db.up_at = s->now + (story == WARMS_UP && chance(s, 20) ? 5000 : 1 + rnd(s, 120)) * SEC;
	run_until(s, (db.down_at + db.up_at) / 2);
	if (!s->wrong && !s->ended)
		interfere(s);
	run_until(s, db.up_at);
	if (story == PLAIN && db.up_at > db.down_at + 60 * SEC)
		check_finding(s, true);
	run_until(s, db.up_at + RECOVERY_US);
	if (story < REFUSED)
		check_finding(s, false);
	if (s->ended)
		wrong(s, "the master exits because of an outage");
	if (!s->wrong)
		check_recovery(s);
	s->database = NULL;
}

/* Starts another outage, during which the worker is first held by a debugger, and then blocked. */
static void
hold_worker_in_outage(struct sim *s)
{
	worker_id id = s->core->apps->slots[0]->current->id;
	struct event debugger = event_of(EVENT_ATTACHED, id), block = event_of(EVENT_BLOCKED, id);

	s->database->down_at = s->now;
	s->database->up_at = s->now + 60 * SEC;
	debugger.attached.is_attached = true;
	step(s, &debugger);
	run_until(s, s->database->up_at);
	if (!worker_serves(core_find_worker(s->core, id)))
		wrong(s, "a check replaces a worker that a debugger is holding");
	debugger.attached.is_attached = false;
	step(s, &debugger);
	block.blocked.is_blocked = true;
	step(s, &block);
	run_until(s, s->now + 60 * SEC);
	block.blocked.is_blocked = false;
	step(s, &block);
	run_until(s, s->now + RECOVERY_US);
}

void
live_through_boot_in_outage(struct sim *s)
{
	struct database db = {.overwritten_at = UINT64_MAX, .up_status = PASSES, .is_noisy = true};
	struct core_target first;
	struct event start = {.kind = EVENT_CONFIGURE, .configure = {.targets = &first, .len = 1}};

	s->calm = s->is_quiet = true;
	s->apps = 1;
	s->steered[0] = chance(s, 70);
	s->database = &db;
	db.down_status = WAITS;
	/* On a shared socket, a first worker that never passes is kept. */
	db.unconnected_status = !s->steered[0] ? PASSES : chance(s, 50) ? 404 : WAITS;
	db.down_at = s->now;
	db.up_at = s->now + (1 + rnd(s, 15)) * SEC;
	if (chance(s, 30))
		db.up_status = db.down_status = db.unconnected_status = 404;
	(void)fill_database_server(s, &first, rnd(s, 8), READY_AUTO);
	core_set_exit_when(s->core, EXIT_WHEN_NEVER);
	core_set_boot(s->core, BOOT_UNMANAGED);
	start.request = next_request(s);
	step(s, &start);
	check_finding(s, false);
	db.tries_left = s->steered[0] ? BOOT_TRIES * s->core->apps->target_len : 0;
	run_until(s, db.up_at + RECOVERY_US);
	if (!s->wrong)
		check_recovery(s);
	if (!s->wrong && !is_check_at_fault(&db))
		hold_worker_in_outage(s);
	if (!s->wrong)
		check_recovery(s);
	s->database = NULL;
}
