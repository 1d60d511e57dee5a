/*
 * Moves an accept queue inside the kernel. The processes that accept from the socket are frozen
 * meanwhile, because it has to be shut down for a moment, and their accept() would fail.
 */
#include "broodd/balance/migrate.h"

#include "broodd/balance/balance.h"
#include "broodd/core/model/pace.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/sockets/pair.h"
#include "broodd/listener/listener.h"
#include "broodd/listener/monitor.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "lib/linux/freeze.h"
#include "lib/reuseport/ebpf.h"
#include "lib/reuseport/queue.h"
#include "lib/util/clock.h"

/* Without a free CPU, moves are slow and gain little. So they may take a twentieth of the master's time on
 * average. Unused time is saved up, so that an occasional blocked worker is still relieved at once. */
#define PAUSE_FACTOR 20
#define PAUSE_MAX_US 64000
#define SAVED_MAX_US 500000

bool
migrate_is_available(void)
{
	return ebpf_can_migrate() || queue_can_migrate();
}

/* Fills fds with the sockets of the best workers at other seats, and returns their number. */
static size_t
find_readers(const struct app *a, const struct listener *ls, unsigned slot, unsigned seat,
    int fds[EBPF_READERS_MAX])
{
	enum pace best = pace_best(a);
	size_t n = 0;

	for (unsigned i = 1; i < a->slots_len + 1 && n < EBPF_READERS_MAX; i++) {
		const struct worker *w = a->slots[(slot + i) % a->slots_len]->current;

		if (best != PACE_HUNG && pace_of(w) == best &&
		    (worker_home(w) != slot || w->seat != seat) &&
		    worker_home(w) < listener_slots(ls))
			fds[n++] = listener_fd(ls, worker_home(w), w->seat);
	}
	return n;
}

/* Stops all processes that may accept from that seat. Returns 0 or a negative errno. */
static int
freeze_seat(struct loop *l, struct freeze *f, const struct app *app, unsigned slot, unsigned seat)
{
	int r = 0;

	for (const struct worker *w = app->core->workers; w && r == 0; w = w->by_id.next) {
		struct proc *p;

		if (w->app != app || w->slot->spare || w->pid <= 0 || w->drain.leftovers_only ||
		    worker_home(w) != slot || w->seat != seat)
			continue;
		r = freeze_add(f, w->pid);
		p = procs_find(l, w->id);
		if (p)
			p->balance->frozen_us = clock_now_us();
	}
	return r;
}

static void
charge_move(struct balance *b, uint64_t began_us)
{
	uint64_t now_us = clock_now_us();

	if (b->next_freeze_us + SAVED_MAX_US < now_us)
		b->next_freeze_us = now_us - SAVED_MAX_US;
	b->next_freeze_us += PAUSE_FACTOR * (now_us - began_us);
	if (b->next_freeze_us > now_us + PAUSE_MAX_US)
		b->next_freeze_us = now_us + PAUSE_MAX_US;
}

static enum requeue_result
migrate_requeue(struct loop *l, const struct action *a, struct listener *ls, unsigned *moved)
{
	const struct app *app = core_find_app(l->core, a->app);
	unsigned slot = (unsigned)a->slot, len = 0, limit, i = 0;
	int fd = listener_fd(ls, slot, a->seat), readers[EBPF_READERS_MAX];
	size_t n = find_readers(app, ls, slot, a->seat, readers);
	uint64_t began_us = clock_now_us();
	struct freeze frozen = {0};

	if (!migrate_is_available())
		return REQUEUE_UNAVAILABLE;
	if (n == 0 || queue_length(fd, &len, &limit) < 0 || len == 0)
		return REQUEUE_SKIPPED;
	if (began_us < l->balance->next_freeze_us &&
	    worker_serves(app_find_reader(app, slot, a->seat)))
		return REQUEUE_SKIPPED;
	while (ls->fds[i] != fd)
		i++;
	if (freeze_seat(l, &frozen, app, slot, a->seat) == 0 &&
	    monitor_flush(l, ls, i, readers, (unsigned)n) == 0)
		*moved += len;
	freeze_end(&frozen);
	charge_move(l->balance, began_us);
	return REQUEUE_ATTEMPTED;
}

const struct rescue_method migrate_rescue = {.requeue = migrate_requeue};
