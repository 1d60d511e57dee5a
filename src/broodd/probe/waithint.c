/*
 * Puts the gap of a starting worker (core/life/testplan.h) into words. One timer serves all workers, and runs
 * only while an operation is waiting for one.
 */
#include "broodd/probe/waithint.h"

#include "broodd/balance/balance.h"
#include "broodd/core/life/testplan.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/ops/migration.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "broodd/worker/process.h"
#include "lib/util/clock.h"

/* A job is ready after CORE_ALIVE_READY_MS, which needs no explanation. */
#define PATIENCE_MS (CORE_ALIVE_READY_MS + 200)

static const char *
explain_settling(const struct worker *w)
{
	if (w->startup.awaits_port)
		return NULL; /* ownport.c has said so */
	if (testplan_quiet_ms(w) < testplan_long_ms(w))
		return "it has to go idle, because a busy program may still be loading";
	if (w->shown.signs != 0)
		return "it may still open another port, or report that it is ready";
	return w->generation->conf->listen_len > 0 ? "it has not accepted a connection"
	                                           : "it may still open a port";
}

/* Returns a string constant, or NULL if another event gives the reason. */
static const char *
explain_wait(const struct worker *w)
{
	if (w->startup.wait == WAIT_DELAY)
		return "it has to stay up for the time that `ready` sets";
	if (testplan_probe(w) != PROBE_NONE)
		return NULL; /* probe_again */
	switch (testplan_gap(w)) {
	case GAP_OFFER:
		return "it may still use the offered socket";
	case GAP_ADDRESS:
		return "it is not listening on all of the previous worker's addresses";
	case GAP_CHECK:
		if (w->generation->conf->ready == READY_LISTENING)
			return "it is not listening";
		return "it has not reported that it is ready";
	case GAP_REPORT:
		return "it has not reported that it is ready";
	case GAP_LISTEN:
		return "it is not listening";
	case GAP_ACCEPT:
		return "it has not accepted a connection";
	case GAP_SETTLE:
		return explain_settling(w);
	case GAP_NEIGHBOR:
	case GAP_NONE:
		break;
	}
	return NULL;
}

/* A migration stays in that state until it exits, and its output shows its progress. */
static bool
is_awaited(const struct worker *w)
{
	return w->state == WORKER_STARTING && w->app->ops && !w->slot->spare &&
	       !schedule_is_set(w->generation) && !migration_is_worker(w);
}

static void
report_wait(struct loop *l, const struct worker *w)
{
	const struct log_who who = {.app = w->app->name,
	    .slot = (int)w->slot->index,
	    .pid = w->pid,
	    .generation = w->generation->number};
	struct proc *p = procs_find(l, w->id);
	const char *reason = explain_wait(w);

	if (!p || !p->balance || !reason || reason == p->balance->told_wait)
		return;
	p->balance->told_wait = reason;
	tell(l, LOG_LEVEL_INFO, "start_waiting", &who, "not ready yet: %s", reason);
}

static void
on_wait_timer(uv_timer_t *timer)
{
	struct loop *l = timer->data;
	uint64_t now_us = clock_now_us(), next_ms = UINT64_MAX;

	for (const struct worker *w = l->core->workers; w; w = w->by_id.next) {
		uint64_t age_ms = (now_us - w->since_us) / 1000;
		uint64_t due_ms = age_ms < PATIENCE_MS ? PATIENCE_MS - age_ms : PATIENCE_MS;

		if (!is_awaited(w))
			continue;
		if (age_ms >= PATIENCE_MS)
			report_wait(l, w);
		next_ms = due_ms < next_ms ? due_ms : next_ms;
	}
	if (next_ms != UINT64_MAX)
		(void)uv_timer_start(timer, on_wait_timer, next_ms, 0); /* cannot fail */
}

void
waithint_on_transition(struct loop *l, const struct action *a)
{
	const struct worker *w = core_find_worker(l->core, a->worker);
	uv_timer_t *timer = &l->balance->wait_timer;

	if (!w || !is_awaited(w))
		return;
	if (!timer->data)
		(void)uv_timer_init(&l->uv, timer); /* cannot fail */
	timer->data = l;
	if (!uv_is_active((uv_handle_t *)timer))
		(void)uv_timer_start(timer, on_wait_timer, PATIENCE_MS, 0);
}

void
waithint_done(struct loop *l)
{
	if (l->balance->wait_timer.data)
		uv_close((uv_handle_t *)&l->balance->wait_timer, NULL);
}
