/*
 * logproc: runs log writers as children of the master, and starts them again when they die. An
 * error of a log writer, such as a full disk, becomes an event of the master, since nobody could
 * read it in the log. The master must not wait for a log writer while workers run: log writers
 * exist because a disk may be slow.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/respawn.h"
#include "lib/log/log.h"
#include "lib/log/logrecord.h"
#include "broodd/output/handles.h"
#include "lib/util/mem.h"
#include "lib/log/rotation.h"
#include "broodd/output/logproc.h"
#include "broodd/output/output.h"
#include "broodd/output/sink.h"
#include "helpers/logwriter/logfeed.h"
#include "helpers/logwriter/logwriter.h"
#include "lib/proto/frame.h"
#include "lib/spawn/spawn.h"

/* The first worker starts meanwhile. On a small machine it would share a CPU with the writer. */
#define FIRST_START_MS 10
/* A writer younger than this may not have its handler for SIGUSR1 yet, and the signal would kill it. */
#define REOPEN_AGE_MS 1000
#define TRIM_MS 100
#define COMPLAINT_MAX 1024

struct logproc {
	struct sink *sink; /* NULL after logproc_close() */
	struct sink_set *set;
	pid_t pid; /* 0: not running */
	bool is_being_replaced; /* that writer's input has ended, and the next one waits for it */
	struct sink_loss untold; /* as that writer has last reported */
	int input; /* the next writer will read here; -1 if there is no such pipe */
	int status_fd; /* reports why the exec failed */
	struct respawn respawn;
	uint64_t started_us;
	uv_timer_t timer; /* for the next start, or for a reopening that had to wait */
	uv_timer_t trim; /* nothing reports that the writer has emptied its pipe */
	uint64_t trim_ms; /* the next wait for that */
	int complaints[2]; /* a pipe; its write end is descriptor 2 of each writer */
	uv_poll_t poll; /* of the read end */
	bool has_poll;
	struct frame_reader reader;
};

static void on_timer(uv_timer_t *timer);
static void read_reports(struct logproc *p);

static int
open_pipe(int ret[2], struct err *e)
{
	int err = pipe2(ret, O_CLOEXEC) < 0 ? -errno : fd_set_nonblocking(ret[1], true);

	if (err == 0)
		return 0;
	fd_close(&ret[0]);
	fd_close(&ret[1]);
	return err_set(e, err, "log writer: %s", strerror(-err));
}

/* Opens the pipe of the next writer, in which lines wait until it starts. Returns false if that fails. */
static bool
hold_lines(struct logproc *p)
{
	int pipe_fds[2] = {-1, -1};

	if (open_pipe(pipe_fds, NULL) < 0)
		return false;
	p->input = pipe_fds[0];
	sink_attach(p->sink, pipe_fds[1]);
	return true;
}

/* Makes the sink responsible for the writer's loss. */
static void
pass_on_loss(struct logproc *p)
{
	struct sink_loss *untold = &p->sink->untold;

	read_reports(p);
	if (p->untold.lines > 0)
		*untold = (struct sink_loss){untold->lines + p->untold.lines, p->untold.error};
	p->untold.lines = 0;
}

static void
forget_writer(struct logproc *p)
{
	pass_on_loss(p);
	fd_close(&p->status_fd);
	p->pid = 0;
	p->is_being_replaced = false;
}

/* Called when p's process has ended: logs the reason and schedules the next start. */
static void
on_exit_of_writer(void *arg, pid_t pid, int wait_status)
{
	struct logproc *p = arg;
	struct spawn_failure failure = {0};
	bool failed = spawn_read_status(p->status_fd, &failure) < 0;
	bool was_replaced = p->is_being_replaced;
	uint64_t pause_ms;

	(void)pid;
	forget_writer(p);
	if (was_replaced) {
		if (p->input >= 0 || !sink_is_over(p->sink))
			on_timer(&p->timer);
		return;
	}
	sink_forget_logged(p->sink);
	/* A writer that exits by itself cannot open its file. Workers must not wait until someone fixes that. */
	if (!WIFSIGNALED(wait_status) || p->sink->refs == 0 || !hold_lines(p))
		sink_detach(p->sink);
	if (sink_is_over(p->sink))
		return;
	pause_ms = respawn_delay_ms(&p->respawn, clock_now_us(), !WIFSIGNALED(wait_status));
	if (failed)
		log_warn("log_writer_exit", NULL, "log writer for %s could not %s: %s",
		    sink_name(p->sink), spawn_stage_to_string(failure.stage), strerror(failure.error));
	else
		log_warn("log_writer_exit", NULL,
		    "log writer for %s exited (%s %d); restarting in %u s", sink_name(p->sink),
		    WIFSIGNALED(wait_status) ? "signal" : "exit",
		    WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status),
		    (unsigned)(pause_ms / 1000));
	(void)uv_timer_start(&p->timer, on_timer, pause_ms, 0);
}

/* Handles a line of logfeed_report_loss(), logfeed_report_untold() or logfeed_complain(). */
static bool
on_writer_line(void *arg, enum frame_kind kind, const char *data, size_t len)
{
	struct logproc *p = arg;
	struct sink_set *set = p->set;
	char line[COMPLAINT_MAX];
	uint64_t untold;
	unsigned lines;
	int error, pid;

	(void)kind;
	(void)snprintf(line, sizeof(line), "%.*s", (int)len, data);
	if (sscanf(line, LOGFEED_LOSS "%d %d %u", &error, &pid, &lines) == 3) {
		p->sink->error = error;
		set->had_error = true;
		set->on_lost(set->arg, pid, lines);
	} else if (sscanf(line, LOGFEED_UNTOLD "%d %" SCNu64, &error, &untold) == 2) {
		p->untold = (struct sink_loss){untold, error};
	} else if (len > 0) {
		set->host->complain(set->host->arg, line);
	}
	return p->sink != NULL;
}

/* Returns false if there was nothing to read. */
static bool
read_some_reports(struct logproc *p)
{
	char text[4096];
	ssize_t got = read(p->complaints[0], text, sizeof(text));

	if (got > 0)
		(void)frame_reader_feed(&p->reader, text, (size_t)got, on_writer_line, p);
	return got > 0;
}

/* The writer must be idle or dead, or this might not end. */
static void
read_reports(struct logproc *p)
{
	while (read_some_reports(p))
		;
}

static void
on_complaint(uv_poll_t *poll, int status, int events)
{
	(void)events;
	if (status == 0)
		(void)read_some_reports(poll->data);
}

/* Starts the writer, which will read from input. Returns 0, or a negative errno with e. */
static int
logproc_spawn(const struct logproc *p, int input, struct spawn_result *ret, struct err *e)
{
	char rotation[ROTATION_ARGUMENT_MAX], user[16], lost[40];
	char *to_file[] = {"broodd", "--log-writer", p->sink->path ? p->sink->path : "-",
	    "--log-rotation", rotation, "--log-user", user, "--log-lost", lost,
	    p->sink->linked_path ? "--log-fallback" : NULL, p->sink->linked_path, NULL};
	char *to_service[] = {"broodd", "--log-service",
	    (char *)(uintptr_t)logservice_to_string(p->sink->service), NULL};
	int null_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
	bool follows_module = p->set->module.is_module && rotation_is_unset(&p->sink->rotation);
	int standard = p->sink->standard;
	const int fds[3] = {input, standard > 0 ? standard : null_fd, p->complaints[1]};
	int err = null_fd < 0 ? -errno : 0;

	(void)snprintf(user, sizeof(user), "%u", (unsigned)p->sink->user);
	(void)snprintf(lost, sizeof(lost), "%" PRIu64 ":%d", p->sink->untold.lines, -p->sink->untold.error);
	rotation_to_argument(follows_module ? &p->set->module : &p->sink->rotation, rotation);
	if (err == 0)
		err = spawn_helper(
		    p->sink->service ? to_service : to_file, p->set->host->environ, fds, ret);
	fd_close(&null_fd);
	return err < 0 ? err_set(e, err, "log writer: %s", strerror(-err)) : 0;
}

static void
adopt_writer(struct logproc *p, const struct spawn_result *result)
{
	p->pid = result->pid;
	p->status_fd = result->status_fd;
	p->started_us = clock_now_us();
	p->sink->error = 0; /* the new writer reports its own */
	p->untold = p->sink->untold;
	p->sink->untold.lines = 0;
}

static int
logproc_fork(struct logproc *p, int input, struct err *e)
{
	const struct output_host *host = p->set->host;
	struct spawn_result result;
	int err = logproc_spawn(p, input, &result, e);

	if (err < 0)
		return err;
	err = host->add_child(host->arg, result.pid, on_exit_of_writer, p);
	if (err < 0) {
		(void)kill(result.pid, SIGKILL); /* the next writer may get the same input */
		fd_close(&result.status_fd);
		return err_set(e, err, "log writer: %s", strerror(-err));
	}
	adopt_writer(p, &result);
	return 0;
}

static int
logproc_launch(struct logproc *p, struct err *e)
{
	int pipe_fds[2] = {-1, -1}, err = open_pipe(pipe_fds, e);

	if (err < 0)
		return err;
	err = logproc_fork(p, pipe_fds[0], e);
	fd_close(&pipe_fds[0]);
	if (err < 0)
		fd_close(&pipe_fds[1]);
	else
		sink_attach(p->sink, pipe_fds[1]);
	return err;
}

/* Called when the writer could not be started. */
static void
try_later(struct logproc *p, const struct err *e)
{
	log_warn("log_writer_exit", NULL, "%s: %s", sink_name(p->sink), e->text);
	(void)uv_timer_start(&p->timer, on_timer, RESPAWN_RETRY_MS, 0);
}

void
logproc_replace(struct logproc *p)
{
	if (p->pid == 0 || p->is_being_replaced)
		return; /* the next start has the new settings */
	p->is_being_replaced = true;
	sink_forget_sent(p->sink);
	if (!hold_lines(p))
		sink_detach(p->sink);
}

bool
logproc_is_being_replaced(const struct logproc *p)
{
	return p->is_being_replaced;
}

struct sink_loss
logproc_get_loss(struct logproc *p)
{
	if (!sink_is_behind(p->sink))
		read_reports(p);
	return p->untold;
}

void
logproc_take_loss(struct logproc *p)
{
	struct logrecord record;

	if (logproc_get_loss(p).lines == 0)
		return;
	memset(&record, 0, sizeof(record)); /* with the gaps, since all bytes are sent */
	record.mark = LOGRECORD_MARK;
	record.takes_loss = true;
	if (sink_put_record(p->sink, SINK_GIVER_MASTER, &record, ""))
		pass_on_loss(p);
	sink_flush(p->sink);
}

uint64_t
logproc_get_cpu_ns(const struct logproc *p)
{
	struct timespec used;
	clockid_t clock;

	if (p->pid == 0 || clock_getcpuclockid(p->pid, &clock) != 0 || clock_gettime(clock, &used) < 0)
		return 0;
	return (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
}

/* Starts a writer on p->input. That pipe may have lines in it, and keeps them for the next try. */
static void
start_waiting(struct logproc *p)
{
	struct err e;

	if (logproc_fork(p, p->input, &e) == 0)
		fd_close(&p->input);
	else
		try_later(p, &e);
}

static void
on_timer(uv_timer_t *timer)
{
	struct logproc *p = timer->data;
	struct err e;

	(void)uv_timer_stop(timer);
	if (p->pid > 0)
		logproc_reopen(p); /* this writer may be younger than the one that was to reopen */
	else if (p->input >= 0)
		start_waiting(p);
	else if (logproc_launch(p, &e) < 0)
		try_later(p, &e);
}

static void
logproc_free(struct logproc *p)
{
	fd_close(&p->input);
	fd_close(&p->complaints[0]);
	fd_close(&p->complaints[1]);
	frame_reader_done(&p->reader);
	mem_free(p);
}

static void
on_handles_closed(void *arg)
{
	struct logproc *p = arg;
	struct sink_set *set = p->set;

	logproc_free(p);
	sink_set_handle_closed(set);
}

/* Afterwards p is freed when its handles are closed. */
static void
open_handles(struct logproc *p)
{
	uv_loop_t *loop = p->set->host->uv;

	p->set->handles++; /* they are closed together, and count as one */
	(void)uv_timer_init(loop, &p->timer);
	(void)uv_timer_init(loop, &p->trim);
	p->timer.data = p->trim.data = p;
	if (uv_poll_init(loop, &p->poll, p->complaints[0]) < 0)
		return; /* out of memory: the writer runs, but its complaints are not read */
	p->poll.data = p;
	p->has_poll = true;
	(void)uv_poll_start(&p->poll, UV_READABLE, on_complaint);
}

int
logproc_start(struct sink *s, struct logproc **ret, struct err *e)
{
	struct logproc *p;
	int pipe_fds[2] = {-1, -1};
	/* A writer that cannot open its file says so, and ends. */
	int err = s->path && !s->set->host->takes_over ? logwriter_check(s->path, s->user, e) : 0;

	if (err < 0)
		return err;
	p = mem_calloc(1, sizeof(*p));
	if (!p)
		return err_set(e, -ENOMEM, "out of memory");
	p->sink = s;
	p->set = s->set;
	frame_reader_init(&p->reader, COMPLAINT_MAX);
	p->status_fd = p->input = -1;
	p->complaints[0] = p->complaints[1] = -1;
	if (pipe2(p->complaints, O_CLOEXEC) < 0 || fd_set_nonblocking(p->complaints[0], true) < 0)
		err = err_set(e, -errno, "log writer: %s", strerror(errno));
	else
		err = open_pipe(pipe_fds, e);
	if (err < 0) {
		logproc_free(p);
		return err;
	}
	p->input = pipe_fds[0];
	sink_attach(s, pipe_fds[1]);
	open_handles(p);
	(void)uv_timer_start(&p->timer, on_timer, FIRST_START_MS, 0);
	*ret = p;
	return 0;
}

void
logproc_start_now(struct logproc *p)
{
	struct err e;

	if (p->input < 0 || p->pid > 0 || logproc_fork(p, p->input, &e) < 0)
		return; /* the timer tries again, and reports a failure */
	fd_close(&p->input);
	(void)uv_timer_stop(&p->timer);
}

void
logproc_reopen(struct logproc *p)
{
	uint64_t age_ms = (clock_now_us() - p->started_us) / 1000;

	if (p->pid == 0)
		return;
	if (age_ms < REOPEN_AGE_MS)
		(void)uv_timer_start(&p->timer, on_timer, REOPEN_AGE_MS - age_ms, 0);
	else
		(void)kill(p->pid, SIGUSR1);
}

/* The wait doubles, so that a writer that hangs does not keep the master awake. */
static void
on_trim(uv_timer_t *timer)
{
	struct logproc *p = timer->data;
	uint64_t next_ms = p->trim_ms * 2;

	sink_flush(p->sink);
	p->trim_ms = next_ms;
	if (uv_is_active((uv_handle_t *)timer))
		(void)uv_timer_start(timer, on_trim, next_ms, 0);
}

void
logproc_await_reading(struct logproc *p, bool awaits)
{
	p->trim_ms = TRIM_MS;
	if (awaits)
		(void)uv_timer_start(&p->trim, on_trim, TRIM_MS, 0);
	else
		(void)uv_timer_stop(&p->trim);
}

bool
logproc_is_running(const struct logproc *p)
{
	return p->pid > 0 || p->input >= 0;
}

void
logproc_start_last(struct logproc *p)
{
	struct spawn_result result;
	struct err e;

	if (p->is_being_replaced && waitpid(p->pid, NULL, WNOHANG) != 0) {
		p->set->host->forget_child(p->set->host->arg, p->pid);
		forget_writer(p);
	}
	if (p->input < 0 || p->pid > 0)
		return;
	if (logproc_spawn(p, p->input, &result, &e) == 0)
		adopt_writer(p, &result);
	fd_close(&p->input);
}

void
logproc_wait(const struct logproc *p, uint64_t end_us)
{
	uint64_t now_us = clock_now_us();
	struct pollfd ended = {.fd = -1, .events = POLLIN};

	if (p->pid == 0)
		return;
	ended.fd = (int)syscall(SYS_pidfd_open, p->pid, 0);
	while (ended.fd >= 0 && now_us < end_us &&
	       poll(&ended, 1, (int)((end_us - now_us) / 1000) + 1) < 0 && errno == EINTR)
		now_us = clock_now_us();
	fd_close(&ended.fd);
}

void
logproc_close(struct logproc *p)
{
	if (p->pid > 0)
		p->set->host->forget_child(p->set->host->arg, p->pid);
	fd_close(&p->status_fd);
	p->sink = NULL;
	HANDLES_CLOSE(on_handles_closed, p, p->has_poll ? &p->poll : NULL, &p->trim, &p->timer);
}
