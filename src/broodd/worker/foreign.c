/*
 * foreign: see the header.
 */
#include "broodd/worker/foreign.h"

#include <errno.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "broodd/worker/processes.h"
#include "lib/linux/pidfd.h"
#include "lib/spawn/spawn.h"

struct foreign {
	struct proc *proc;
	uv_poll_t poll;
	int fd; /* what it polls: a copy of the pidfd */
};

void
foreign_prepare(struct proc *p)
{
	if (p->pid_fd < 0 && p->pid > 0 && !p->ended)
		p->pid_fd = pidfd_open_process(p->pid);
}

void
foreign_open_gate(struct proc *p)
{
	if (p->is_gated && p->foreign)
		foreign_signal(p, SPAWN_GATE_SIGNAL, false);
	else if (p->is_gated && p->pid > 0 && !p->ended)
		(void)kill(p->pid, SPAWN_GATE_SIGNAL);
	p->is_gated = false;
}

void
foreign_open_gates(struct loop *l)
{
	if (!l->process->has_gated)
		return;
	l->process->has_gated = false;
	for (const struct worker *w = l->core->workers; w; w = w->by_id.next) {
		struct proc *p = procs_find(l, w->id);

		if (p)
			foreign_open_gate(p);
	}
}

void
foreign_save(const struct proc *p, json_t *o)
{
	if (p->pid_fd >= 0)
		(void)json_object_set_new(o, "process_fd", json_integer(p->pid_fd));
	if (p->foreign)
		(void)json_object_set_new(o, "foreign", json_true());
}

static void
on_end(uv_poll_t *h, int status, int events)
{
	struct foreign *f = h->data;
	int wait_status = -1;

	(void)status;
	(void)events;
	(void)uv_poll_stop(h);
	if (f->proc->pid_fd >= 0)
		wait_status = pidfd_wait_status(f->proc->pid_fd, f->proc->pid);
	procs_end_foreign(f->proc, wait_status);
}

/* Without a pidfd, the process had ended before anybody could open one. */
static int
watch(struct proc *p)
{
	struct foreign *f = mem_calloc(1, sizeof(*f));
	int r;

	if (!f)
		return -ENOMEM;
	f->proc = p;
	f->fd = p->pid_fd >= 0 ? dup(p->pid_fd) : eventfd(1, EFD_CLOEXEC);
	r = f->fd < 0 ? -errno : fd_set_cloexec(f->fd, true);
	if (r == 0)
		r = uv_poll_init(&p->loop->uv, &f->poll, f->fd);
	if (r < 0) {
		fd_close(&f->fd);
		mem_free(f);
		return r;
	}
	f->poll.data = f;
	p->foreign = f;
	return uv_poll_start(&f->poll, UV_READABLE, on_end);
}

int
foreign_load(struct proc *p, const json_t *o, bool is_child)
{
	const json_t *fd = json_object_get(o, "process_fd");

	p->pid_fd = fd ? (int)json_integer_value(fd) : -1;
	return is_child && !json_is_true(json_object_get(o, "foreign")) ? 0 : watch(p);
}

void
foreign_signal(const struct proc *p, int signal, bool to_group)
{
	if (p->pid_fd < 0 || pidfd_has_ended(p->pid_fd))
		return;
	if (!to_group || kill(-p->pid, signal) < 0 || getpgid(p->pid) != p->pid)
		(void)pidfd_signal(p->pid_fd, signal); /* ended meanwhile: on_end() follows */
}

void
foreign_close(struct proc *p)
{
	if (p->foreign) {
		HANDLES_CLOSE(mem_free, p->foreign, &p->foreign->poll);
		fd_close(&p->foreign->fd);
		p->foreign = NULL;
	}
	fd_close(&p->pid_fd);
}
