/*
 * Decides when a known server is cut off from its UNIX socket, and does it.
 */
#include "broodd/balance/cutoff.h"

#include <signal.h>

#include "broodd/core/core.h"
#include "broodd/core/model/cluster.h"
#include "broodd/intercept/bindings.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/ports.h"
#include "broodd/worker/process.h"
#include "lib/cmdline/known.h"
#include "lib/linux/proc.h"
#include "lib/linux/progsock.h"

#define CHILDREN_MAX 4096

/* Returns NULL if the user has chosen how the program stops. */
static const struct known_cutoff *
find_recipe(const struct launch *la)
{
	if (!la->runtimes.server || la->app->drain != DRAIN_AUTO || la->app->stop_command)
		return NULL;
	return la->runtimes.server->cutoff;
}

bool
cutoff_applies(const struct worker *w)
{
	return w && w->step == LEAVE_QUIET && find_recipe(w->generation->launch);
}

/* Returns the UNIX socket that the worker serves on, or NULL. A program that inherits one may never
 * call listen(), and then has no lease. */
static const struct listener *
find_socket(const struct proc *p, const struct launch *la)
{
	for (size_t i = 0; i < la->listeners_len; i++) {
		const struct lease *lease = ports_find(p, la->listeners[i]);

		if (la->listeners[i]->kind == LISTEN_UNIX &&
		    (lease ? !lease->is_helpers : launch_is_given(la, i)))
			return la->listeners[i];
	}
	return NULL;
}

static pid_t
find_server(const struct proc *p, const struct listener *ls)
{
	const struct lease *lease = ports_find(p, ls);

	return lease && lease->pid > 0 ? lease->pid : p->pid;
}

static bool
has_serving_peer(const struct worker *w, const struct listener *ls)
{
	for (unsigned i = 0; i < w->app->slots_len; i++) {
		const struct worker *peer = w->app->slots[i]->current;

		if (worker_serves(peer) && launch_has_listener(peer->generation->launch, ls))
			return true;
	}
	return false;
}

static bool
has_private_port(const struct proc *p)
{
	for (const struct binding *b = p->bindings; b; b = b->next)
		if (b->state == BINDING_NATIVE && b->at.kind == BIND_TCP)
			return true;
	return false;
}

/* The list ends with 0, and lasts until the next call. Returns NULL without /proc. */
static const pid_t *
list_children(pid_t pid)
{
	static pid_t children[CHILDREN_MAX + 1];
	int len = proc_children_of(pid, 0, children, CHILDREN_MAX);

	if (len < 0)
		return NULL;
	children[len < CHILDREN_MAX ? len : CHILDREN_MAX] = 0;
	return children;
}

/* A process without a handler, such as a wrapper, would die or stop instead. */
static void
send_signals(struct cutoff *c, pid_t pid, const struct known_cutoff *recipe)
{
	const pid_t *child = list_children(pid);

	if (!child)
		return;
	if (!proc_has_handler(pid, recipe->signal)) {
		if (recipe->single_signal && *child == 0 &&
		    proc_has_handler(pid, recipe->single_signal))
			(void)kill(pid, recipe->single_signal);
		return;
	}
	if (recipe->pauses_master && kill(pid, SIGSTOP) == 0)
		c->paused = pid;
	(void)kill(pid, recipe->signal); /* a paused master sees it first when it continues */
	for (child = c->paused != 0 ? list_children(pid) : NULL; child && *child != 0; child++)
		(void)kill(*child, recipe->signal);
}

/* Where that is not permitted, the server keeps accepting until its stop signal. */
static void
mute_server(pid_t pid, const struct listener *ls)
{
	static pid_t family[CHILDREN_MAX];
	int len = proc_descendants(pid, family, CHILDREN_MAX);

	(void)progsock_mute_watches(pid, ls->fds[0]);
	for (int i = 0; i < len; i++)
		(void)progsock_mute_watches(family[i], ls->fds[0]);
}

/* If nobody else accepts, queued clients and the app's own requests still need the worker. They get the first
 * half of the drain. That lasts for half of stop_timeout, or less for a server that finishes its requests. */
static uint64_t
measure_delay_ms(const struct launch *la)
{
	uint64_t drain_ms = la->app->stop_timeout_ms / 2;

	if (la->runtimes.server->drains && drain_ms > CORE_LAST_REQUESTS_MS)
		drain_ms = CORE_LAST_REQUESTS_MS;
	return drain_ms / 2;
}

void
cutoff_advance(struct cutoff *c, struct loop *l, const struct worker *w, uint64_t age_ms)
{
	const struct launch *la = w->generation->launch;
	const struct known_cutoff *recipe = c->is_settled ? NULL : find_recipe(la);
	const struct proc *p = recipe ? procs_find(l, w->id) : NULL;
	const struct listener *ls = p ? find_socket(p, la) : NULL;

	if (!ls || (recipe->has_router && has_private_port(p))) {
		c->is_settled = true;
		return;
	}
	if (age_ms < measure_delay_ms(la) &&
	    (recipe->disturbs_requests || !has_serving_peer(w, ls)))
		return;
	c->is_settled = true;
	if (recipe->signal == 0)
		mute_server(p->pid, ls);
	else
		send_signals(c, find_server(p, ls), recipe);
}

/* In a takeover, the last master may have sent the signals already. */
void
cutoff_begin(struct cutoff *c, struct loop *l, const struct worker *w)
{
	const struct launch *la = w->generation->launch;
	const struct known_cutoff *recipe = l->launches->takes_over ? find_recipe(la) : NULL;
	const struct proc *p = recipe ? procs_find(l, w->id) : NULL;
	const struct listener *ls = p ? find_socket(p, la) : NULL;
	const pid_t *child;

	*c = (struct cutoff){.is_settled = ls && recipe->toggles};
	if (!ls || !recipe->pauses_master || !proc_is_stopped(find_server(p, ls)))
		return;
	cutoff_advance(c, l, w, UINT64_MAX);
	/* The whole server may have been frozen instead, for a test connection. */
	for (child = list_children(find_server(p, ls)); child && *child != 0; child++)
		(void)kill(*child, SIGCONT);
}

/* Even an idle server may accept one more client before its stop signal arrives, and then drop it. */
bool
cutoff_delays_signal(struct cutoff *c, struct loop *l, const struct worker *w)
{
	const pid_t *child;

	if (!c->is_settled) {
		cutoff_advance(c, l, w, UINT64_MAX);
		return true;
	}
	for (child = c->paused != 0 ? list_children(c->paused) : NULL; child && *child != 0;
	    child++)
		if (!proc_has_ended(*child))
			return true;
	return false;
}

bool
cutoff_keeps_paused(const struct proc *p, const struct worker *w)
{
	const struct launch *la = w->generation->launch;
	const struct listener *ls = cutoff_applies(w) ? find_socket(p, la) : NULL;

	return ls && find_recipe(la)->pauses_master && find_server(p, ls) == p->pid;
}

void
cutoff_end(struct cutoff *c)
{
	if (c->paused != 0 && !proc_has_ended(c->paused))
		(void)kill(c->paused, SIGCONT);
	c->paused = 0;
}
