/*
 * epollset: see the header.
 *
 * A member is a worker with an epoll set. It has a list of places, which are the sockets that the
 * worker knows, in the order in which the master sent them. An event in the set carries the index
 * of the place. The list only grows. The epoll set contains those places that the worker shall read
 * now.
 */
#include "broodd/balance/epollset.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>
#include <utlist.h>

#include "lib/util/array.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/proto/fields.h"
#include "broodd/listener/listener.h"
#include "broodd/worker/channel.h"

#define SEATS       2
#define LINE_UP_MAX 8 /* most readers of one socket that are registered again at once */

/* A socket that the master has sent to a worker. */
struct place {
	const struct listener *ls;
	unsigned slot;
	uint8_t seat;
	bool in; /* registered in the worker's set */
};

struct member {
	worker_id id;
	unsigned slot, seat;
	unsigned neighbours;
	bool own_slot_only;
	bool joined;
	bool is_on_trial; /* until then, it reads only its own sockets */
	int set;
	struct epollset_source *sources;
	size_t sources_len;
	struct place *places;
	size_t len, cap;
	struct member *next; /* in the same slot */
};

struct epollset_group {
	epollset_send_fn send;
	void *arg;
	unsigned width; /* slots in use */
	unsigned len, cap; /* slots that have been in use */
	struct member **slots;
	/* For each slot and seat: the only worker that may read it; 0 = no such worker. */
	worker_id *alone;
};

struct epollset_group *
epollset_group_new(epollset_send_fn send, void *arg)
{
	struct epollset_group *g = mem_calloc(1, sizeof(*g));

	if (!g)
		return NULL;
	g->send = send;
	g->arg = arg;
	g->width = 1;
	return g;
}

static void
member_free(struct member *m)
{
	fd_close(&m->set);
	mem_free(m->sources);
	mem_free(m->places);
	mem_free(m);
}

void
epollset_group_free(struct epollset_group *g)
{
	if (!g)
		return;
	for (unsigned i = 0; i < g->len; i++) {
		while (g->slots[i]) {
			struct member *m = g->slots[i];

			LL_DELETE(g->slots[i], m);
			member_free(m);
		}
	}
	mem_free(g->slots);
	mem_free(g->alone);
	mem_free(g);
}

bool
epollset_group_is_idle(const struct epollset_group *g)
{
	for (unsigned i = 0; i < g->len; i++)
		if (g->slots[i] || g->alone[i * SEATS] || g->alone[i * SEATS + 1])
			return false;
	return true;
}

static int
reserve(struct epollset_group *g, unsigned n)
{
	if (n > g->cap) {
		if (ARRAY_RESIZE(g->slots, n) < 0 || ARRAY_RESIZE(g->alone, (size_t)n * SEATS) < 0)
			return -ENOMEM;
		g->cap = n;
	}
	for (; g->len < n; g->len++) {
		g->slots[g->len] = NULL;
		g->alone[g->len * SEATS] = g->alone[g->len * SEATS + 1] = 0;
	}
	return 0;
}

static struct member *
find(const struct epollset_group *g, worker_id worker)
{
	for (unsigned i = 0; i < g->len; i++)
		for (struct member *m = g->slots[i]; m; m = m->next)
			if (m->id == worker)
				return m;
	return NULL;
}

static int
first_error(int so_far, int r)
{
	return so_far < 0 ? so_far : r;
}

/* --- who reads what ------------------------------------------------------------------------- */

static unsigned
reach_of(const struct epollset_group *g, const struct member *m)
{
	unsigned most = g->width - 1;
	unsigned reach = m->neighbours;

	if (m->own_slot_only)
		return 0;
	if (reach == 0)
		reach = g->width > WAITSET_WIDE ? WAITSET_REACH : most;
	return reach < most ? reach : most;
}

/* Returns true if the worker is near enough to read that socket. Does not look at seats that are
 * left alone. */
static bool
reaches(const struct epollset_group *g, const struct member *m, const struct place *p)
{
	if (p->ls->shape == LISTENER_ONE)
		return true;
	if (p->ls->shape == LISTENER_PER_SLOT || m->own_slot_only || p->slot == m->slot)
		return p->slot == m->slot;
	return (p->slot + g->width - m->slot % g->width) % g->width <= reach_of(g, m);
}

static bool
should_read(const struct epollset_group *g, const struct member *m, const struct place *p)
{
	if (!(m->joined || m->is_on_trial) || !reaches(g, m, p))
		return false;
	if (p->ls->shape != LISTENER_STEERED || (p->slot == m->slot && p->seat == m->seat))
		return true;
	return m->joined && g->alone[p->slot * SEATS + p->seat] == 0;
}

static struct place *
find_place(const struct member *m, const struct place *p)
{
	for (size_t i = 0; i < m->len; i++) {
		struct place *mine = &m->places[i];

		if (mine->slot == p->slot && mine->seat == p->seat && mine->ls == p->ls)
			return mine;
	}
	return NULL;
}

/* --- registrations -------------------------------------------------------------------------- */

static int
fd_of(const struct place *p)
{
	return listener_fd(p->ls, p->slot, p->seat);
}

static int
put_in(struct member *m, struct place *p)
{
	struct epoll_event ev = {
	    .events = EPOLLIN | EPOLLEXCLUSIVE,
	    .data.u64 = (uint64_t)(p - m->places),
	};
	int r;

	if (p->in)
		return 0;
	/* The previous worker may have made the socket blocking. Then accept() would hang in a
	 * worker that comes second (R13). */
	r = fd_set_nonblocking(fd_of(p), true);
	if (r == 0 && epoll_ctl(m->set, EPOLL_CTL_ADD, fd_of(p), &ev) != 0)
		r = -errno;
	p->in = r == 0;
	return r;
}

static void
take_out(struct member *m, struct place *p)
{
	if (p->in)
		(void)epoll_ctl(m->set, EPOLL_CTL_DEL, fd_of(p), NULL); /* it is in the set */
	p->in = false;
}

static int
put_in_again(struct member *m, struct place *p)
{
	take_out(m, p);
	return put_in(m, p);
}

/* Calls fn for each worker that reads p or should read it, in the order in which the kernel is to
 * wake them: the worker that owns the seat, the other workers of the slot, then the slots before
 * it. */
typedef int (*reader_fn)(
    const struct epollset_group *g, struct member *m, struct place *p, void *arg);

static int
call_readers_in(const struct epollset_group *g, unsigned slot, const struct place *p, bool owners,
    reader_fn fn, void *arg)
{
	int r = 0;

	for (struct member *m = g->slots[slot]; m; m = m->next) {
		bool owns = slot == p->slot && m->seat == p->seat;
		struct place *mine = owns == owners ? find_place(m, p) : NULL;

		if (mine && (mine->in || should_read(g, m, mine)))
			r = first_error(r, fn(g, m, mine, arg));
	}
	return r;
}

static int
call_readers(
    const struct epollset_group *g, const struct place *p, bool owner_too, reader_fn fn, void *arg)
{
	unsigned slot = p->slot % g->len;
	int r = 0;

	if (owner_too)
		r = call_readers_in(g, slot, p, true, fn, arg);
	for (unsigned i = 0; i < g->len; i++, slot = (slot > 0 ? slot : g->len) - 1)
		r = first_error(r, call_readers_in(g, slot, p, false, fn, arg));
	return r;
}

static int
count_reader(const struct epollset_group *g, struct member *m, struct place *p, void *arg)
{
	(void)g;
	(void)m;
	*(unsigned *)arg += p->in;
	return 0;
}

static int
line_up_one(const struct epollset_group *g, struct member *m, struct place *p, void *arg)
{
	unsigned *left = arg;

	(void)g;
	if (!p->in || *left == 0)
		return 0;
	--*left;
	return put_in_again(m, p);
}

static int
line_up_all(const struct epollset_group *g, struct member *m, struct place *p, void *arg)
{
	(void)arg;
	take_out(m, p);
	return should_read(g, m, p) ? put_in(m, p) : 0;
}

static bool
something_waits(int fd)
{
	struct pollfd look = {.fd = fd, .events = POLLIN};

	return poll(&look, 1, 0) > 0 && (look.revents & POLLIN);
}

/* A worker may have been woken for a connection without accepting it. Registers some readers again,
 * so that the kernel wakes one of them: all in their order, or, if there are many, some without the
 * owner, so that the owner stays the first. */
static void
offer_again(const struct epollset_group *g, const struct place *p)
{
	unsigned readers = 0, left = LINE_UP_MAX;

	if (!something_waits(fd_of(p)))
		return;
	(void)call_readers(g, p, true, count_reader, &readers);
	(void)call_readers(g, p, readers <= LINE_UP_MAX, line_up_one, &left);
}

static void
empty(const struct epollset_group *g, struct member *m)
{
	m->joined = m->is_on_trial = false;
	for (size_t i = 0; i < m->len; i++) {
		bool was_in = m->places[i].in;

		take_out(m, &m->places[i]);
		if (was_in)
			offer_again(g, &m->places[i]);
	}
}

/* --- sockets that a worker knows ------------------------------------------------------------ */

static int
add_place(struct member *m, const struct listener *ls, unsigned slot, unsigned seat)
{
	const struct place p = {.ls = ls, .slot = slot, .seat = (uint8_t)seat};

	if (find_place(m, &p))
		return 0;
	if (ARRAY_RESERVE(m->places, m->cap, m->len + 1) < 0)
		return -ENOMEM;
	m->places[m->len++] = p;
	return 0;
}

static int
add_seats(struct member *m, const struct listener *ls, unsigned slot)
{
	unsigned own = slot == m->slot ? m->seat : 0;
	int r = add_place(m, ls, slot, own);

	return first_error(r, add_place(m, ls, slot, 1 - own));
}

/* Adds all sockets of ls that the worker can reach: its own first, then those of the next slots,
 * each together with the slots given up that its readers also serve. */
static int
add_places(const struct epollset_group *g, struct member *m, const struct listener *ls)
{
	unsigned reach = reach_of(g, m), slots = listener_slots(ls);
	int r = 0;

	switch (ls->shape) {
	case LISTENER_ONE:
		return add_place(m, ls, 0, 0);
	case LISTENER_PER_SLOT:
		return m->slot < slots ? add_place(m, ls, m->slot, 0) : 0;
	case LISTENER_STEERED:
		break;
	}
	if (m->slot < slots)
		r = add_seats(m, ls, m->slot);
	for (unsigned i = 0; i <= reach && !m->own_slot_only; i++) {
		unsigned slot = (m->slot + i) % g->width;

		for (; slot < slots && slot < g->len; slot += g->width)
			r = first_error(r, add_seats(m, ls, slot));
	}
	return r;
}

static const char *
name_of(const struct member *m, const struct listener *ls)
{
	for (size_t i = 0; i < m->sources_len; i++)
		if (m->sources[i].listener == ls)
			return m->sources[i].name;
	return "";
}

/* Sends one message with as many places as fit, from `from` on. Returns how many, or a negative
 * errno. */
static int
send_part(const struct epollset_group *g, const struct member *m, size_t from, bool with_set)
{
	const char *names[CHANNEL_PARCEL_MAX];
	unsigned own[CHANNEL_PARCEL_MAX];
	int fds[CHANNEL_PARCEL_MAX];
	struct channel_ring message = {.fds = fds, .names = names, .own = own};
	int r;

	if (with_set)
		fds[message.fds_len++] = m->set;
	for (size_t i = from; i < m->len && message.fds_len < CHANNEL_PARCEL_MAX; i++) {
		const struct place *p = &m->places[i];

		fds[message.fds_len++] = fd_of(p);
		names[message.names_len++] = name_of(m, p->ls);
		if (p->slot == m->slot || p->ls->shape == LISTENER_ONE)
			own[message.own_len++] = (unsigned)i;
	}
	message.more = from + message.names_len < m->len;
	r = g->send(g->arg, m->id, &message);
	return r < 0 ? r : (int)message.names_len;
}

/* Sends the worker the places from `from` on. On failure, drops those that were not sent. */
static int
tell_places(const struct epollset_group *g, struct member *m, size_t from, bool with_set)
{
	while (with_set || from < m->len) {
		int r = send_part(g, m, from, with_set);

		if (r < 0) {
			m->len = from;
			return r;
		}
		from += (size_t)r;
		with_set = false;
	}
	return 0;
}

/* --- settling ------------------------------------------------------------------------------- */

static int
settle_member(const struct epollset_group *g, struct member *m, bool with_set)
{
	size_t before = m->len;
	int r = 0;

	for (size_t i = 0; i < m->sources_len; i++)
		r = first_error(r, add_places(g, m, m->sources[i].listener));
	r = first_error(r, tell_places(g, m, before, with_set));
	for (size_t i = 0; i < m->len; i++) {
		struct place *p = &m->places[i];

		if (should_read(g, m, p))
			r = first_error(r, put_in(m, p));
		else
			take_out(m, p);
	}
	return r;
}

static int
settle_all(const struct epollset_group *g)
{
	int r = 0;

	for (unsigned i = 0; i < g->len; i++)
		for (struct member *m = g->slots[i]; m; m = m->next)
			r = first_error(r, settle_member(g, m, false));
	return r;
}

int
epollset_settle(struct epollset_group *g, unsigned width)
{
	int r = reserve(g, width);

	if (r < 0)
		return r;
	g->width = width > 0 ? width : 1;
	return settle_all(g);
}

/* Settles all workers only if the width has changed, which most events do not do. */
static int
note_width(struct epollset_group *g, unsigned width)
{
	return width == g->width && width <= g->len ? 0 : epollset_settle(g, width);
}

/* --- start, drain and end of workers -------------------------------------------------------- */

/* set: the worker's epoll set; -1 = none yet. Takes it over. */
static int
member_new(const struct epollset_worker *who, int set, struct member **ret)
{
	struct member *m = mem_calloc(1, sizeof(*m));
	int r = 0;

	if (!m)
		return -ENOMEM;
	m->id = who->id;
	m->slot = who->slot;
	m->seat = who->seat;
	m->neighbours = who->neighbours;
	m->own_slot_only = who->own_slot_only;
	m->set = set < 0 ? epoll_create1(EPOLL_CLOEXEC) : set;
	if (m->set < 0)
		r = -errno;
	m->sources = mem_calloc(who->sources_len + 1, sizeof(*m->sources));
	if (r == 0 && !m->sources)
		r = -ENOMEM;
	if (r < 0) {
		member_free(m);
		return r;
	}
	memcpy(m->sources, who->sources, who->sources_len * sizeof(*m->sources));
	m->sources_len = who->sources_len;
	*ret = m;
	return 0;
}

/* The worker may have started at the socket of a neighbour, and has one of its own from here on. */
static int
move_alone(struct epollset_group *g, const struct epollset_worker *who)
{
	unsigned own = who->slot * SEATS + who->seat;

	for (unsigned i = 0; i < g->len * SEATS; i++) {
		if (g->alone[i] != who->id || i == own)
			continue;
		g->alone[i] = 0;
		g->alone[own] = who->id;
		return settle_all(g);
	}
	return 0;
}

int
epollset_give(struct epollset_group *g, const struct epollset_worker *who, unsigned width)
{
	struct member *m;
	int others, r;

	if (find(g, who->id))
		return -EEXIST;
	r = reserve(g, who->slot + 1);
	if (r < 0)
		return r;
	others = first_error(note_width(g, width), move_alone(g, who));
	r = member_new(who, -1, &m);
	if (r < 0)
		return r;
	LL_APPEND(g->slots[m->slot], m);
	r = settle_member(g, m, true);
	if (r == 0)
		return others;
	LL_DELETE(g->slots[m->slot], m);
	member_free(m);
	return r;
}

int
epollset_join(struct epollset_group *g, worker_id worker, unsigned width)
{
	struct member *m = find(g, worker);
	int r;

	if (!m || m->joined)
		return 0;
	r = note_width(g, width);
	m->joined = true;
	g->alone[m->slot * SEATS + m->seat] = 0;
	r = first_error(r, settle_member(g, m, false));
	for (size_t i = 0; i < m->len; i++) {
		const struct place p = m->places[i];

		if (p.ls->shape == LISTENER_STEERED && p.slot == m->slot && p.seat == m->seat)
			r = first_error(r, call_readers(g, &p, false, line_up_all, NULL));
	}
	return r;
}

int
epollset_begin_trial(struct epollset_group *g, worker_id worker)
{
	struct member *m = find(g, worker);

	if (!m)
		return 0;
	m->is_on_trial = true;
	return settle_member(g, m, false);
}

void
epollset_cut(struct epollset_group *g, worker_id worker)
{
	struct member *m = find(g, worker);

	if (m)
		empty(g, m);
}

static int
end_alone(struct epollset_group *g, worker_id worker)
{
	int r = 0;

	for (unsigned i = 0; i < g->len * SEATS; i++) {
		if (g->alone[i] != worker)
			continue;
		g->alone[i] = 0;
		r = first_error(r, settle_all(g));
	}
	return r;
}

int
epollset_forget(struct epollset_group *g, worker_id worker)
{
	struct member *m = find(g, worker);

	if (m) {
		empty(g, m);
		LL_DELETE(g->slots[m->slot], m);
		member_free(m);
	}
	return end_alone(g, worker);
}

int
epollset_kick(struct epollset_group *g, worker_id worker, unsigned slot, unsigned seat)
{
	struct member *m = find(g, worker);
	int r = 0;

	if (!m || !m->joined || slot >= g->len || seat >= SEATS || g->alone[slot * SEATS + seat])
		return 0;
	for (size_t i = 0; i < m->sources_len; i++) {
		const struct listener *ls = m->sources[i].listener;
		bool steered = ls->shape == LISTENER_STEERED;
		struct place p = {
		    .ls = ls, .slot = steered ? slot : 0, .seat = steered ? (uint8_t)seat : 0};
		size_t before = m->len;

		if (ls->shape == LISTENER_PER_SLOT || (steered && slot >= listener_slots(ls)))
			continue;
		/* The worker may be no neighbour of that slot and not know the socket, so send
		 * it. */
		r = first_error(r, add_place(m, ls, p.slot, p.seat));
		r = first_error(r, tell_places(g, m, before, false));
		if (!find_place(m, &p))
			continue;
		r = first_error(r, put_in_again(m, find_place(m, &p)));
		/* The owner is behind the others after it was registered again, so register these
		 * again behind it. */
		if (steered && p.slot == m->slot && p.seat == m->seat)
			r = first_error(r, call_readers(g, &p, false, line_up_all, NULL));
	}
	return r;
}

int
epollset_leave_alone(struct epollset_group *g, worker_id worker, unsigned slot, unsigned seat)
{
	int r = reserve(g, slot + 1);

	if (r < 0)
		return r;
	if (seat >= SEATS)
		return -EINVAL;
	g->alone[slot * SEATS + seat] = worker;
	for (unsigned i = 0; i < g->len; i++)
		for (struct member *m = g->slots[i]; m; m = m->next)
			for (size_t k = 0; k < m->len; k++)
				if (!should_read(g, m, &m->places[k]))
					take_out(m, &m->places[k]);
	return 0;
}

bool
epollset_uses(const struct epollset_group *g, const struct listener *ls)
{
	for (unsigned i = 0; i < g->len; i++)
		for (const struct member *m = g->slots[i]; m; m = m->next)
			for (size_t k = 0; k < m->sources_len; k++)
				if (m->sources[k].listener == ls)
					return true;
	return false;
}

/* --- another master ------------------------------------------------------------------------- */

static json_t *
save_member(const struct member *m)
{
	json_t *places = json_array();

	for (size_t i = 0; i < m->len; i++) {
		const struct place *p = &m->places[i];

		(void)json_array_append_new(
		    places, json_pack("{s:o, s:i, s:i, s:b}", "listener", fields_text(p->ls->key),
		                "slot", (int)p->slot, "seat", (int)p->seat, "in", p->in));
	}
	return json_pack("{s:i, s:i, s:i, s:i, s:b, s:b, s:b, s:i, s:o}", "worker", (int)m->id, "slot",
	    (int)m->slot, "seat", (int)m->seat, "neighbours", (int)m->neighbours, "own_slot_only",
	    m->own_slot_only, "joined", m->joined, "on_trial", m->is_on_trial, "set_fd", m->set,
	    "places", places);
}

json_t *
epollset_save(const struct epollset_group *g)
{
	json_t *members = json_array(), *alone = json_array();

	for (unsigned i = 0; i < g->len; i++)
		for (const struct member *m = g->slots[i]; m; m = m->next)
			(void)json_array_append_new(members, save_member(m));
	for (unsigned i = 0; i < g->len * SEATS; i++)
		(void)json_array_append_new(alone, json_integer(g->alone[i]));
	return json_pack(
	    "{s:i, s:o, s:o}", "width", (int)g->width, "alone", alone, "members", members);
}

int
epollset_load_group(struct epollset_group *g, const json_t *o)
{
	const json_t *alone = json_object_get(o, "alone"), *worker;
	json_int_t width = json_integer_value(json_object_get(o, "width"));
	size_t i;

	if (width < 1 || width > CONF_WORKERS_MAX ||
	    json_array_size(alone) > (size_t)2 * SEATS * CONF_WORKERS_MAX)
		return -EINVAL;
	if (reserve(g, (unsigned)json_array_size(alone) / SEATS) < 0)
		return -ENOMEM;
	g->width = (unsigned)width;
	json_array_foreach(alone, i, worker)
	{
		if (i < (size_t)g->len * SEATS)
			g->alone[i] = (worker_id)json_integer_value(worker);
	}
	return 0;
}

static const struct listener *
listener_of(const struct member *m, const char *key)
{
	for (size_t i = 0; key && i < m->sources_len; i++)
		if (strcmp(m->sources[i].listener->key, key) == 0)
			return m->sources[i].listener;
	return NULL;
}

int
epollset_load(struct epollset_group *g, const struct epollset_worker *who, const json_t *member)
{
	int set = (int)json_integer_value(json_object_get(member, "set_fd"));
	struct member *m;
	const json_t *o;
	size_t i;
	int r = reserve(g, who->slot + 1);

	if (r == 0)
		r = member_new(who, set, &m);
	if (r < 0)
		return r;
	LL_APPEND(g->slots[m->slot], m);
	m->joined = json_is_true(json_object_get(member, "joined"));
	m->is_on_trial = json_is_true(json_object_get(member, "on_trial"));
	json_array_foreach(json_object_get(member, "places"), i, o)
	{
		const struct listener *ls =
		    listener_of(m, json_string_value(json_object_get(o, "listener")));
		unsigned slot = (unsigned)json_integer_value(json_object_get(o, "slot"));
		unsigned seat = (unsigned)json_integer_value(json_object_get(o, "seat"));

		/* The worker counts the places, so none may be left out. */
		if (!ls || seat >= SEATS || add_place(m, ls, slot, seat) < 0)
			return -EINVAL;
		m->places[m->len - 1].in = json_is_true(json_object_get(o, "in"));
	}
	return 0;
}
