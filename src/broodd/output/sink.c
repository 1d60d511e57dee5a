/*
 * sink: queues of whole lines for terminals, pipes, sockets and log writers. This file must neither
 * block nor log: the log itself is written here.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/log/logrecord.h"
#include "broodd/output/handles.h"
#include "lib/util/mem.h"
#include "broodd/output/logproc.h"
#include "broodd/output/output.h"
#include "broodd/output/sink.h"

#define QUEUE_KEEP_BYTES 16384 /* a nearly empty queue shrinks if it is larger than this */
#define DRAIN_LOOK_MS    1 /* polling interval: no event reports that a pipe has been emptied */

static size_t
sink_queued(const struct sink *s)
{
	return s->queue.len - s->head;
}

void
sink_set_handle_closed(void *arg)
{
	struct sink_set *set = arg;

	if (--set->handles == 0 && set->done)
		set->on_closed(set->arg);
}

/* Stops waiting for room. The handle exists until libuv has closed it, longer than the sink. */
static void
sink_drop_poll(struct sink *s)
{
	if (!s->poll)
		return;
	HANDLES_CLOSE(mem_free, s->poll, s->poll);
	s->poll = NULL;
	fd_close(&s->epoll_fd);
}

static void
sink_unlink(struct sink *s)
{
	struct sink **at = &s->set->sinks;

	while (*at != s)
		at = &(*at)->next;
	*at = s->next;
}

static void
sink_free(struct sink *s)
{
	sink_drop_poll(s);
	fd_close(&s->fd);
	if (s->proc)
		logproc_close(s->proc);
	str_free(&s->queue);
	mem_free(s->path);
	mem_free(s);
}

bool
sink_is_over(struct sink *s)
{
	if (s->refs > 0 || s->fd >= 0)
		return false;
	sink_unlink(s);
	sink_free(s);
	return true;
}

void
sink_attach(struct sink *s, int fd)
{
	sink_drop_poll(s);
	fd_close(&s->fd);
	s->fd = fd;
	s->is_wide = false;
	/* The new writer starts with the first line or record that the previous one did not finish. */
	if (s->proc)
		s->head = s->begin;
	sink_flush(s);
	s->set->on_room(s->set->arg, s);
}

void
sink_detach(struct sink *s)
{
	bool was_full = s->full;

	sink_drop_poll(s);
	fd_close(&s->fd);
	s->full = false;
	if (was_full && s->refs > 0)
		s->set->on_room(s->set->arg, s);
}

/* Handles a descriptor that failed. The sink never accepts a line again, unless it has a log writer: then lines
 * collect in the queue until logproc learns of the writer's death. */
static void
sink_break(struct sink *s)
{
	sink_drop_poll(s);
	if (s->proc)
		return;
	str_free(&s->queue);
	s->head = 0;
	sink_detach(s);
}

static void
on_writable(uv_poll_t *poll, int status, int events)
{
	struct sink *s = poll->data;

	(void)events;
	if (status < 0)
		sink_drop_poll(s); /* libuv has stopped polling; the write returns the error */
	sink_flush(s);
}

/* Returns the descriptor that libuv polls: the sink's own, or an epoll set that contains a shared
 * socket. */
static int
sink_poll_fd(struct sink *s, int *ret_events)
{
	struct epoll_event ev = {.events = EPOLLOUT};

	*ret_events = UV_WRITABLE;
	if (!s->is_socket)
		return s->fd;
	*ret_events = UV_READABLE;
	s->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (s->epoll_fd >= 0 && epoll_ctl(s->epoll_fd, EPOLL_CTL_ADD, s->fd, &ev) < 0)
		fd_close(&s->epoll_fd);
	return s->epoll_fd;
}

/* Waits until the descriptor accepts data. If memory or descriptors are short, the next line tries
 * again. */
static void
sink_wait(struct sink *s)
{
	uv_poll_t *poll;
	int fd, events;

	if (s->poll)
		return;
	poll = mem_calloc(1, sizeof(*poll));
	if (!poll)
		return;
	fd = sink_poll_fd(s, &events);
	if (fd < 0 || uv_poll_init(s->set->host->uv, poll, fd) < 0) {
		fd_close(&s->epoll_fd);
		mem_free(poll);
		return;
	}
	poll->data = s;
	s->poll = poll;
	(void)uv_poll_start(poll, events, on_writable);
}

static ssize_t
sink_write(struct sink *s, const char *data, size_t len)
{
	ssize_t n;

	do {
		n = s->is_socket ? send(s->fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL)
		                 : write(s->fd, data, len);
	} while (n < 0 && errno == EINTR);
	return n < 0 ? -errno : n;
}

/* Moves s->begin past the lines and records that end at or before the offset `done` of the queue. */
static void
sink_advance(struct sink *s, size_t done)
{
	while (s->begin < done) {
		size_t next = s->begin + logrecord_item_length(
		                             s->queue.data + s->begin, s->queue.len - s->begin);

		if (next > done)
			break;
		s->begin = next;
	}
}

void
sink_forget_sent(struct sink *s)
{
	sink_advance(s, s->head);
}

void
sink_forget_logged(struct sink *s)
{
	int in_pipe;

	if (s->begin < s->head && ioctl(s->fd, FIONREAD, &in_pipe) == 0 &&
	    (size_t)in_pipe <= s->head)
		sink_advance(s, s->head - (size_t)in_pipe);
}

/* Removes the written bytes from the queue. For a log writer, they stay until it has taken them out of the pipe. The
 * remaining bytes are moved only if they are fewer than the removed ones. */
static void
sink_compact(struct sink *s)
{
	struct str small = {0};
	size_t done;

	if (s->proc)
		sink_forget_logged(s);
	done = s->proc ? s->begin : s->head;
	if (done <= s->queue.len / 2)
		return;
	str_consume(&s->queue, done);
	s->head -= done;
	s->begin = 0;
	if (s->queue.cap <= QUEUE_KEEP_BYTES || s->queue.len > QUEUE_KEEP_BYTES / 4)
		return;
	if (s->queue.len > 0)
		str_add_n(&small, s->queue.data, s->queue.len);
	if (!str_failed(&small)) {
		str_free(&s->queue);
		s->queue = small;
	}
}

/* Closes a sink without references after its last line was written. A running log writer frees the
 * sink when it ends. */
static void
sink_end(struct sink *s)
{
	fd_close(&s->fd);
	if (!s->proc || !logproc_is_running(s->proc))
		(void)sink_is_over(s);
}

void
sink_flush(struct sink *s)
{
	ssize_t n;

	while (s->fd >= 0 && sink_queued(s) > 0) {
		n = sink_write(s, s->queue.data + s->head, sink_queued(s));
		if (n == -EAGAIN) {
			sink_wait(s);
			break;
		}
		if (n < 0) {
			sink_break(s);
			break;
		}
		s->head += (size_t)n;
	}
	sink_compact(s);
	if (s->proc)
		logproc_await_reading(
		    s->proc, s->fd >= 0 && sink_queued(s) == 0 && s->queue.cap > QUEUE_KEEP_BYTES);
	if (sink_queued(s) == 0) {
		sink_drop_poll(s);
		if (s->refs == 0) {
			sink_end(s);
			return;
		}
	}
	if (s->full && sink_queued(s) <= SINK_QUEUE_BYTES / 2) {
		s->full = false;
		s->set->on_room(s->set->arg, s);
	}
}

/* Returns true if the queue may grow by len bytes. */
static bool
sink_has_room(struct sink *s, enum sink_giver giver, size_t len)
{
	static const size_t limits[] = {
	    [SINK_GIVER_DROP] = SINK_QUEUE_BYTES,
	    [SINK_GIVER_BLOCK] = SINK_HARD_BYTES,
	    [SINK_GIVER_MASTER] = SINK_MASTER_BYTES,
	};

	if (s->fd < 0 || (s->full && giver == SINK_GIVER_DROP))
		return false;
	if (sink_queued(s) + len > limits[giver])
		s->full = true;
	return sink_queued(s) + len <= limits[giver];
}

bool
sink_put(struct sink *s, enum sink_giver giver, const char *line, size_t len)
{
	if (!sink_has_room(s, giver, len))
		return false;
	str_add_n(&s->queue, line, len);
	if (str_failed(&s->queue)) {
		s->queue.failed = false;
		return false;
	}
	if (sink_queued(s) >= SINK_QUEUE_BYTES)
		s->full = true;
	return true;
}

/* The descriptor is a pipe to a log writer, since nobody else takes records. */
bool
sink_put_record(
    struct sink *s, enum sink_giver giver, const struct logrecord *head, const char *bytes)
{
	size_t before = s->queue.len;

	if (!sink_has_room(s, giver, sizeof(*head) + head->len))
		return false;
	if (!s->is_wide) {
		s->is_wide = true;
		(void)fcntl(s->fd, F_SETPIPE_SZ, SINK_PIPE_BYTES);
	}
	str_add_n(&s->queue, (const char *)head, sizeof(*head));
	if (!str_failed(&s->queue) && sink_put(s, giver, bytes, head->len))
		return true;
	s->queue.len = before;
	s->queue.failed = false;
	return false;
}

static struct sink *
sink_new(struct sink_set *set)
{
	struct sink *s = mem_calloc(1, sizeof(*s));

	if (!s)
		return NULL;
	s->set = set;
	s->refs = 1;
	s->fd = s->epoll_fd = -1;
	s->next = set->sinks;
	set->sinks = s;
	return s;
}

/* Opens the file behind standard descriptor fd again, so that the master has a non-blocking file
 * description of its own. A socket can only be duplicated. Returns -1 if neither is possible: then
 * a log writer is needed. */
static int
open_anew(int fd, mode_t type)
{
	char name[32];

	if (S_ISSOCK(type))
		return fcntl(fd, F_DUPFD_CLOEXEC, 3);
	if (!S_ISFIFO(type) && !S_ISCHR(type))
		return -1;
	(void)snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
	return open(name, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

static struct sink *
find_standard(const struct sink_set *set, const struct stat *st, bool takes_records)
{
	for (struct sink *s = set->sinks; s; s = s->next)
		if (s->refs > 0 && s->standard > 0 && s->dev == st->st_dev &&
		    s->ino == st->st_ino && s->takes_records == takes_records)
			return s;
	return NULL;
}

/* Starts the log writer of a new sink, which is freed if that fails. */
static int
start_writer(struct sink *s, struct sink **ret, struct err *e)
{
	int err = logproc_start(s, &s->proc, e);

	if (err < 0) {
		sink_unlink(s);
		sink_free(s);
		return err;
	}
	*ret = s;
	return 0;
}

int
sink_open_standard(
    struct sink_set *set, int fd, bool takes_records, struct sink **ret, struct err *e)
{
	struct stat st;
	struct sink *s;

	if (fstat(fd, &st) < 0)
		return err_set(e, -errno, "descriptor %d: %s", fd, strerror(errno));
	s = find_standard(set, &st, takes_records);
	if (s) {
		s->refs++;
		*ret = s;
		return 0;
	}
	s = sink_new(set);
	if (!s)
		return err_set(e, -ENOMEM, "out of memory");
	s->standard = fd;
	s->dev = st.st_dev;
	s->ino = st.st_ino;
	s->is_socket = S_ISSOCK(st.st_mode);
	s->is_terminal = S_ISCHR(st.st_mode) && isatty(fd) == 1;
	s->takes_records = takes_records;
	s->fd = takes_records ? -1 : open_anew(fd, st.st_mode);
	/* ENXIO: nobody reads the FIFO. The master starts anyway, and the lines are lost. */
	if (s->fd < 0 && (takes_records || !S_ISFIFO(st.st_mode) || errno != ENXIO)) {
		s->is_socket = false;
		return start_writer(s, ret, e);
	}
	*ret = s;
	return 0;
}

int
sink_open_file(struct sink_set *set, const char *path, uid_t user, const struct rotation *rotation,
    struct sink **ret, struct err *e)
{
	struct sink *s;

	for (s = set->sinks; s; s = s->next) {
		if (s->path && s->refs > 0 && strcmp(s->path, path) == 0) {
			s->refs++;
			*ret = s;
			return 0;
		}
	}
	s = sink_new(set);
	if (!s)
		return err_set(e, -ENOMEM, "out of memory");
	s->rotation = *rotation;
	s->takes_records = true;
	s->user = user;
	s->path = mem_strdup(path);
	if (s->path)
		return start_writer(s, ret, e);
	sink_unlink(s);
	sink_free(s);
	return err_set(e, -ENOMEM, "out of memory");
}

int
sink_open_service(struct sink_set *set, enum logservice service, struct sink **ret, struct err *e)
{
	struct sink *s = set->sinks;

	while (s && (s->refs == 0 || s->service != service))
		s = s->next;
	if (s) {
		s->refs++;
		*ret = s;
		return 0;
	}
	s = sink_new(set);
	if (!s)
		return err_set(e, -ENOMEM, "out of memory");
	s->service = service;
	s->takes_records = true;
	return start_writer(s, ret, e);
}

void
sink_unref(struct sink *s)
{
	if (s && --s->refs == 0)
		sink_flush(s);
}

void
sink_set_rotation(struct sink *s, const struct rotation *rotation)
{
	if (!s || !s->path || rotation_equal(&s->rotation, rotation))
		return;
	s->rotation = *rotation;
	logproc_replace(s->proc);
}

void
sink_set_user(struct sink *s, uid_t user)
{
	if (!s || !s->path || user == 0 || user == s->user)
		return;
	s->user = user;
	logproc_replace(s->proc);
}

void
sink_set_start_writers(struct sink_set *set)
{
	for (struct sink *s = set->sinks; s; s = s->next)
		if (s->proc)
			logproc_start_now(s->proc);
}

void
sink_set_reopen(struct sink_set *set)
{
	for (struct sink *s = set->sinks; s; s = s->next)
		if (s->path && s->proc)
			logproc_reopen(s->proc);
}

/* Returns how many bytes the sinks still have to pass on, including those in the pipes of log writers. waiting gets
 * up to room descriptors of sinks that have some. */
static size_t
sinks_unwritten(const struct sink_set *set, struct pollfd *waiting, nfds_t room, nfds_t *ret_len)
{
	size_t all = 0;
	int in_pipe;

	*ret_len = 0;
	for (const struct sink *s = set->sinks; s; s = s->next) {
		if (s->fd < 0)
			continue;
		if (sink_queued(s) > 0 && *ret_len < room)
			waiting[(*ret_len)++] = (struct pollfd){.fd = s->fd, .events = POLLOUT};
		all += sink_queued(s);
		if (s->proc && ioctl(s->fd, FIONREAD, &in_pipe) == 0)
			all += (size_t)in_pipe;
	}
	return all;
}

void
sink_set_flush(struct sink_set *set)
{
	struct sink *next;

	for (struct sink *s = set->sinks; s; s = next) {
		next = s->next; /* sink_flush() frees a sink that nobody refers to */
		sink_flush(s);
	}
}

bool
sink_set_drain(struct sink_set *set, unsigned idle_ms, unsigned most_ms)
{
	uint64_t now_us = clock_now_us(), end_us = now_us + most_ms * UINT64_C(1000),
	         idle_end_us = 0;
	size_t before = SIZE_MAX, left;
	struct pollfd waiting[64];
	nfds_t n;

	for (struct sink *s = set->sinks; s; s = s->next) {
		s->refs++; /* keeps the sink in the list; sink_set_done() frees all */
		if (s->proc)
			logproc_start_last(s->proc);
	}
	while ((left = sinks_unwritten(set, waiting, 64, &n)) > 0) {
		if (left < before)
			idle_end_us = now_us + idle_ms * UINT64_C(1000);
		if (now_us >= end_us || now_us >= idle_end_us)
			return false;
		before = left;
		(void)poll(waiting, n, DRAIN_LOOK_MS);
		sink_set_flush(set);
		now_us = clock_now_us();
	}
	return true;
}

void
sink_set_done(struct sink_set *set, unsigned last_lines_ms)
{
	uint64_t end_us = clock_now_us() + last_lines_ms * UINT64_C(1000);

	/* All log writers get the end of their input before the first is waited for. */
	for (struct sink *s = set->sinks; s; s = s->next) {
		sink_drop_poll(s);
		fd_close(&s->fd);
	}
	for (struct sink *s = set->sinks; s; s = s->next)
		if (s->proc)
			logproc_wait(s->proc, end_us);
	while (set->sinks) {
		struct sink *s = set->sinks;

		set->sinks = s->next;
		sink_free(s);
	}
	set->done = true;
	if (set->handles == 0)
		set->on_closed(set->arg);
}
