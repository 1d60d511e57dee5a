/*
 * oomwatch: see the header.
 */
#include "broodd/worker/oomwatch.h"

#include <errno.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>
#include <uv.h>

#include "lib/util/fd.h"
#include "lib/log/log.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/groups.h"
#include "broodd/worker/process.h"
#include "broodd/worker/processes.h"
#include "lib/spawn/cgroup.h"

#define EVENTS_A_TURN 64

struct oomwatch {
	struct loop *loop;
	uv_poll_t poll;
	int fd; /* of inotify */
};

/* Reports the kills of the worker with that watch, or of all workers if it is -1. */
static void
report_kills(struct loop *l, int watch)
{
	for (const struct worker *w = l->core->workers; w;) {
		const struct proc *p = procs_find(l, w->id);
		struct event ev = {.kind = EVENT_OOM_KILLS, .worker = w->id};
		struct cgroup_memory_events seen;

		if (!p || p->oom_watch == 0 || (watch >= 0 && p->oom_watch != watch) ||
		    !groups_read_memory(p, &seen) || seen.kills == 0) {
			w = w->by_id.next;
			continue;
		}
		ev.oom_kills.n = seen.kills;
		loop_step(l, &ev);
		/* The step may have freed workers. The list is in the order of their ids. */
		for (w = l->core->workers; w && w->id <= ev.worker;)
			w = w->by_id.next;
	}
}

static void
on_readable(uv_poll_t *poll, int status, int events)
{
	/* inotify puts no file name behind an event for a watched file. */
	struct inotify_event changed[EVENTS_A_TURN];
	struct oomwatch *o = poll->data;
	ssize_t n = read(o->fd, changed, sizeof(changed));

	(void)status;
	(void)events;
	/* An event is charged to the master's cgroup. If that is the one that is out of memory, the
	 * kernel queues IN_Q_OVERFLOW instead, with a wd of -1. */
	for (ssize_t i = 0; i < n / (ssize_t)sizeof(*changed); i++)
		if (changed[i].mask & (IN_MODIFY | IN_Q_OVERFLOW))
			report_kills(o->loop, changed[i].wd);
}

/* Returns l->process->oomwatch, which the first worker needs, or NULL. */
static struct oomwatch *
get(struct loop *l)
{
	struct oomwatch *o = l->process->oomwatch;

	if (o)
		return o;
	o = mem_calloc(1, sizeof(*o));
	if (!o)
		return NULL;
	o->loop = l;
	o->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (o->fd < 0 || uv_poll_init(&l->uv, &o->poll, o->fd) != 0) {
		log_debug("control_group", NULL, "inotify: %s", strerror(errno));
		fd_close(&o->fd);
		mem_free(o);
		return NULL;
	}
	o->poll.data = o;
	(void)uv_poll_start(&o->poll, UV_READABLE, on_readable); /* cannot fail with a callback */
	l->process->oomwatch = o;
	return o;
}

void
oomwatch_add(struct proc *p)
{
	struct oomwatch *o = get(p->loop);
	int watch = o ? groups_watch_memory(p, o->fd) : 0;

	if (watch > 0)
		p->oom_watch = watch;
}

void
oomwatch_remove(struct proc *p)
{
	const struct oomwatch *o = p->loop->process->oomwatch;

	if (o && p->oom_watch > 0)
		(void)inotify_rm_watch(o->fd, p->oom_watch);
	p->oom_watch = 0;
}

void
oomwatch_done(struct loop *l)
{
	struct oomwatch *o = l->process->oomwatch;

	if (!o)
		return;
	l->process->oomwatch = NULL;
	HANDLES_CLOSE(mem_free, o, &o->poll);
	fd_close(&o->fd);
}
