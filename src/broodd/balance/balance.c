/*
 * balance: see the header.
 */
#include "broodd/balance/balance.h"

#include "broodd/dispatch/dispatch.h"
#include "broodd/balance/activity.h"
#include "broodd/balance/draining.h"
#include "broodd/probe/probe.h"
#include "broodd/probe/shared.h"
#include "broodd/probe/waithint.h"
#include "broodd/balance/queues.h"
#include "broodd/balance/rescue.h"
#include "broodd/balance/steering.h"
#include "lib/util/mem.h"
#include "broodd/worker/process.h"

static bool
join(struct proc *p)
{
	p->balance = mem_calloc(1, sizeof(*p->balance));
	if (!p->balance)
		return false;
	p->balance->proc = p;
	return true;
}

static void
forget(struct loop *l, struct proc *p)
{
	rescue_forget(l, p);
	draining_end(p);
	probe_end(p);
	shared_end(p);
}

static void
free_worker(struct proc *p)
{
	mem_free(p->balance);
	p->balance = NULL;
}

const struct balancer balance_calls = {
    .steer = steering_listener,
    .settle_queues = queues_settle,
    .reopen_queues = queues_reopen,
    .join = join,
    .forget = forget,
    .free = free_worker,
    .take = dispatch_take,
    .asleep = dispatch_asleep,
    .awake = dispatch_awake,
    .leave = dispatch_leaves,
    .settle_dispatch = dispatch_settle,
};

int
balance_init(struct loop *l, struct err *e)
{
	int r = queues_init(l, e);

	return r == 0 ? rescue_init(l, e) : r;
}

void
balance_done(struct loop *l)
{
	activity_done(l);
	rescue_done(l);
	queues_done(l);
	waithint_done(l);
}

void
balance_free(struct loop *l)
{
	queues_free(l);
}
