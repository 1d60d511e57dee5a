/*
 * step: passes one event at a time through the core, performs the actions in their order, and sets
 * the one timer. Events that are raised while actions are performed are queued: nothing recurses.
 */
#include "broodd/loop/step.h"

#include <errno.h>
#include <stdio.h>

#include "lib/util/clock.h"
#include "lib/util/mem.h"
#include "broodd/core/core.h"
#include "broodd/loop/alarm.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/selfcheck.h"

#define ACTIONS_KEPT 128
#define QUEUE_FIRST  256 /* events that fit into the queue before it grows */
#define LATE_US      (10 * 1000) /* a timer that fires this late has missed its deadline */
#define PAUSED_US    (200 * 1000) /* and this late: the whole machine or container may have stood still */
#define PAUSE_EVERY_US (10 * 1000000ull) /* so often that is made good, so that each deadline comes */
#define RETRY_MS     100 /* pause before an event that failed for lack of memory is tried again */

struct queued {
	struct event ev;
	char app[49];
	char text[ACTION_TEXT_MAX];
};

/* A circular buffer that only grows. */
struct step_queue {
	struct queued *items;
	size_t head, len, cap;
};

static bool
queue_grow(struct step_queue *q)
{
	size_t cap = q->cap ? q->cap * 2 : QUEUE_FIRST;
	struct queued *items = mem_calloc(cap, sizeof(*items));

	if (!items)
		return false;
	for (size_t i = 0; i < q->len; i++)
		items[i] = q->items[(q->head + i) % q->cap];
	mem_free(q->items);
	q->items = items;
	q->head = 0;
	q->cap = cap;
	return true;
}

/* Returns the place of the text in the event, or NULL if an event of its kind has none. */
static const char **
text_of(struct event *ev)
{
	switch (ev->kind) {
	case EVENT_REPLACE:
	case EVENT_PROTOCOL_FAULT:
		return &ev->text.reason;
	case EVENT_SCALE:
		return &ev->scale.reason;
	case EVENT_SPAWN_FAILED:
		return &ev->spawn_failed.what;
	case EVENT_EXEC_FAILED:
		return &ev->exec_failed.stage;
	case EVENT_VERIFIED:
		return &ev->verified.what;
	case EVENT_COMMAND_ENDED:
		return &ev->command_ended.what;
	case EVENT_PREPARED:
		return &ev->prepared.fault;
	case EVENT_LISTENS:
		return &ev->listens.address;
	case EVENT_ACTIVITY:
		return &ev->activity.obstacle;
	case EVENT_PROBED:
		return &ev->probed.what;
	case EVENT_TIME:
	case EVENT_CLOCK:
	case EVENT_CONFIGURE:
	case EVENT_RELOAD:
	case EVENT_RESTART:
	case EVENT_START:
	case EVENT_STOP:
	case EVENT_RUN:
	case EVENT_ROLLBACK:
	case EVENT_KILL:
	case EVENT_SIGNAL:
	case EVENT_DRAIN:
	case EVENT_RESUME:
	case EVENT_SHUTDOWN:
	case EVENT_SPAWNED:
	case EVENT_EXITED:
	case EVENT_GONE:
	case EVENT_WEIGHED:
	case EVENT_LOAD:
	case EVENT_RELINKED:
	case EVENT_RENEWED:
	case EVENT_REFUSED:
	case EVENT_READY:
	case EVENT_SPOKE:
	case EVENT_STOPPING:
	case EVENT_CHANNEL_CLOSED:
	case EVENT_EXTEND:
	case EVENT_EPOLLSET:
	case EVENT_ALIVE:
	case EVENT_INTERVAL:
	case EVENT_TRIGGER:
	case EVENT_ATTACHED:
	case EVENT_BLOCKED:
	case EVENT_ASKED:
	case EVENT_SERVER_GONE:
	case EVENT_QUEUES:
	case EVENT_EMPTIED:
	case EVENT_QUIET:
	case EVENT_BUSY:
	case EVENT_SAMPLED:
	case EVENT_REQUESTS:
	case EVENT_MEMORY:
	case EVENT_OOM_KILLS:
	case EVENT_KEEPER_LOST:
	case EVENT_KIND_MAX:
		break;
	}
	return NULL;
}

static void
queue_event(struct step_queue *q, const struct event *ev)
{
	struct queued *item;
	const char **text;

	if (q->len == q->cap && !queue_grow(q)) {
		selfcheck_report_lost(ev->kind);
		return;
	}
	item = &q->items[(q->head + q->len++) % q->cap];
	item->ev = *ev;
	text = text_of(&item->ev);
	if (ev->app)
		(void)snprintf(item->app, sizeof(item->app), "%s", ev->app);
	if (text && *text)
		(void)snprintf(item->text, sizeof(item->text), "%s", *text);
	/* Samples are soon outdated, so they are not copied: the next measurement replaces them. */
	if (ev->kind == EVENT_QUEUES)
		item->ev.queues.len = 0;
	if (ev->kind == EVENT_MEMORY)
		item->ev.memory.len = 0;
}

static struct queued
queue_take(struct step_queue *q)
{
	struct queued item = q->items[q->head];

	q->head = (q->head + 1) % q->cap;
	q->len--;
	return item;
}

/* Points the event at the texts of its copy: the memory of the queue may have moved. */
static void
point_to_own_text(struct queued *item)
{
	const char **text = text_of(&item->ev);

	if (item->ev.app)
		item->ev.app = item->app;
	if (text && *text)
		*text = item->text;
}

/* Passes one event through the core and performs its actions. */
static int
step_once(struct loop *l, const struct event *ev)
{
	int r;

	l->stepping = true;
	l->actions.len = 0;
	r = core_step(l->core, clock_now_us(), ev, &l->actions);
	/* Perform the actions after an error, too: expired deadlines may have caused some. */
	for (size_t i = 0; i < l->actions.len; i++)
		l->host->perform(l, &l->actions.items[i]);
	l->stepping = false;
	selfcheck_step(l->core, ev->kind, &l->actions);
	/* Free a large list: after the start of a thousand workers, most steps need little memory. */
	if (l->actions.cap > ACTIONS_KEPT)
		action_list_done(&l->actions);
	return r;
}

static void on_timer(uv_timer_t *timer);

static void
arm_timer(struct loop *l)
{
	uint64_t due_us = core_next_deadline(l->core), now_us;

	if (l->queue->len > 0) {
		(void)uv_timer_start(&l->timer, on_timer, RETRY_MS, 0);
		l->armed_us = 0;
		return;
	}
	if (due_us == l->armed_us)
		return;
	l->armed_us = due_us;
	l->has_listened = false;
	if (due_us == CORE_NO_DEADLINE) {
		(void)uv_timer_stop(&l->timer);
		return;
	}
	now_us = clock_now_us();
	uv_update_time(&l->uv); /* timers count from the loop's cached time */
	(void)uv_timer_start(
	    &l->timer, on_timer, due_us > now_us ? (due_us - now_us + 999) / 1000 : 0, 0);
}

/* Processes the queued events. An event that fails for lack of memory is queued again and tried
 * later. */
static void
take_queue(struct loop *l)
{
	while (l->queue->len > 0) {
		struct queued item = queue_take(l->queue);

		point_to_own_text(&item);
		if (step_once(l, &item.ev) != -ENOMEM || step_is_from_operator(item.ev.kind))
			continue;
		queue_event(l->queue, &item.ev);
		break;
	}
}

int
step_now(struct loop *l, const struct event *ev)
{
	int r = step_once(l, ev);

	take_queue(l);
	arm_timer(l);
	alarm_arm(l);
	l->host->on_step(l, ev);
	return r;
}

static void
refuse(struct loop *l, request_id request)
{
	struct action a = {.kind = ACTION_REPLY, .slot = -1};

	if (request == 0)
		return;
	a.reply.request = request;
	a.reply.code = REPLY_BUSY;
	(void)snprintf(a.text, sizeof(a.text), "out of memory, try again");
	l->host->perform(l, &a);
}

static void
take_event(struct loop *l, const struct event *ev)
{
	int r;

	if (l->stepping) {
		queue_event(l->queue, ev);
		return;
	}
	if (l->host->before_event)
		l->host->before_event(l, ev);
	r = step_now(l, ev);
	if (r == 0)
		return;
	if (step_is_from_operator(ev->kind)) {
		refuse(l, ev->request);
	} else if (r == -ENOMEM) {
		queue_event(l->queue, ev);
		arm_timer(l);
	}
}

void
loop_step(struct loop *l, const struct event *ev)
{
	l->take_event(l, ev);
}

/* Returns for how many milliseconds the master has to read its input before it acts on the timer. If the
 * timer fired late, the master itself was blocked, and a worker that answered in time must not be treated
 * as late (T2). If it fired very late, the workers may have stood still, too, and get as much time as they
 * missed; the core knows by itself what to do about a standstill of CORE_LATE_MS. */
static uint64_t
time_to_listen(struct loop *l)
{
	uint64_t now_us = clock_now_us(), late_us = now_us - l->armed_us;
	uint64_t left_us = (CORE_LATE_MS * 1000ull - late_us) / 2;

	if (l->armed_us == 0 || now_us <= l->armed_us + LATE_US || l->has_listened) {
		l->has_listened = false;
		return 0;
	}
	l->has_listened = true;
	if (late_us < PAUSED_US || late_us >= CORE_LATE_MS * 1000ull)
		return 1; /* 0 ms would run in this turn */
	if (l->paused_us != 0 && now_us < l->paused_us + PAUSE_EVERY_US)
		left_us = 0;
	l->paused_us = now_us;
	return 1 + (late_us < left_us ? late_us : left_us) / 1000;
}

static void
on_timer(uv_timer_t *timer)
{
	const struct event ev = {.kind = EVENT_TIME};
	struct loop *l = timer->loop->data;
	uint64_t listen_ms = time_to_listen(l);

	if (listen_ms > 0) {
		(void)uv_timer_start(timer, on_timer, listen_ms, 0);
		return;
	}
	l->armed_us = 0;
	loop_step(l, &ev);
}

request_id
loop_next_request(struct loop *l)
{
	if (++l->last_request == 0)
		l->last_request = 1;
	return l->last_request;
}

int
step_init(struct loop *l)
{
	l->queue = mem_calloc(1, sizeof(*l->queue));
	if (!l->queue || !queue_grow(l->queue))
		return -ENOMEM;
	l->take_event = take_event;
	return 0;
}

void
step_done(struct loop *l)
{
	if (l->queue)
		mem_free(l->queue->items);
	mem_free(l->queue);
	l->queue = NULL;
}
