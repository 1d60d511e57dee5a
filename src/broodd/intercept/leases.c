/*
 * leases: tracks which worker listens where. The kernel does not report close() on a socket that the
 * master holds, too, so the master searches the worker's descriptors in /proc. If any of them cannot
 * be read, the port counts as open.
 */
#include "broodd/intercept/leases.h"

#include <sys/stat.h>
#include <utlist.h>

#include "lib/util/clock.h"
#include "lib/util/mem.h"
#include "broodd/core/appkind.h"
#include "broodd/core/cluster.h"
#include "broodd/core/worker.h"
#include "lib/proto/fields.h"
#include "broodd/launch/launch.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/balancer.h"
#include "broodd/loop/loop.h"
#include "broodd/intercept/bindings.h"
#include "broodd/intercept/interception.h"
#include "broodd/worker/process.h"
#include "broodd/intercept/sockusers.h"
#include "lib/linux/proc.h"
#include "lib/linux/progsock.h"

#define DEPTH_MAX 64
#define SERVED_US 5000000

static struct claim *
find_claim(const struct proc *p, const struct listener *ls)
{
	struct claim *c;

	LL_SEARCH_SCALAR(p->claims, c, listener, ls);
	return c;
}

bool
leases_has(const struct proc *p, const struct listener *ls)
{
	return find_claim(p, ls) != NULL;
}

void
leases_free(struct proc *p)
{
	bindings_free(p);
	while (p->claims) {
		struct claim *c = p->claims;

		if (c->is_helpers)
			interception_review_soon(p->loop);
		LL_DELETE(p->claims, c);
		mem_free(c);
	}
}

void
leases_add(struct proc *p, const struct claim *claim)
{
	struct claim *c = find_claim(p, claim->listener);

	if (c) {
		c->pid = claim->pid;
		c->number = claim->number;
		c->origin = claim->origin;
		return;
	}
	c = mem_alloc(sizeof(*c));
	if (!c)
		return;
	*c = *claim;
	LL_PREPEND(p->claims, c);
}

static bool
is_asked(const struct claim *c)
{
	return !c->named && !c->inherited;
}

static const char *
address_of(const struct claim *c)
{
	return c->listener->kind == LISTEN_UNIX ? ADDRESS_UNIX : c->listener->key;
}

/* Tells the core that the slot's next worker need not listen at the address. */
static void
forget_address(struct loop *l, const struct proc *p, const struct claim *c)
{
	const struct event ev = {
	    .kind = EVENT_LISTENS,
	    .worker = p->worker,
	    .listens = {.address = address_of(c), .forget = true},
	};

	c->listener->is_transient = true;
	loop_step(l, &ev);
}

/* --- helpers ---------------------------------------------------------------------------------- */

static bool
descends_from(const struct proc *p, pid_t pid, pid_t ancestor)
{
	for (unsigned i = 0; i < DEPTH_MAX && ancestor > 0 && pid > 1 && pid != p->pid; i++) {
		pid = proc_parent(pid);
		if (pid == ancestor)
			return true;
	}
	return false;
}

/* Compares the new claim with the worker's other ones: a helper may listen before its parent does. */
static void
mark_helpers(struct loop *l, struct proc *p, struct launch *la, struct claim *added)
{
	struct claim *c;

	LL_FOREACH (added->next, c) {
		if (is_asked(added) && descends_from(p, added->pid, c->pid)) {
			added->is_helpers = true;
		} else if (is_asked(c) && !c->is_helpers && descends_from(p, c->pid, added->pid)) {
			c->is_helpers = true;
			launch_prefer_listener(la, added->listener, c->listener);
			forget_address(l, p, c);
		}
	}
}

void
leases_settle(struct loop *l, worker_id worker)
{
	struct proc *p = procs_find(l, worker);
	struct event ev = {.kind = EVENT_LISTENS, .worker = worker};
	struct claim *c = p ? p->claims : NULL;
	struct launch *la;

	/* A new claim is the first of the list, and at most one is new. */
	if (!c || c->settled)
		return;
	la = core_find_worker(l->core, worker)->generation->launch;
	c->settled = true;
	mark_helpers(l, p, la, c);
	c->listener->is_transient = c->is_helpers;
	if (is_asked(c))
		interception_review_soon(l);
	ev.listens.named = c->named;
	ev.listens.address = c->is_helpers ? NULL : address_of(c);
	ev.listens.inherited = c->inherited;
	ev.listens.no_offer = !launch_is_offered(la);
	l->balancer->steer(l, c->listener);
	loop_step(l, &ev);
}

/* --- closed ports ----------------------------------------------------------------------------- */

static bool
is_closed(struct loop *l, const struct worker *w, struct claim *c)
{
	struct stat st;

	/* The keeper has not yet put the listener in the place of the program's socket. */
	if (c->origin != 0 && progsock_inode(c->pid, c->number) == c->origin)
		return false;
	return c->pid > 0 && fstat(listener_fd(c->listener, worker_home(w), w->seat), &st) == 0 &&
	       sockusers_find(l, w->pid, st.st_ino, &c->pid, &c->number) == 0;
}

/* A worker that is stopping closes its sockets, too, but its successor needs them. The same goes for
 * a server that closes its only port after serving for a while, since it is about to exit. */
static void
end_closed_claims(struct loop *l, const struct worker *w, uint16_t except)
{
	struct proc *p = procs_find(l, w->id);
	struct claim *c, *next;

	if (!p || !p->claims || p->ended || (w->state != WORKER_STARTING && !worker_serves(w)))
		return;
	if (!p->claims->next && worker_serves(w) && clock_now_us() - w->ready_us > SERVED_US)
		return;
	LL_FOREACH_SAFE (p->claims, c, next) {
		if (!is_asked(c) || (except != 0 && c->listener->port == except) ||
		    !is_closed(l, w, c))
			continue;
		LL_DELETE(p->claims, c);
		forget_address(l, p, c);
		l->balancer->steer(l, c->listener);
		mem_free(c);
	}
}

static bool
is_needed(struct loop *l, const struct launch *la, const struct listener *ls)
{
	const struct app *a = core_find_app(l->core, la->app->name);

	for (const struct worker *w = l->core->workers; w; w = w->by_id.next) {
		const struct proc *p = w->generation->launch == la ? procs_find(l, w->id) : NULL;

		if (p && leases_has(p, ls))
			return true;
	}
	return a && appkind_remembers(a, ls->key);
}

/* The port of a crashed worker stays open for its successor, unless there is no room for new ones. */
static void
drop_unneeded(struct loop *l, struct launch *la)
{
	bool is_full = la->listeners_len == CONF_LISTENERS_MAX;

	/* Go backwards: the last listener takes the place of a dropped one. */
	for (size_t i = la->listeners_len; i-- > 0;) {
		struct listener *ls = la->listeners[i];

		if (!launch_is_given(la, i) && (ls->is_transient || is_full) &&
		    !is_needed(l, la, ls))
			launch_drop_listener(l, la, ls);
	}
}

void
leases_release_closed(struct loop *l, worker_id worker, uint16_t port)
{
	const struct worker *w = core_find_worker(l->core, worker);

	if (!w)
		return;
	end_closed_claims(l, w, port);
	drop_unneeded(l, w->generation->launch);
}

void
leases_on_stall(struct loop *l, worker_id worker)
{
	const struct proc *p = procs_find(l, worker);

	if (p && p->claims && p->claims->next)
		interception_review_soon(l);
}

void
leases_review(struct loop *l)
{
	struct launch *la;

	for (const struct worker *w = l->core->workers; w; w = w->by_id.next)
		end_closed_claims(l, w, 0);
	DL_FOREACH (l->launches->all, la)
		if (la->plan.intercepted)
			drop_unneeded(l, la);
}

/* --- another master --------------------------------------------------------------------------- */

static const struct field claim_fields[] = {
    FIELD_OF(struct claim, "named", named, FIELD_BOOL, 0),
    FIELD_OF(struct claim, "inherited", inherited, FIELD_BOOL, 0),
    FIELD_OF(struct claim, "process", pid, FIELD_INT, 0),
    FIELD_OF(struct claim, "number", number, FIELD_INT, 0),
    FIELD_OF(struct claim, "is_helpers", is_helpers, FIELD_BOOL, 0),
};

#define CLAIM_FIELDS (sizeof(claim_fields) / sizeof(*claim_fields))

json_t *
leases_save(const struct proc *p)
{
	json_t *list = json_array();
	const struct claim *c;

	LL_FOREACH (p->claims, c) {
		json_t *o = json_pack("{s:o, s:b, s:b}", "listener", fields_text(c->listener->key),
		    "named", c->named, "settled", c->settled);

		fields_save(o, claim_fields, CLAIM_FIELDS, c);
		(void)json_array_append_new(list, o);
	}
	return list;
}

void
leases_load(struct loop *l, struct proc *p, const json_t *list)
{
	const json_t *o;
	size_t i;

	json_array_foreach(list, i, o)
	{
		const char *key = json_string_value(json_object_get(o, "listener"));
		struct listener *ls = key ? listener_find(&l->launches->listeners, key) : NULL;
		struct claim *c = ls ? mem_calloc(1, sizeof(*c)) : NULL;

		if (!c)
			continue;
		c->listener = ls;
		(void)fields_load(o, claim_fields, CLAIM_FIELDS, c); /* all of them are optional */
		c->settled = json_is_true(json_object_get(o, "settled"));
		LL_APPEND(p->claims, c);
	}
}
