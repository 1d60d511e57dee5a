/*
 * strays: see the header. A stray is found by its descent, never by its name: it is a child of the
 * master that the master did not start, in the session of an ended worker or with a worker's
 * environment. What an adopted worker (foreign.h) leaves behind does not become a child of this
 * master, so it is searched for among all processes, and watched with a pidfd.
 */
#include "broodd/worker/strays.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utlist.h>

#include "lib/log/log.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "broodd/worker/mark.h"
#include "broodd/worker/process.h"
#include "broodd/worker/processes.h"
#include "broodd/worker/tracked.h"
#include "lib/linux/proc.h"

#define CHILDREN_MAX 8192

/* A child of the master that an ended worker left behind. */
struct stray {
	pid_t pid;
	int signal; /* the last one that strays.c sent to it; 0 = none */
	bool is_filter; /* reads the output of another stray of the same worker */
	bool seen; /* in this look */
	struct tracked *watch; /* if it is not a child; otherwise NULL */
	struct stray *next;
};

/* The processes that one ended worker left behind. */
struct remains {
	struct proc *proc;
	struct stray *strays;
	bool are_tasks; /* of a scheduled job: they may finish, and the core does not wait for them */
	int signal, first_signal; /* for the strays, also those found later; 0 = none yet */
	struct remains *prev, *next; /* in l->process->remains */
};

bool
strays_init(void)
{
	pid_t any;
	int n = proc_children(&any, 1);

	if (n < 0)
		log_warn("strays_unseen", NULL,
		    "/proc: %s: cannot find leftover processes that started their own session",
		    strerror(-n));
	return n >= 0 && proc_is_subreaper();
}

static bool
is_zombie(pid_t pid)
{
	siginfo_t info = {0};

	return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
	       info.si_pid == pid;
}

/* --- what one worker left behind --------------------------------------------------------------- */

/* Returns true if s reads the output of another stray. In `node server.js | format-log` only the
 * server gets the stop signal: format-log ends at the end of its input, when it has written
 * everything. */
static bool
reads_from_another(const struct remains *r, const struct stray *s)
{
	const struct stray *other;

	LL_FOREACH (r->strays, other)
		if (other != s && proc_is_piped(other->pid, s->pid))
			return true;
	return false;
}

static void
send_signal(const struct remains *r, struct stray *s)
{
	s->signal = r->signal;
	/* The group is the worker's as long as one of its processes is in it. */
	if (s->signal == SIGKILL && getpgid(s->pid) == r->proc->pid)
		(void)kill(-r->proc->pid, SIGKILL);
	(void)kill(s->pid, s->signal); /* gone already: SIGCHLD is on its way */
	if (s->signal != SIGKILL)
		(void)kill(s->pid, SIGCONT); /* a stopped process would keep the signal for later */
}

/* Looks at all pipes before it sends the first signal, since a process may end at once. */
static void
signal_all(struct remains *r)
{
	bool spares_filters = r->signal == r->first_signal && r->signal != SIGKILL;
	struct stray *s;

	LL_FOREACH (r->strays, s)
		if (s->signal == 0 && !s->is_filter)
			s->is_filter = reads_from_another(r, s);
	LL_FOREACH (r->strays, s)
		if (s->signal != r->signal && !(s->is_filter && spares_filters))
			send_signal(r, s);
}

void
strays_signal(struct proc *p, int signal)
{
	struct remains *r = p->remains;

	if (!r)
		return;
	r->signal = signal;
	if (r->first_signal == 0)
		r->first_signal = signal;
	signal_all(r);
}

unsigned
strays_count(const struct proc *p, bool *ret_any_lives)
{
	const struct stray *s;
	unsigned n = 0;

	*ret_any_lives = false;
	if (!p->remains || p->remains->are_tasks)
		return 0;
	LL_FOREACH (p->remains->strays, s) {
		n++;
		*ret_any_lives |= !is_zombie(s->pid);
	}
	return n;
}

bool
strays_has_tasks(const struct proc *p)
{
	return p->remains && p->remains->are_tasks && p->remains->strays;
}

static bool
is_scheduled(const struct loop *l, const char *app)
{
	const struct app *a = core_find_app(l->core, app);

	return a && a->generation && schedule_is_set(a->generation) && a->wanted == APP_RUN &&
	       l->core->shutdown == SHUTDOWN_NONE;
}

void
strays_stop_tasks(struct loop *l)
{
	struct remains *r;

	DL_FOREACH (l->process->remains, r) {
		const struct app *a = r->are_tasks ? core_find_app(l->core, r->proc->app) : NULL;

		if (r->are_tasks && !is_scheduled(l, r->proc->app))
			strays_signal(
			    r->proc, a && a->generation ? a->generation->conf->stop_signal : SIGKILL);
	}
}

static void
add_stray(struct remains *r, pid_t pid)
{
	struct stray *s = mem_calloc(1, sizeof(*s));

	if (!s) {
		(void)kill(pid, SIGKILL); /* out of memory: nothing would stop it later */
		return;
	}
	s->pid = pid;
	s->seen = true;
	LL_PREPEND(r->strays, s);
}

static void
drop_unseen(struct remains *r)
{
	struct stray *s, *next;

	LL_FOREACH_SAFE (r->strays, s, next) {
		if (s->seen)
			continue;
		LL_DELETE(r->strays, s);
		tracked_free(s->watch);
		mem_free(s);
	}
}

static void
add_remains(struct loop *l, struct proc *p)
{
	const struct worker *w = core_find_worker(l->core, p->worker);
	struct remains *r = mem_calloc(1, sizeof(*r));

	if (!r)
		return; /* sort_out() kills the processes that it left behind */
	r->are_tasks = w && w->cause == CAUSE_NONE && p->end.signal == 0 && is_scheduled(l, p->app);
	r->proc = p;
	p->remains = r;
	DL_APPEND(l->process->remains, r);
}

void
strays_forget(struct proc *p)
{
	struct remains *r = p->remains;
	struct stray *s, *next;

	if (!r)
		return;
	LL_FOREACH_SAFE (r->strays, s, next) {
		tracked_free(s->watch);
		mem_free(s);
	}
	DL_DELETE(p->loop->process->remains, r);
	mem_free(r);
	p->remains = NULL;
}

struct proc *
strays_find_gone(struct loop *l)
{
	struct remains *r;

	DL_FOREACH (l->process->remains, r)
		if (!r->strays && !r->proc->stop_command)
			return r->proc;
	return NULL;
}

/* --- looking for them ---------------------------------------------------------------------------- */

static bool
is_known(struct loop *l, pid_t pid)
{
	struct remains *r;
	struct stray *s;

	DL_FOREACH (l->process->remains, r) {
		LL_SEARCH_SCALAR(r->strays, s, pid, pid);
		if (s) {
			s->seen = true;
			return true;
		}
	}
	return false;
}

/* pid: of a worker that has ended; 0 = not known. */
static struct remains *
find_remains(struct loop *l, pid_t pid, worker_id worker)
{
	struct remains *r;

	DL_FOREACH (l->process->remains, r)
		if (r->proc->pid == pid || r->proc->worker == worker)
			return r;
	return NULL;
}

static bool
lives(struct loop *l, const struct mark *m)
{
	const struct proc *p = m->worker ? procs_find(l, m->worker) : NULL;

	return m->worker ? p && !p->ended : procs_is_worker(l, m->pid);
}

/* Returns true for a master that `brood start` has put into the background, from within a worker. */
static bool
is_independent(struct loop *l, pid_t pid)
{
	return getsid(pid) == pid && !procs_is_worker(l, pid) && mark_is_master(pid);
}

/* Decides about a child that the master did not start. An ended worker left the child behind if the
 * child is in the worker's session or has its environment. Processes that a living worker put into
 * the background are left alone. A child that has ended counts until it is reaped, because it may
 * have left children of its own that are not found yet. */
static void
sort_out(struct loop *l, pid_t pid)
{
	struct remains *r = find_remains(l, getsid(pid), 0);
	const struct log_who who = {.slot = -1, .pid = pid};
	struct mark m;

	if (!r) /* a worker on a terminal leads only its process group */
		r = find_remains(l, getpgid(pid), 0);
	if (!r && (is_zombie(pid) || is_independent(l, pid) || !mark_read(l, pid, &m)))
		return;
	if (!r && mark_is_spared(l, pid, &m))
		return;
	if (!r)
		r = find_remains(l, m.pid, m.worker);
	if (kill(pid, 0) != 0)
		return; /* the master may not signal it */
	if (r)
		add_stray(r, pid);
	else if ((m.worker || m.pid) && !lives(l, &m) && !is_scheduled(l, m.app) &&
	         kill(pid, SIGKILL) == 0)
		tell(l, LOG_LEVEL_WARN, "stray_killed", &who, "killed a leftover process of %s",
		    m.app);
}

/* Returns the ended, adopted worker that a living process descends from, or NULL. */
static struct remains *
find_foreign_remains(struct loop *l, pid_t pid)
{
	const struct proc *p;
	struct mark m;

	if (!mark_read(l, pid, &m) || !m.is_of_instance || !(p = procs_find(l, m.worker)))
		return NULL;
	if (mark_is_spared(l, pid, &m))
		return NULL;
	return p->foreign && !proc_has_ended(pid) ? p->remains : NULL;
}

static void
on_foreign_exit(void *arg, int wait_status)
{
	struct loop *l = arg;

	(void)wait_status;
	strays_look(l, NULL, 0);
	procs_report_gone(l);
}

/* Adds the process if it is among the uppermost that an adopted worker has left behind. */
static void
sort_out_foreign(void *arg, pid_t pid)
{
	struct loop *l = arg;
	struct remains *r = find_foreign_remains(l, pid);
	struct stray *s;

	if (!r || is_known(l, pid) || mark_is_master(pid) || kill(pid, 0) != 0 ||
	    proc_parent(pid) == getpid() || find_foreign_remains(l, proc_parent(pid)) == r)
		return;
	add_stray(r, pid);
	LL_SEARCH_SCALAR(r->strays, s, pid, pid);
	if (s) {
		s->watch = tracked_watch(l, pid, on_foreign_exit, l);
		s->seen = s->watch != NULL;
	}
}

void
strays_look(struct loop *l, struct proc *const *dead, unsigned dead_len)
{
	static pid_t children[CHILDREN_MAX]; /* one thread uses it, and only during this call */
	int n = proc_children(children, CHILDREN_MAX);
	struct remains *r;
	struct stray *s;
	bool lost_foreign = false;

	for (unsigned i = 0; i < dead_len; i++) {
		add_remains(l, dead[i]);
		lost_foreign |= dead[i]->foreign != NULL;
	}
	DL_FOREACH (l->process->remains, r) {
		LL_FOREACH (r->strays, s) {
			s->seen = s->watch && tracked_is_alive(s->watch);
			lost_foreign |= s->watch && !s->seen;
		}
	}
	if (lost_foreign)
		(void)proc_each(sort_out_foreign, l); /* without /proc, nothing is found */
	for (int i = 0; i < n && i < CHILDREN_MAX; i++)
		if (!procs_is_worker(l, children[i]) && !procs_is_helper(l, children[i]) &&
		    !is_known(l, children[i]))
			sort_out(l, children[i]);
	DL_FOREACH (l->process->remains, r) {
		drop_unseen(r);
		if (r->signal != 0)
			signal_all(r);
	}
}

/* --- the end of the master ----------------------------------------------------------------------- */

/* Returns true if the master may kill the child. As process 1 the master also has children that
 * have nothing to do with brood: then it kills only processes that a worker started, which their
 * environment shows. */
static bool
is_ours_to_kill(struct loop *l, pid_t pid)
{
	struct mark m;

	if (procs_is_helper(l, pid) || is_independent(l, pid))
		return false;
	/* After `exec > >(tee log); exec brood run`, tee is a child, and has yet to read the last lines. */
	if (proc_is_piped(getpid(), pid))
		return false;
	if (procs_is_worker(l, pid))
		return true;
	return mark_read(l, pid, &m) ? !mark_is_spared(l, pid, &m) : getpid() != 1;
}

unsigned
strays_end_children(struct loop *l)
{
	static pid_t children[CHILDREN_MAX];
	int n = proc_children(children, CHILDREN_MAX);
	unsigned left = 0;

	for (int i = 0; i < n && i < CHILDREN_MAX; i++) {
		if (!is_ours_to_kill(l, children[i]))
			continue;
		if (waitpid(children[i], NULL, WNOHANG) != 0)
			continue;
		(void)kill(children[i], SIGKILL);
		left++;
	}
	return left;
}
