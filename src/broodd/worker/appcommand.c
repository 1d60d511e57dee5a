/*
 * appcommand: see the header.
 */
#include "broodd/worker/appcommand.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/units.h"
#include "broodd/launch/launch.h"
#include "broodd/loop/loop.h"
#include "broodd/output/output.h"
#include "broodd/worker/process.h"
#include "lib/spawn/spawn.h"

#define KILL_AFTER_MS 5000

struct app_command {
	struct loop *loop;
	app_command_fn on_end;
	void *arg;
	pid_t pid; /* 0: it was not started, or has ended */
	int status_fd; /* reports why the exec failed */
	struct output_source *output; /* NULL with log = pass */
	uint64_t timeout_ms;
	bool told; /* TERM was sent */
	bool late; /* because its time was over */
	char failure[128]; /* why it was not started */
	uv_timer_t timer; /* reports that, or ends what takes too long */
};

static void
on_closed(uv_handle_t *timer)
{
	mem_free(timer->data);
}

static void
dispose(struct app_command *c)
{
	if (c->output)
		output_source_close(c->output);
	fd_close(&c->status_fd);
	uv_close((uv_handle_t *)&c->timer, on_closed);
}

static void
finish(struct app_command *c, bool ok, const char *what)
{
	c->on_end(c->arg, ok, what);
	dispose(c);
}

static void
add_last_words(struct app_command *c, struct str *out)
{
	struct str words = {0};

	if (!c->output)
		return;
	output_source_drain(c->output);
	output_source_last_words(c->output, 1, &words);
	if (words.len > 0)
		str_addf(out, ": %.*s", (int)strcspn(words.data, "\n"), words.data);
	str_free(&words);
}

static void
on_exit_of_command(void *arg, pid_t pid, int wait_status)
{
	struct app_command *c = arg;
	struct str what = {0};
	char age[32];

	(void)pid;
	c->pid = 0;
	units_format_duration_ms(c->timeout_ms, age, sizeof(age));
	if (c->late)
		str_addf(&what, "stopped after %s", age);
	else if (wait_status != 0)
		spawn_add_end(&what, c->status_fd, wait_status);
	add_last_words(c, &what);
	finish(c, wait_status == 0, str_text(&what));
	str_free(&what);
}

static void
on_timer(uv_timer_t *timer)
{
	struct app_command *c = timer->data;

	if (c->pid == 0) {
		finish(c, false, c->failure);
		return;
	}
	c->late |= !c->told;
	app_command_end(c, c->told);
}

/* The command leads a session, so the signal also reaches the processes that it started. Right after its fork it
 * has neither a session nor such processes. */
static void
send_signal(pid_t pid, int signal)
{
	if (kill(-pid, signal) < 0)
		(void)kill(pid, signal);
}

void
app_command_end(struct app_command *c, bool now)
{
	if (c->pid == 0)
		return;
	c->told = true;
	send_signal(c->pid, now ? SIGKILL : SIGTERM);
	(void)uv_timer_start(&c->timer, on_timer, KILL_AFTER_MS, 0);
}

void
app_command_drop(struct app_command *c)
{
	if (c->pid > 0) {
		procs_forget_helper(c->loop, c->pid);
		send_signal(c->pid, SIGKILL);
	}
	dispose(c);
}

/* The ends for reading come first, and are non-blocking. */
static int
open_pipes(int out[2], int err[2])
{
	int r = pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0 ? 0 : -errno;

	if (r == 0)
		r = fd_set_nonblocking(out[0], true);
	return r == 0 ? fd_set_nonblocking(err[0], true) : r;
}

static int
start(struct app_command *c, const struct app_command_spec *spec)
{
	const struct conf_app *conf = launch_conf(spec->launch);
	int out[2] = {-1, -1}, err[2] = {-1, -1};
	bool passes = conf->log == LOG_TO_PASS;
	struct spawn_spec child;
	struct spawn_result result;
	int r = passes ? 0 : open_pipes(out, err);

	if (r == 0)
		r = launch_fill_command(c->loop, spec->launch, spec->argv, spec->generation,
		    passes ? STDOUT_FILENO : out[1], passes ? STDERR_FILENO : err[1], &child);
	if (r == 0)
		r = spawn_process(&child, &result);
	if (r == 0) {
		c->pid = result.pid;
		c->status_fd = result.status_fd;
		r = procs_add_helper(c->loop, c->pid, on_exit_of_command, c);
	}
	if (r == 0 && !passes) {
		c->output = output_source_open(
		    c->loop->output, conf, 0, spec->generation, c->pid, out[0], err[0]);
		out[0] = err[0] = -1; /* it closes them also if it fails */
	} else if (r < 0 && c->pid > 0) {
		send_signal(c->pid, SIGKILL); /* nobody would hear of its end */
		c->pid = 0;
	}
	fd_close(&out[0]);
	fd_close(&out[1]);
	fd_close(&err[0]);
	fd_close(&err[1]);
	return r;
}

struct app_command *
app_command_start(struct loop *l, const struct app_command_spec *spec)
{
	struct app_command *c = mem_calloc(1, sizeof(*c));
	int r;

	if (!c)
		return NULL;
	c->loop = l;
	c->on_end = spec->on_end;
	c->arg = spec->arg;
	c->timeout_ms = spec->timeout_ms;
	c->status_fd = -1;
	(void)uv_timer_init(&l->uv, &c->timer); /* cannot fail */
	c->timer.data = c;
	r = start(c, spec);
	if (r < 0)
		(void)snprintf(c->failure, sizeof(c->failure), "%s", strerror(-r));
	uv_update_time(&l->uv); /* timers count from the loop's cached time */
	(void)uv_timer_start(&c->timer, on_timer, r < 0 ? 0 : spec->timeout_ms, 0);
	return c;
}
