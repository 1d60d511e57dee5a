/*
 * epollsets: see the header.
 */
#include "broodd/balance/epollsets.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "broodd/balance/balance.h"
#include "broodd/balance/epollset.h"
#include "lib/util/hash.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "broodd/worker/channel.h"
#include "broodd/worker/process.h"

struct epollsets {
	char app[49];
	struct epollset_group *group;
	UT_hash_handle hh;
};

static int
send_message(void *arg, worker_id worker, const struct channel_ring *message)
{
	struct proc *p = procs_find(arg, worker);

	return p ? channel_send_ring(p->channel, message) : -ESRCH;
}

static struct epollsets *
find(struct loop *l, const char *app)
{
	struct epollsets *r;

	HASH_FIND_STR(l->balance->epollsets, app, r);
	return r;
}

static struct epollsets *
find_or_make(struct loop *l, const char *app)
{
	struct epollsets *r = find(l, app);

	if (r)
		return r;
	r = mem_calloc(1, sizeof(*r));
	if (!r)
		return NULL;
	(void)snprintf(r->app, sizeof(r->app), "%s", app);
	r->group = epollset_group_new(send_message, l);
	if (r->group)
		HASH_ADD_STR(l->balance->epollsets, app, r);
	if (r->group && r->hh.tbl)
		return r;
	epollset_group_free(r->group);
	mem_free(r);
	return NULL;
}

static void
epollsets_free(struct loop *l, struct epollsets *r)
{
	HASH_DEL(l->balance->epollsets, r);
	epollset_group_free(r->group);
	mem_free(r);
}

/* Returns the number of slots in use. Slots whose workers leave because the app got smaller do not
 * count. */
static unsigned
width_of(const struct loop *l, const char *app)
{
	const struct app *a = core_find_app(l->core, app);

	return a && a->target_len > 0 ? a->target_len : 1;
}

static void
complain(struct loop *l, const struct action *a, int r)
{
	const struct log_who who = {
	    .app = a->app,
	    .slot = a->slot,
	    .pid = a->pid,
	    .generation = a->generation,
	};

	if (r < 0)
		tell(l, LOG_LEVEL_WARN, "ring_incomplete", &who, "its epoll set is invalid: %s",
		    strerror(-r));
}

/* Describes w for its set, with room for CONF_LISTENERS_MAX sources. */
static struct epollset_worker
describe(const struct worker *w, struct epollset_source *sources)
{
	const struct launch *la = w->generation->launch;
	struct epollset_worker who = {
	    .id = w->id,
	    .slot = w->slot->index,
	    .seat = w->seat,
	    .neighbours = w->neighbours,
	    .own_slot_only = la->plan.affinity == AFFINITY_CLIENT,
	    .sources = sources,
	};

	for (size_t i = 0; i < la->listeners_len; i++)
		if (la->listen[i]->kind != LISTEN_UDP)
			sources[who.sources_len++] =
			    (struct epollset_source){la->listeners[i], la->listen[i]->name};
	return who;
}

static void
epollsets_give(struct loop *l, const struct action *a)
{
	const struct worker *w = core_find_worker(l->core, a->worker);
	const struct launch *la = w ? w->generation->launch : NULL;
	struct epollset_source sources[CONF_LISTENERS_MAX];
	struct epollset_worker who;
	struct epollsets *r = la ? find_or_make(l, a->app) : NULL;

	if (!r) {
		complain(l, a, la ? -ENOMEM : 0);
		return;
	}
	who = describe(w, sources);
	complain(l, a, epollset_give(r->group, &who, width_of(l, a->app)));
}

static void
epollsets_join(struct loop *l, const struct action *a)
{
	struct epollsets *r = find(l, a->app);

	if (r && a->epollset.is_trial)
		complain(l, a, epollset_begin_trial(r->group, a->worker));
	else if (r)
		complain(l, a, epollset_join(r->group, a->worker, width_of(l, a->app)));
}

static void
epollsets_cut(struct loop *l, const struct action *a)
{
	struct epollsets *r = find(l, a->app);

	if (r)
		epollset_cut(r->group, a->worker);
}

static void
epollsets_kick(struct loop *l, const struct action *a)
{
	struct epollsets *r = find(l, a->app);

	/* After a failure the core tries again at its next look at the queue. */
	if (r && a->slot >= 0)
		(void)epollset_kick(r->group, a->worker, (unsigned)a->slot, a->seat);
}

/* Sets the mode of sockets that all workers share. Such a socket may be made blocking only while no
 * worker lives that relies on a non-blocking one. launch_assert_modes() does this for the sockets
 * of a seat when a worker starts. */
static void
settle_shared(struct loop *l, const struct action *a, const struct epollsets *r)
{
	const struct app *app = core_find_app(l->core, a->app);
	const struct launch *la = a->launch;

	for (size_t i = 0; app && app->alive == 0 && i < la->listeners_len; i++)
		if (la->listeners[i]->shape == LISTENER_ONE &&
		    !(r && epollset_uses(r->group, la->listeners[i])))
			listener_assert_mode(la->listeners[i], 0, 0, la->plan.nonblocking);
}

/* If the new worker may be any program, no other worker reads its socket from now on (R13). */
static void
epollsets_before_spawn(struct loop *l, const struct action *a)
{
	struct epollsets *r = a->spawn.alone ? find_or_make(l, a->app) : find(l, a->app);
	const struct worker *w = a->spawn.alone ? core_find_worker(l->core, a->worker) : NULL;

	if (w)
		complain(l, a,
		    r ? epollset_leave_alone(r->group, a->worker, worker_home(w), a->seat)
		      : -ENOMEM);
	settle_shared(l, a, r);
}

/* Closes the master's copy of the worker's epoll set (R12), and wakes other workers for the connections
 * that wait. */
static void
epollsets_forget(struct loop *l, struct proc *ended)
{
	worker_id worker = ended->worker;
	struct proc *p = procs_find(l, worker);
	struct epollsets *r = p ? find(l, p->app) : NULL;

	if (!r)
		return;
	/* After a failure, the next worker that joins settles the rest. */
	(void)epollset_forget(r->group, worker);
	if (epollset_group_is_idle(r->group))
		epollsets_free(l, r);
}

static void
epollsets_done(struct loop *l)
{
	struct epollsets *r, *next;

	HASH_ITER (hh, l->balance->epollsets, r, next)
		epollsets_free(l, r);
}

static void
epollsets_before_action(struct loop *l, const struct action *a)
{
	if (a->kind == ACTION_SPAWN)
		epollsets_before_spawn(l, a);
}

static void
epollsets_after_action(struct loop *l, const struct action *a)
{
	if (a->kind == ACTION_EPOLLSET_GIVE)
		epollsets_give(l, a);
	else if (a->kind == ACTION_EPOLLSET_JOIN)
		epollsets_join(l, a);
	else if (a->kind == ACTION_EPOLLSET_CUT)
		epollsets_cut(l, a);
	else if (a->kind == ACTION_KICK)
		epollsets_kick(l, a);
}

const struct rescue_method epollsets_rescue = {
    .done = epollsets_done,
    .before_action = epollsets_before_action,
    .after_action = epollsets_after_action,
    .forget = epollsets_forget,
};

/* --- another master ------------------------------------------------------------------------- */

json_t *
epollsets_save(struct loop *l, const char *app)
{
	const struct epollsets *r = find(l, app);

	return r ? json_pack("{s:s, s:o}", "app", r->app, "group", epollset_save(r->group))
	         : json_object();
}

static void
load_members(struct loop *l, struct epollset_group *g, const json_t *members)
{
	struct epollset_source sources[CONF_LISTENERS_MAX];
	const json_t *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		json_int_t id = json_integer_value(json_object_get(member, "worker"));
		const struct worker *w = core_find_worker(l->core, (worker_id)id);
		struct epollset_worker who;
		int r = -ESRCH;

		if (w) {
			who = describe(w, sources);
			r = epollset_load(g, &who, member);
		}
		if (r < 0)
			log_warn("ring_incomplete", NULL,
			    "cannot modify the epoll set of worker %u: %s", (unsigned)id,
			    strerror(-r));
	}
}

void
epollsets_load(struct loop *l, const json_t *list)
{
	const json_t *o;
	size_t i;

	json_array_foreach(list, i, o)
	{
		const char *app = json_string_value(json_object_get(o, "app"));
		const json_t *group = json_object_get(o, "group");
		struct epollsets *r = app ? find_or_make(l, app) : NULL;

		if (r && epollset_load_group(r->group, group) == 0)
			load_members(l, r->group, json_object_get(group, "members"));
	}
}
