/*
 * sharing: see the header.
 */
#include "broodd/balance/sharing.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <uv.h>

#include "broodd/balance/balance.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/sockets/pair.h"
#include "broodd/launch/prepared.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "lib/linux/eventloop.h"

#define PAUSE_MS 500
#define LOOKS    6 /* after the last worker that became ready */

struct sharing {
	struct loop *loop;
	uv_timer_t timer;
	unsigned looks; /* that are left */
};

static int
sharing_init(struct loop *l, struct err *e)
{
	struct sharing *x = mem_calloc(1, sizeof(*x));

	if (!x)
		return err_set(e, -ENOMEM, "out of memory");
	x->loop = l;
	(void)uv_timer_init(&l->uv, &x->timer); /* cannot fail */
	x->timer.data = x;
	l->balance->sharing = x;
	return 0;
}

static void
sharing_done(struct loop *l)
{
	if (l->balance->sharing)
		HANDLES_CLOSE(mem_free, l->balance->sharing, &l->balance->sharing->timer);
	l->balance->sharing = NULL;
}

static int
socket_of(const struct worker *w, const struct listener *ls)
{
	return ls->shape == LISTENER_STEERED ? listener_fd(ls, worker_home(w), w->seat) : -1;
}

/* The workers of a generation run the same program. */
static void
set_all(const struct worker *shown, const struct listener *ls)
{
	const struct app *a = shown->app;

	for (unsigned i = 0; i < a->slots_len; i++) {
		const struct worker *w = a->slots[i]->current;

		if (w && w->generation == shown->generation)
			(void)fd_set_nonblocking(
			    socket_of(w, ls), true); /* fails for no open socket */
	}
}

/* Returns true if no socket of the worker needs another look. A process that the master can't look at keeps
 * the mode of the key `nonblocking`. */
static bool
look(struct loop *l, const struct worker *w)
{
	const struct launch *la = w->generation->launch;
	bool done = true;

	for (size_t i = 0; i < la->listeners_len; i++) {
		int fd = socket_of(w, la->listeners[i]), found;
		struct stat st;

		if (fd < 0 || (fcntl(fd, F_GETFL) & O_NONBLOCK) || fstat(fd, &st) != 0)
			continue;
		found = procs_is_before_exec(l, w->id) ? 0 : eventloop_has(w->pid, st.st_ino);
		if (found == 1)
			set_all(w, la->listeners[i]);
		done = done && found != 0;
	}
	return done;
}

/* Returns a worker that serves and shares its socket with another process, or NULL. */
static const struct worker *
find_shown(const struct app *a)
{
	for (unsigned i = 0; a->shares && i < a->slots_len; i++) {
		const struct worker *w = a->slots[i]->current;

		if (worker_serves(w) && worker_has_company(w))
			return w;
	}
	return NULL;
}

static void
on_timer(uv_timer_t *timer)
{
	struct sharing *x = timer->data;
	bool done = true;

	for (const struct app *a = x->loop->core->apps; a; a = a->next) {
		const struct worker *w = find_shown(a);

		done = (!w || look(x->loop, w)) && done;
	}
	if (!done && --x->looks > 0)
		(void)uv_timer_start(
		    &x->timer, on_timer, PAUSE_MS, 0); /* cannot fail with a callback */
}

/* Looks at a worker that has become ready, and when a worker starts, at the one that serves its socket. */
static void
sharing_after_action(struct loop *l, const struct action *a)
{
	struct sharing *x = l->balance->sharing;
	bool is_transition = a->kind == ACTION_TRANSITION && a->transition.of_worker;
	const struct worker *w = is_transition ? core_find_worker(l->core, a->worker) : NULL;

	if (!w || !w->app->shares || w->slot->spare ||
	    (a->transition.to != WORKER_STARTING && a->transition.from != WORKER_STARTING) ||
	    !worker_has_company(w))
		return;
	if (w->ready_us == 0)
		w = app_find_reader(w->app, worker_home(w), w->seat);
	if (!w || w->ready_us == 0 || look(l, w))
		return;
	x->looks = LOOKS;
	uv_update_time(&l->uv); /* timers count from the loop's cached time */
	(void)uv_timer_start(&x->timer, on_timer, PAUSE_MS, 0); /* cannot fail with a callback */
}

const struct rescue_method sharing_rescue = {
    .init = sharing_init,
    .done = sharing_done,
    .after_action = sharing_after_action,
};
