/*
 * alarm: a timer that follows the wall clock. Timers of libuv do not: they stand still while the
 * machine is suspended. The kernel cancels this one when somebody sets the clock.
 */
#include "broodd/loop/alarm.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/log/log.h"
#include "lib/util/mem.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"

#define UNSET (-1)

struct loop_alarm {
	uv_poll_t poll;
	int fd; /* -1: it could not be opened, which was logged */
	int64_t due_s; /* that it is set to, or UNSET */
};

static int64_t
offset_at(int64_t t)
{
	time_t time = (time_t)t;
	struct tm tm;

	return localtime_r(&time, &tm) ? tm.tm_gmtoff : 0;
}

/* zone: as in the variable TZ, or NULL for that of the system. */
static void
set_zone(const char *zone)
{
	if (zone)
		(void)setenv("TZ", zone, 1);
	else
		(void)unsetenv("TZ");
	tzset();
}

/* libc knows one time zone at a time. This function sets that of the schedule, and then the master's own again, before
 * any other code reads the time. */
static int64_t
next_time(const struct cron *c, int64_t after)
{
	const char *own = getenv("TZ");
	char kept[PATH_MAX];
	int64_t next;

	if (!c->zone[0])
		return cron_next(c, after, offset_at);
	(void)snprintf(kept, sizeof(kept), "%s", own ? own : "");
	set_zone(c->zone);
	next = cron_next(c, after, offset_at);
	set_zone(own ? kept : NULL);
	return next;
}

static int64_t
seconds_since_boot(void)
{
	struct timespec ts = {0};

	(void)clock_gettime(CLOCK_BOOTTIME, &ts);
	return ts.tv_sec;
}

static void
on_time(uv_poll_t *poll, int status, int events)
{
	struct loop *l = poll->loop->data;
	struct event ev = {.kind = EVENT_CLOCK};
	uint64_t times;

	(void)status;
	(void)events;
	/* ECANCELED means that the clock was set. */
	if (read(l->alarm->fd, &times, sizeof(times)) < 0 && errno != ECANCELED)
		return;
	l->alarm->due_s = UNSET;
	tzset(); /* the time zone of the system may be another one by now */
	ev.clock.wall_s = (int64_t)(clock_wall_ms() / 1000);
	ev.clock.boot_s = seconds_since_boot();
	ev.clock.next = next_time;
	loop_step(l, &ev);
}

/* If this fails, the next event tries it again. */
static void
open_alarm(struct loop *l)
{
	struct loop_alarm *a = l->alarm ? l->alarm : mem_calloc(1, sizeof(*a));
	int r;

	if (!a)
		return;
	a->due_s = UNSET;
	a->fd = timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK | TFD_CLOEXEC);
	r = a->fd < 0 ? -errno : uv_poll_init(&l->uv, &a->poll, a->fd);
	if (r == 0) {
		(void)uv_poll_start(&a->poll, UV_READABLE, on_time); /* cannot fail */
	} else {
		fd_close(&a->fd);
		if (!l->alarm)
			log_error("no_schedule", NULL,
			    "scheduled jobs will not run until a timer can be created: %s",
			    strerror(-r));
	}
	l->alarm = a;
}

static int
set_timer(const struct loop_alarm *a, const struct itimerspec *when)
{
	const int flags = TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET;

	return timerfd_settime(a->fd, flags, when, NULL) < 0 ? -errno : 0;
}

void
alarm_arm(struct loop *l)
{
	int64_t due_s = core_next_alarm(l->core);
	struct itimerspec when = {0};

	if ((!l->alarm || l->alarm->fd < 0) && due_s != CORE_NO_ALARM)
		open_alarm(l);
	if (!l->alarm || l->alarm->fd < 0 || l->alarm->due_s == due_s)
		return;
	if (due_s != CORE_NO_ALARM) {
		when.it_value.tv_sec = (time_t)due_s;
		when.it_value.tv_nsec = 1; /* a time of 0 would stop the timer */
	}
	if (set_timer(l->alarm, &when) == -ECANCELED) {
		/* The kernel reports a changed clock here instead of to on_time(), which has to run at once. */
		when.it_value = (struct timespec){.tv_nsec = 1};
		(void)set_timer(l->alarm, &when);
	}
	l->alarm->due_s = due_s;
}

void
alarm_done(struct loop *l)
{
	struct loop_alarm *a = l->alarm;

	l->alarm = NULL;
	if (!a)
		return;
	if (a->fd < 0) {
		mem_free(a);
		return;
	}
	a->poll.data = a;
	HANDLES_CLOSE(mem_free, a, &a->poll);
	fd_close(&a->fd);
}
