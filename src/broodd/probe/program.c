/*
 * program: see the header. The program writes to a file in memory, so that nothing has to be polled: it
 * costs the master its start and its end.
 */
#include "broodd/probe/program.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <uv.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/units.h"
#include "broodd/core/cluster.h"
#include "broodd/launch/launch.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "lib/linux/memfile.h"
#include "lib/spawn/spawn.h"

#define SAID_BYTES_MAX (1024 * 1024)

struct program {
	struct loop *loop;
	uv_timer_t timer;
	uint64_t timeout_ms;
	bool timed_out;
	pid_t pid; /* 0: it has ended */
	int status_fd; /* reports why the exec failed */
	int said_fd; /* standard output and error */
	program_fn fn;
	void *arg;
};

/* The program leads a session, so the signal also reaches the processes that it started; but not if it
 * was started just now. */
static void
kill_all(const struct program *p)
{
	if (kill(-p->pid, SIGKILL) != 0)
		(void)kill(p->pid, SIGKILL); /* ended already: SIGCHLD follows */
}

static void
on_timeout(uv_timer_t *timer)
{
	struct program *p = timer->data;

	p->timed_out = true;
	kill_all(p);
}

static void
describe_end(const struct program *p, int wait_status, struct str *out)
{
	struct spawn_failure failure;
	struct str said = {0};
	char name[32];

	if (spawn_read_status(p->status_fd, &failure) < 0) {
		str_addf(out, "could not %s: %s", spawn_stage_to_string(failure.stage),
		    strerror(failure.error));
		return;
	}
	if (p->timed_out) {
		units_format_duration_ms(p->timeout_ms, name, sizeof(name));
		str_addf(out, "timed out after %s", name);
	} else if (WIFSIGNALED(wait_status)) {
		str_addf(out, "killed by SIG%s", signal_to_string(WTERMSIG(wait_status), name));
	} else {
		str_addf(out, "exit %d", WEXITSTATUS(wait_status));
	}
	memfile_add_last_line(p->said_fd, &said);
	if (said.len > 0)
		str_addf(out, ": %s", said.data);
	out->failed |= str_failed(&said);
	str_free(&said);
}

static void
on_exit_of_program(void *arg, pid_t pid, int wait_status)
{
	struct program *p = arg;
	struct str what = {0};

	(void)pid;
	(void)uv_timer_stop(&p->timer);
	p->pid = 0;
	describe_end(p, wait_status, &what);
	/* The owner closes p during this call; its memory stays until a later turn of the loop. */
	p->fn(p->arg, wait_status == 0, str_failed(&what) ? "failed" : str_text(&what));
	str_free(&what);
}

static int
start(struct program *p, const struct worker *w, char *const *argv)
{
	const struct launch_worker worker = {
	    .worker = w->id,
	    .slot = w->number,
	    .home = worker_home(w),
	    .seat = w->seat,
	    .generation = w->generation->number,
	    .workers = w->app->target_len,
	    .out_fd = p->said_fd,
	    .err_fd = p->said_fd,
	    .channel_fd = -1,
	    .ready_fd = -1,
	};
	struct spawn_result child;
	struct spawn_spec spec;
	int r = launch_fill_probe(p->loop, w->generation->launch, argv, &worker, &spec);

	if (r == 0)
		r = spawn_process(&spec, &child);
	if (r < 0)
		return r;
	p->pid = child.pid;
	p->status_fd = child.status_fd;
	return procs_add_helper(p->loop, child.pid, on_exit_of_program, p);
}

int
program_start(struct loop *l, worker_id worker, char *const *argv, uint64_t timeout_ms,
    program_fn fn, void *arg, struct program **ret)
{
	const struct worker *w = core_find_worker(l->core, worker);
	struct program *p = w ? mem_calloc(1, sizeof(*p)) : NULL;
	int r;

	if (!p)
		return w ? -ENOMEM : -ESRCH;
	*p = (struct program){
	    .loop = l, .timeout_ms = timeout_ms, .fn = fn, .arg = arg, .status_fd = -1};
	(void)uv_timer_init(&l->uv, &p->timer); /* cannot fail */
	p->timer.data = p;
	r = p->said_fd = memfile_new("probe", "", 0, SAID_BYTES_MAX);
	if (r >= 0)
		r = start(p, w, argv);
	if (r < 0) {
		program_close(p);
		return r;
	}
	uv_update_time(&l->uv); /* timers count from the loop's cached time */
	(void)uv_timer_start(
	    &p->timer, on_timeout, timeout_ms, 0); /* cannot fail with a callback */
	*ret = p;
	return 0;
}

static void
on_closed(uv_handle_t *h)
{
	mem_free(h->data);
}

void
program_close(struct program *p)
{
	if (!p)
		return;
	if (p->pid > 0) {
		kill_all(p);
		procs_forget_helper(p->loop, p->pid);
	}
	fd_close(&p->status_fd);
	fd_close(&p->said_fd);
	uv_close((uv_handle_t *)&p->timer, on_closed);
}
