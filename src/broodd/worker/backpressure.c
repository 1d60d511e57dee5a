/*
 * backpressure: keeps a list of senders for each receiver that is behind, and releases them.
 */
#include "broodd/worker/backpressure.h"

#include <sys/param.h>
#include <utlist.h>

#include "lib/proto/outq.h"

#define LIMIT_PER_MESSAGE (12 * 1024) /* so the smallest queue gets under 1,000 messages a second */

void
backpressure_init(struct backpressure *b, uv_loop_t *uv, const struct outq *queue,
    const struct backpressure_ops *ops, void *arg)
{
	*b = (struct backpressure){.ops = ops, .arg = arg, .queue = queue};
	(void)uv_timer_init(uv, &b->timer); /* cannot fail */
	b->timer.data = b;
	b->progress_ms = uv_now(uv);
}

static bool
is_reading(const struct backpressure *receiver)
{
	return uv_now(receiver->timer.loop) - receiver->progress_ms < BACKPRESSURE_WAIT_MS;
}

static void
note_progress(struct backpressure *receiver)
{
	receiver->progress_ms = uv_now(receiver->timer.loop);
	receiver->dropped = receiver->queue->dropped;
}

static void
set_awaited(struct backpressure *sender, struct backpressure *receiver)
{
	if (sender->awaited)
		DL_DELETE(sender->awaited->senders, sender);
	sender->awaited = receiver;
	if (receiver)
		DL_APPEND(receiver->senders, sender);
}

void
backpressure_release(struct backpressure *sender)
{
	set_awaited(sender, NULL);
	sender->added_bytes = 0;
	if (!sender->is_held)
		return;
	sender->is_held = false;
	(void)uv_timer_stop(&sender->timer);
	sender->ops->on_released(sender->arg);
}

static void
on_tick(uv_timer_t *timer)
{
	struct backpressure *sender = timer->data;

	sender->awaited->ops->flush(sender->awaited->arg);
	if (sender->is_held && !is_reading(sender->awaited))
		backpressure_release(sender);
}

/* Returns how much of an allowance a message uses up. At the full allowance, a burst of short messages would
 * overflow a small queue after a pause of two seconds. */
static size_t
weigh(const struct backpressure *receiver, size_t len)
{
	size_t messages = MAX(receiver->queue->limit / LIMIT_PER_MESSAGE, 1);

	return is_reading(receiver) ? len : MAX(len, BACKPRESSURE_BYTES / messages);
}

void
backpressure_charge(struct backpressure *sender, struct backpressure *receiver, size_t len)
{
	const struct outq *q = receiver->queue;
	bool has_allowance;

	if (outq_is_empty(q))
		note_progress(receiver);
	if (!sender || q->bytes <= BACKPRESSURE_BYTES)
		return;
	/* A hold would no longer prevent a loss, but would still delay the other receivers. */
	if (!is_reading(receiver) && q->dropped > receiver->dropped)
		return;
	if (!sender->awaited || sender->awaited->queue->bytes < q->bytes)
		set_awaited(sender, receiver);
	if (sender->awaited != receiver || sender->is_held)
		return;
	sender->added_bytes += weigh(receiver, len);
	/* The allowances of many senders together must not fill the queue of a receiver that reads. */
	has_allowance = q->bytes < q->limit / 2 || !is_reading(receiver);
	if (has_allowance && sender->added_bytes < BACKPRESSURE_BYTES)
		return;
	sender->is_held = true;
	(void)uv_timer_start(&sender->timer, on_tick, BACKPRESSURE_TICK_MS, BACKPRESSURE_TICK_MS);
}

/* Releases senders in turn, as far as credit covers what they added. */
static void
repay_senders(struct backpressure *receiver, size_t credit)
{
	struct backpressure *first;

	while ((first = receiver->senders) && first->added_bytes <= credit) {
		credit -= first->added_bytes;
		backpressure_release(first);
	}
	if (first)
		first->added_bytes -= credit;
}

void
backpressure_on_progress(struct backpressure *receiver, size_t len)
{
	note_progress(receiver);
	/* Waiting for a long queue to empty could silence a sender for minutes. So half of the progress
	 * goes to the senders, and the other half shortens the queue. */
	repay_senders(receiver, receiver->queue->bytes > BACKPRESSURE_BYTES ? len / 2 : SIZE_MAX);
}

void
backpressure_end(struct backpressure *b)
{
	backpressure_release(b);
	repay_senders(b, SIZE_MAX);
}
