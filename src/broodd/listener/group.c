/*
 * group: the SO_REUSEPORT groups of steered listeners: the place of each socket in its group, the
 * hold-off socket, and the program that sends connections to places in the group.
 *
 * The kernel numbers the sockets of a group in the order of listen(2), and has no call that returns
 * a socket's number. So the master keeps the numbers itself, and follows each change in the order
 * in which it happens: a socket that joins goes last; when a socket leaves, the last one moves into
 * its place (reuseport_detach_sock() in the kernel).
 */
#include <errno.h>
#include <stdbool.h>

#include "lib/util/fd.h"
#include "lib/util/fnv.h"
#include "broodd/listener/listener.h"
#include "lib/reuseport/queue.h"

/* Returns the index in fds. */
static unsigned
position(const struct listener *ls, unsigned slot, unsigned seat)
{
	unsigned i = 0;

	if (ls->shape == LISTENER_STEERED)
		i = slot < ls->base ? seat * ls->base + slot : 2 * slot + seat;
	else if (ls->shape == LISTENER_PER_SLOT)
		i = slot;
	return i < ls->len ? i : 0;
}

unsigned
listener_slots(const struct listener *ls)
{
	return ls->shape == LISTENER_STEERED ? ls->len / 2 : ls->len;
}

int
listener_fd(const struct listener *ls, unsigned slot, unsigned seat)
{
	return ls->fds[position(ls, slot, seat)];
}

unsigned
listener_index(const struct listener *ls, unsigned slot, unsigned seat)
{
	unsigned i = position(ls, slot, seat);

	return ls->shape == LISTENER_STEERED ? ls->places[i] : i;
}

void
listener_seat_of(const struct listener *ls, unsigned i, unsigned *ret_slot, unsigned *ret_seat)
{
	bool paired = i >= 2 * ls->base;

	*ret_slot = paired ? i / 2 : i % ls->base;
	*ret_seat = paired ? i % 2 : i / ls->base;
}

void
listener_assert_mode(const struct listener *ls, unsigned slot, unsigned seat, bool nonblocking)
{
	/* It cannot fail, because the descriptor is open and ours. */
	(void)fd_set_nonblocking(listener_fd(ls, slot, seat), nonblocking);
}

const char *
listener_shape_to_string(enum listener_shape shape)
{
	static const char *const names[] = {
	    [LISTENER_ONE] = "shared",
	    [LISTENER_PER_SLOT] = "kernel",
	    [LISTENER_STEERED] = "steered",
	};

	return names[shape];
}

static uint16_t *
place_of(struct listener *ls, unsigned i)
{
	return i == LISTENER_PLUG ? &ls->plug_place : &ls->places[i];
}

void
listener_left_group(struct listener *ls, unsigned i)
{
	uint16_t *hole = place_of(ls, i);
	unsigned last = ls->members - 1;

	if (*hole == LISTENER_NOWHERE)
		return;
	if (ls->plug_place == last)
		ls->plug_place = *hole;
	for (unsigned k = 0; k < ls->len; k++)
		if (ls->places[k] == last)
			ls->places[k] = *hole;
	*hole = LISTENER_NOWHERE;
	ls->members = last;
	ls->program = 0; /* the kernel forgets it with the last member */
}

void
listener_joined_group(struct listener *ls, unsigned i)
{
	*place_of(ls, i) = (uint16_t)ls->members++;
}

void
listener_assign_first(struct listener *ls, unsigned slot, unsigned seat)
{
	unsigned i = position(ls, slot, seat);
	int first = ls->fds[0];

	ls->fds[0] = ls->fds[i];
	ls->places[0] = ls->places[i];
	ls->fds[i] = first;
	ls->places[i] = 0;
}

void
listener_note_opening(struct listener *ls)
{
	static uint64_t last_serial;

	ls->serial = ++last_serial;
}

int
listener_open_plug(struct listener *ls, uint16_t now)
{
	const struct steer_spec spec = {
	    .targets = &now,
	    .targets_len = 1,
	    .sockets = ls->members,
	    .v6only = ls->v6only,
	};
	int r;

	if (ls->plug[0] >= 0)
		return 0;
	ls->program = 0;
	listener_note_opening(ls);
	r = queue_plug(ls->fds[0], &spec, ls->plug);
	if (r < 0) {
		ls->plug[0] = ls->plug[1] = -1;
		return r;
	}
	listener_joined_group(ls, LISTENER_PLUG);
	return 0;
}

static enum steer_by
steer_by(enum socket_affinity affinity)
{
	switch (affinity) {
	case AFFINITY_CLIENT:
		return STEER_BY_SOURCE;
	case AFFINITY_CPU:
		return STEER_BY_CPU;
	default:
		return STEER_BY_RANDOM;
	}
}

static bool
is_too_long(int r)
{
	return r == -E2BIG || r == -ENOMEM;
}

/* Returns a number that is the same for the same program, and never 0. */
static uint64_t
identify(const struct steer_spec *spec)
{
	const unsigned numbers[] = {spec->by, spec->targets_len, spec->slots_len, spec->sockets};
	uint64_t hash = fnv_add(FNV_BEGIN, numbers, sizeof(numbers));

	hash = fnv_add(hash, spec->targets, spec->targets_len * sizeof(*spec->targets));
	hash = fnv_add(hash, spec->slots, spec->slots_len * sizeof(*spec->slots));
	if (spec->marks)
		hash = fnv_add(hash, spec->marks->items, spec->marks->len * sizeof(struct steer_mark));
	return hash | 1;
}

int
listener_steer(struct listener *ls, enum socket_affinity affinity, const uint16_t *targets,
    unsigned targets_len, const uint16_t *slots, unsigned slots_len,
    const struct steer_marks *marks)
{
	struct steer_spec spec = {
	    .by = steer_by(affinity),
	    .targets = targets,
	    .targets_len = targets_len,
	    .slots = slots,
	    .slots_len = slots_len,
	    .marks = marks,
	    .resident = &ls->resident,
	    .sockets = ls->members,
	    .v6only = ls->v6only,
	};
	uint64_t program = identify(&spec);
	int r;

	/* The kernel takes 300 us to check and compile a program. */
	if (program == ls->program)
		return 0;
	r = steer_attach(ls->fds[0], &spec);
	ls->program = r == 0 ? program : 0;
	/* With thousands of slots whose seats alternate, the program exceeds its maximum length or
	 * net.core.optmem_max. First leave out the marks, then the part that lets the master
	 * connect to a single slot, and then targets. Some workers get no new connections in that
	 * case, but the old program would send connections to seats that no worker reads. */
	if (is_too_long(r) && marks && marks->len > 0) {
		spec.marks = NULL;
		r = steer_attach(ls->fds[0], &spec);
	}
	if (is_too_long(r) && slots_len > 0) {
		spec.slots_len = 0;
		r = steer_attach(ls->fds[0], &spec);
	}
	while (is_too_long(r) && spec.targets_len > 1) {
		spec.targets_len /= 2;
		r = steer_attach(ls->fds[0], &spec);
	}
	return r;
}
