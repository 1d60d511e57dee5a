/*
 * orphans: see the header. Orphans are not children of this master, so it looks through all
 * processes of the system. It repeats this until no orphan is left, because an orphan that ends may
 * leave children behind.
 */
#include "broodd/worker/orphans.h"

#include <signal.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "lib/util/mem.h"
#include "lib/conf/conf.h"
#include "broodd/launch/launch.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "broodd/worker/mark.h"
#include "broodd/worker/process.h"
#include "broodd/worker/processes.h"
#include "lib/linux/proc.h"
#include "lib/rundir/rundir.h"

#define ORPHANS_MAX 1024
#define PAUSE_MS    20
#define COST_FACTOR 10 /* the search uses at most a tenth of a CPU */
#define TIMEOUT_MS  30000 /* stop timeout of apps that are no longer configured */

struct orphan {
	pid_t pid, parent;
	int stop_signal;
	uint64_t timeout_us;
	bool was_signalled; /* the kernel has sent it its stop signal */
};

struct orphan_search {
	struct loop *l;
	uv_timer_t timer;
	uint64_t began_us; /* when the last one got its stop signal */
	struct orphan found[ORPHANS_MAX]; /* by the last look */
	unsigned len;
	pid_t unkillable; /* the last one that the log has called so */
	pid_t told[ORPHANS_MAX]; /* these have got their stop signal */
	unsigned told_len;
};

static void look(struct orphan_search *x);

static bool
is_above(pid_t above, pid_t pid)
{
	for (pid_t at = pid; at > 1; at = proc_parent(at))
		if (at == above)
			return true;
	return false;
}

/* Returns true if the process belongs to a worker of this master. If that has ended, strays.c stops it. */
static bool
belongs_to_worker(struct loop *l, pid_t pid, const struct mark *m)
{
	return (m->worker && procs_find(l, m->worker)) || procs_is_worker(l, pid) ||
	       (m->pid && procs_is_worker(l, m->pid));
}

/* Returns false for a process that no signal of this master ends: it has ended, and only its parent can remove it; or
 * it belongs to another user; or it hangs in the kernel and has survived KILL, which the log tells once. */
static bool
can_be_ended(struct orphan_search *x, pid_t pid, const struct orphan *o)
{
	const struct log_who who = {.slot = -1, .pid = pid};
	uint64_t wait_us = o->timeout_us + CORE_KILL_WAIT_MS * UINT64_C(1000);

	if (proc_has_ended(pid) || kill(pid, 0) < 0)
		return false;
	if (clock_now_us() - x->began_us <= wait_us)
		return true;
	if (x->unkillable != pid)
		tell(x->l, LOG_LEVEL_WARN, "unkillable", &who,
		    "left over from the previous master and still running after SIGKILL; no longer "
		    "waiting for it");
	x->unkillable = pid;
	return false;
}

static void
add(void *arg, pid_t pid)
{
	struct orphan_search *x = arg;
	struct orphan *o = &x->found[x->len];
	pid_t us = getpid();
	const struct conf_app *app;
	struct mark m;

	if (x->len == ORPHANS_MAX || !mark_read(x->l, pid, &m) || !m.is_of_instance ||
	    belongs_to_worker(x->l, pid, &m) || mark_is_spared(x->l, pid, &m))
		return;
	/* A worker of the old master may have started brood. */
	if (is_above(pid, us) || is_above(us, pid))
		return;
	app = conf_find_app(x->l->conf, m.app);
	*o = (struct orphan){
	    .pid = pid,
	    .parent = proc_parent(pid),
	    .stop_signal = app ? app->stop_signal : SIGTERM,
	    .timeout_us = (app ? app->stop_timeout_ms : TIMEOUT_MS) * UINT64_C(1000),
	    /* Each worker leads its session; jobs are not told their pid. */
	    .was_signalled = (m.pid ? m.pid == pid : getsid(pid) == pid) &&
	                     !(app && launch_outlives_master(x->l, app)),
	};
	x->len += can_be_ended(x, pid, o);
}

static bool
is_found(const struct orphan_search *x, pid_t pid)
{
	for (unsigned i = 0; i < x->len; i++)
		if (x->found[i].pid == pid)
			return true;
	return false;
}

static bool
was_told(const struct orphan_search *x, pid_t pid)
{
	for (unsigned i = 0; i < x->told_len; i++)
		if (x->told[i] == pid)
			return true;
	return false;
}

/* Sends the stop signal, or KILL after the timeout. A process whose parent is an orphan, too, gets
 * no stop signal: its parent stops it. */
static void
stop(struct orphan_search *x, const struct orphan *o)
{
	if (clock_now_us() - x->began_us > o->timeout_us) {
		(void)kill(o->pid, SIGKILL); /* gone already is fine, here and below */
		return;
	}
	if (o->was_signalled || is_found(x, o->parent) || was_told(x, o->pid) ||
	    x->told_len == ORPHANS_MAX)
		return;
	x->told[x->told_len++] = o->pid;
	x->began_us = clock_now_us();
	(void)kill(o->pid, o->stop_signal);
	(void)kill(o->pid, SIGCONT);
}

static void
on_timer(uv_timer_t *timer)
{
	look(timer->data);
}

static void
end(struct orphan_search *x)
{
	x->l->process->orphans = NULL;
	HANDLES_CLOSE(mem_free, x, &x->timer);
}

/* Finds all orphans before it sends the first signal, so that a parent that ends at once is still
 * known. */
static void
look(struct orphan_search *x)
{
	uint64_t cpu_us = clock_cpu_us(), pause_ms;

	x->len = 0;
	if (proc_each(add, x) < 0 || x->len == 0) {
		end(x);
		return;
	}
	for (unsigned i = 0; i < x->len; i++)
		stop(x, &x->found[i]);
	pause_ms = (clock_cpu_us() - cpu_us) * COST_FACTOR / 1000;
	uv_update_time(&x->l->uv);
	(void)uv_timer_start(&x->timer, on_timer, pause_ms > PAUSE_MS ? pause_ms : PAUSE_MS, 0);
}

static struct orphan_search *
search_new(struct loop *l)
{
	struct orphan_search *x = mem_calloc(1, sizeof(*x));

	if (!x)
		return NULL; /* the addresses may still be in use */
	x->l = l;
	x->began_us = clock_now_us();
	(void)uv_timer_init(&l->uv, &x->timer); /* cannot fail */
	x->timer.data = x;
	l->process->orphans = x;
	return x;
}

void
orphans_end(struct loop *l)
{
	struct orphan_search *x = search_new(l);

	if (!x)
		return;
	look(x);
	if (l->process->orphans)
		tell(l, LOG_LEVEL_WARN, "orphans_found", NULL,
		    "the previous master was killed; stopping its leftover processes (%u)", x->len);
	while (l->process->orphans && !l->ending)
		(void)uv_run(&l->uv, UV_RUN_ONCE);
	orphans_done(l);
	if (!l->ending)
		rundir_clean_places(&l->options.places, l->options.name);
}

void
orphans_stop(struct loop *l)
{
	struct orphan_search *x = l->process->orphans;

	/* A search that runs finds what comes later, too, as it looks until nothing is left. */
	if (!x && (x = search_new(l)))
		look(x);
}

void
orphans_done(struct loop *l)
{
	if (l->process->orphans)
		end(l->process->orphans);
}
