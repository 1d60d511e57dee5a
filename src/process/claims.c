/*
 * claims: see the header.
 */
#include "process/claims.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/stat.h>
#include <utlist.h>

#include "base/err.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "bind/bind.h"
#include "core/cluster.h"
#include "keeper/keeper.h"
#include "ipc/fields.h"
#include "launch/asked.h"
#include "launch/launch.h"
#include "launch/prepared.h"
#include "loop/balancer.h"
#include "loop/loop.h"
#include "loop/tell.h"
#include "process/inspector.h"
#include "process/process.h"
#include "sys/holder.h"
#include "sys/progsock.h"

struct claim {
	const struct listener *listener;
	bool named; /* by the configuration */
	bool inherited; /* the program bound nothing: the worker got the socket at its start */
	bool settled; /* the core was told */
	struct claim *next;
};

/* A question of the keeper, with the worker and the socket that it is about. */
struct inquiry {
	struct loop *l;
	struct proc *p;
	const struct worker *w;
	struct launch *la;
	const struct keeper_word *word;
	struct progsock socket;
	struct bind_address asked;
};

bool
claims_has(const struct proc *p, const struct listener *ls)
{
	const struct claim *c;

	LL_FOREACH (p->claims, c)
		if (c->listener == ls)
			return true;
	return false;
}

void
claims_free(struct proc *p)
{
	while (p->claims) {
		struct claim *c = p->claims;

		LL_DELETE(p->claims, c);
		mem_free(c);
	}
}

static void
add_claim(const struct inquiry *q, const struct listener *ls, bool named, bool inherited)
{
	struct claim *c = claims_has(q->p, ls) ? NULL : mem_calloc(1, sizeof(*c));

	if (!c)
		return; /* out of memory: the worker counts as not listening */
	c->listener = ls;
	c->named = named;
	c->inherited = inherited;
	LL_PREPEND(q->p->claims, c);
}

/* --- which listener an address means ---------------------------------------------------------- */

static unsigned
score(const struct conf_listen *conf, const struct listener *ls, const struct bind_address *asked)
{
	struct bind_listener candidate;
	struct str text = {0};
	unsigned n = 0;

	if (conf->kind == LISTEN_UNIX)
		return 0;
	str_add(&text, "3=");
	listen_add_address(&text, conf, ls->port);
	if (!str_failed(&text) && bind_parse(str_text(&text), &candidate, 1) == 1)
		n = bind_score(&candidate, asked);
	str_free(&text);
	return n;
}

/* Finds the listener of la that matches the address best. Returns false if none matches. */
static bool
find(const struct launch *la, const struct bind_address *asked, size_t *ret)
{
	unsigned best = 0;

	for (size_t i = 0; i < la->listeners_len; i++) {
		unsigned n = score(la->listen[i], la->listeners[i], asked);

		if (n <= best)
			continue;
		best = n;
		*ret = i;
	}
	return best > 0;
}

/* Returns true if any generation of the app has opened the address, so that the new one may use it,
 * too. */
static bool
is_served_by_app(const struct inquiry *q)
{
	const struct launch *la;
	size_t i;

	DL_FOREACH (q->l->launches->all, la)
		if (strcmp(la->app->name, q->la->app->name) == 0 && find(la, &q->asked, &i))
			return true;
	return false;
}

/* Turns the address into the query of a Node worker, since the same rules apply to both. */
static void
make_query(const struct inquiry *q, struct node_query *ret)
{
	*ret = (struct node_query){
	    .type = NODE_ADDRESS_TCP,
	    .port = q->asked.port,
	    .fd = -1,
	    .backlog = -1,
	    .v6only = q->asked.families == BIND_V6,
	};
	/* inet_ntop() can't fail here: an address has at most 45 characters. */
	(void)inet_ntop(q->asked.families == BIND_V4 ? AF_INET : AF_INET6, q->asked.host,
	    ret->address, sizeof(ret->address));
}

static void
tell_failure(const struct inquiry *q, const struct err *e)
{
	const struct log_who who = {
	    .app = q->p->app,
	    .slot = (int)q->p->slot,
	    .pid = q->p->pid,
	    .generation = q->p->generation,
	};

	if (e->text[0])
		tell(q->l, LOG_LEVEL_WARN, "listen_failed", &who, "bind: %s", e->text);
}

/* --- answers ---------------------------------------------------------------------------------- */

static void
give(const struct inquiry *q, int fd, bool is_ours, struct claim_answer *ret)
{
	progsock_copy_settings(&q->socket, fd);
	*ret = (struct claim_answer){.fd = fd, .is_ours = is_ours, .cloexec = q->socket.cloexec};
}

/* Gives the program the listening socket of its worker's slot. */
static void
give_listener(const struct inquiry *q, struct listener *ls, bool named, struct claim_answer *ret)
{
	give(q, listener_fd(ls, worker_home(q->w), q->w->seat), false, ret);
	add_claim(q, ls, named, false);
}

/* Returns true if the program opens an address by itself that `listen` does not name. Two workers could not open
 * the same one, so this is not for the port of an address of `listen`: servers that are to listen on localhost
 * open both 127.0.0.1 and ::1. */
static bool
is_left_alone(const struct inquiry *q)
{
	const struct conf_app *app = q->la->app;

	for (size_t i = 0; i < app->listen_len; i++)
		if (app->listen[i].kind == LISTEN_TCP && q->la->listeners[i]->port == q->asked.port)
			return false;
	return app->listen_len > 0;
}

/* Explains why the program does not get the port, once for each launch of the app. Names the process that has it if
 * nobody needs the master, because the search may take 50 ms. */
static void
explain_refusal(const struct inquiry *q, int error, struct err *e)
{
	unsigned port = q->asked.port;
	char name[64];
	pid_t pid;

	if (e->text[0] || q->la->told_bind)
		return;
	q->la->told_bind = true;
	if (error == -EACCES && port < 1024)
		err_set(e, error,
		    "port %u: %s: ports below 1024 need CAP_NET_BIND_SERVICE (or root): choose another port",
		    port, strerror(-error));
	else if (error == -EADDRINUSE && !core_serves(q->l->core) &&
	         holder_find(q->asked.port, false, &pid, name) == 0)
		err_set(e, error,
		    "port %u: %s: process %d (%s) listens there: stop it or choose another port",
		    port, strerror(-error), (int)pid, name);
	else
		err_set(e, error, "port %u: %s", port, strerror(-error));
}

static void
on_bind(const struct inquiry *q, struct claim_answer *ret)
{
	const struct sockaddr *address = (const struct sockaddr *)&q->word->address;
	struct listener *ls = NULL;
	struct node_query query;
	struct err e = {{0}};
	size_t i = 0;
	bool found = find(q->la, &q->asked, &i), named = found && i < q->la->app->listen_len;
	int fd = -1, r = 0;

	if (q->asked.kind == BIND_UDP) {
		if (named)
			give_listener(q, q->la->listeners[i], true, ret);
		return;
	}
	if (!named && is_left_alone(q))
		return;
	if (!named) {
		make_query(q, &query);
		r = asked_check(q->l, q->la, &query, &e);
	}
	if (r == 0)
		r = progsock_reserve(
		    &q->socket, address, q->word->address_len, !named && !is_served_by_app(q), &fd);
	if (r == 0) {
		give(q, fd, true, ret);
	} else if (found) {
		/* No second socket can be bound beside the listening one, which does not share its
		 * port: give the program the listening socket now. */
		give_listener(q, q->la->listeners[i], named, ret);
	} else if (is_served_by_app(q) && asked_open(q->l, q->la, &query, &ls, &e) == 0) {
		give_listener(q, ls, false, ret);
	} else {
		ret->error = -r;
		explain_refusal(q, r, &e);
		tell_failure(q, &e);
	}
}

/* The program listens on an address that is left to it. If no worker has ever served, it may know only this one:
 * tells how it gets that of `listen` in its place. */
static void
advise_on_port(const struct inquiry *q)
{
	const struct log_who who = {.app = q->p->app, .slot = -1};
	struct listener *ls = q->la->listeners[0];

	if (q->w->app->ever_ready || ls->told_unused || q->asked.kind != BIND_TCP ||
	    q->la->app->listen[0].kind != LISTEN_TCP || claims_has(q->p, ls))
		return;
	ls->told_unused = true;
	tell(q->l, LOG_LEVEL_INFO, "listener_unused", &who,
	    "listen = %s: the program listens on port %u; if that is where it serves, write ?as=%u behind "
	    "the address",
	    q->la->app->listen[0].text, (unsigned)q->asked.port, (unsigned)q->asked.port);
}

static void
on_listen(const struct inquiry *q, struct claim_answer *ret)
{
	struct listener *ls = NULL;
	struct node_query query;
	struct err e = {{0}};
	size_t i = 0;
	bool named;
	int r = 0;

	if (find(q->la, &q->asked, &i))
		ls = q->la->listeners[i];
	named = ls && i < q->la->app->listen_len;
	if (q->socket.listens) {
		/* Ignore a second listen(): it would only shorten the accept queue. */
		if (ls && claims_has(q->p, ls))
			ret->error = 0;
		return;
	}
	if (!ls && is_left_alone(q)) {
		advise_on_port(q);
		return;
	}
	if (!ls) {
		make_query(q, &query);
		r = asked_open(q->l, q->la, &query, &ls, &e);
	}
	if (r == 0) {
		give_listener(q, ls, named, ret);
		return;
	}
	ret->error = -r;
	tell_failure(q, &e);
}

/* Notes that the program uses a socket that the worker got at its start, if it calls listen() for one. */
static void
note_inherited(const struct inquiry *q)
{
	struct stat mine, theirs;

	if (fstat(q->socket.fd, &theirs) != 0)
		return;
	for (size_t i = 0; i < q->la->listeners_len; i++) {
		struct listener *ls = q->la->listeners[i];
		int fd = listener_fd(ls, worker_home(q->w), q->w->seat);

		if (launch_is_given(q->la, i) && fd >= 0 && fstat(fd, &mine) == 0 &&
		    mine.st_ino == theirs.st_ino)
			add_claim(q, ls, i < q->la->app->listen_len, true);
	}
}

/* Fills q->asked with the address of the call: the argument of bind(), or the address that the
 * listening socket is bound to. Returns false unless it is a TCP or UDP socket with a port. */
static bool
describe(struct inquiry *q)
{
	const struct keeper_word *word = q->word;
	bool binds = word->call.kind == TRAP_BIND;
	const struct sockaddr_storage *address = binds ? &word->address : &q->socket.address;
	socklen_t len = binds ? word->address_len : q->socket.address_len;
	enum bind_kind kind = q->socket.type == SOCK_STREAM ? BIND_TCP : BIND_UDP;

	if ((q->socket.domain != AF_INET && q->socket.domain != AF_INET6) ||
	    (q->socket.type != SOCK_STREAM && q->socket.type != SOCK_DGRAM))
		return false;
	return sockaddr_to_address(
	           (const struct sockaddr *)address, len, kind, q->socket.v6only, &q->asked) &&
	       q->asked.port != 0;
}

/* Reads the address of a bind() from the worker's memory if the keeper could not. With
 * kernel.yama.ptrace_scope = 1 only an ancestor may read it, and the keeper is none. The master
 * reads it only if the worker runs as the same user, since memory that never arrives would block
 * the master. */
static bool
complete(const struct inquiry *q, struct keeper_word *word)
{
	socklen_t len = 0;

	if (word->call.kind != TRAP_BIND || word->address_len > 0)
		return true;
	if (q->la->change_user || trap_read_address(&word->call, &word->address, &len) < 0)
		return false;
	word->address_len = len;
	return true;
}

/* Returns true if the call is for the port of Node's inspector, and the configuration does not name it. */
static bool
is_inspector(const struct inquiry *q)
{
	return q->asked.kind == BIND_TCP && q->la->app->listen_len == 0 &&
	       inspector_has_port(q->word->call.thread, q->asked.port);
}

void
claims_decide(struct loop *l, const struct keeper_word *question, struct claim_answer *ret)
{
	struct keeper_word word = *question;
	struct inquiry q = {.l = l, .word = &word, .socket = {.fd = -1}};
	int r;

	q.w = core_find_worker(l->core, question->worker);
	q.p = procs_find(l, question->worker);
	if (!q.w || !q.p)
		return;
	q.la = q.w->generation->launch;
	r = complete(&q, &word) ? progsock_open(word.call.thread, word.call.fd, &q.socket) : -EPERM;
	if (r < 0) {
		log_debug("interception_failed", NULL, "%s: a bind() can't be looked at: %s",
		    q.p->app, strerror(-r));
		return;
	}
	if (q.socket.listens)
		note_inherited(&q);
	if (describe(&q) && !is_inspector(&q)) {
		if (q.asked.kind == BIND_TCP && !q.socket.listens) {
			struct node_query query;

			make_query(&q, &query);
			launch_claim_offer(l, q.la, query.address, q.asked.port);
		}
		if (word.call.kind == TRAP_BIND)
			on_bind(&q, ret);
		else
			on_listen(&q, ret);
	}
	progsock_done(&q.socket);
}

void
claims_settle(struct loop *l, worker_id worker)
{
	struct proc *p = procs_find(l, worker);
	struct event ev = {.kind = EVENT_LISTENS, .worker = worker};
	struct claim *c = p ? p->claims : NULL;
	const struct launch *la;

	/* A new claim is the first of the list, and at most one is new. */
	if (!c || c->settled)
		return;
	la = core_find_worker(l->core, worker)->generation->launch;
	c->settled = true;
	ev.listens.named = c->named;
	ev.listens.address = c->listener->key;
	ev.listens.inherited = c->inherited;
	ev.listens.no_offer = !launch_is_offered(la);
	l->balancer->steer(l, (struct listener *)(uintptr_t)c->listener);
	loop_step(l, &ev);
}

json_t *
claims_save(const struct proc *p)
{
	json_t *list = json_array();
	const struct claim *c;

	LL_FOREACH (p->claims, c)
		(void)json_array_append_new(
		    list, json_pack("{s:o, s:b, s:b}", "listener", fields_text(c->listener->key),
		              "named", c->named, "settled", c->settled));
	return list;
}

void
claims_load(struct loop *l, struct proc *p, const json_t *list)
{
	const json_t *o;
	size_t i;

	json_array_foreach(list, i, o)
	{
		const char *key = json_string_value(json_object_get(o, "listener"));
		const struct listener *ls =
		    key ? listener_find(&l->launches->listeners, key) : NULL;
		struct claim *c = ls ? mem_calloc(1, sizeof(*c)) : NULL;

		if (!c)
			continue;
		c->listener = ls;
		c->named = json_is_true(json_object_get(o, "named"));
		c->settled = json_is_true(json_object_get(o, "settled"));
		LL_APPEND(p->claims, c);
	}
}
