/*
 * Computes restart delays from history alone. This file knows nothing about slots or operations.
 */
#include "broodd/core/model/backoff.h"

#include "lib/util/mem.h"
#include "broodd/core/core.h"

static unsigned
room_of(const struct boot_budget *b)
{
	return b->many_us ? CONF_RESTART_LIMIT_MAX : BOOT_BUDGET_FEW;
}

static void
grow(struct boot_budget *b)
{
	b->many_us = mem_alloc(CONF_RESTART_LIMIT_MAX * sizeof(*b->many_us));
	if (!b->many_us)
		return;
	for (unsigned i = 0; i < BOOT_BUDGET_FEW; i++)
		b->many_us[i] = b->few_us[(b->head + i) % BOOT_BUDGET_FEW];
	b->head = BOOT_BUDGET_FEW;
}

void
boot_budget_note(struct boot_budget *b, uint64_t now_us)
{
	unsigned room;

	if (!b->many_us && b->all == BOOT_BUDGET_FEW)
		grow(b);
	room = room_of(b);
	(b->many_us ? b->many_us : b->few_us)[b->head] = now_us;
	b->head = (b->head + 1) % room;
	if (b->len < room)
		b->len++;
	if (b->all < room)
		b->all++;
}

uint64_t
boot_budget_time_us(const struct boot_budget *b, unsigned n)
{
	unsigned room = room_of(b);

	return (b->many_us ? b->many_us : b->few_us)[(b->head + room - n) % room];
}

void
boot_budget_copy(struct boot_budget *to, const struct boot_budget *from)
{
	for (unsigned n = from->all; n > 0; n--)
		boot_budget_note(to, boot_budget_time_us(from, n));
	if (from->len < to->len)
		to->len = from->len;
}

/* Returns true if there are at least n deaths among the newest len, and the newest n lie within the
 * window. */
static bool
has_within(
    const struct boot_budget *b, unsigned len, unsigned n, uint64_t window_ms, uint64_t now_us)
{
	if (n == 0 || len < n)
		return false;
	return now_us - boot_budget_time_us(b, n) <= window_ms * 1000;
}

bool
boot_budget_spend(struct boot_budget *b, const struct conf_app *conf, uint64_t now_us)
{
	boot_budget_note(b, now_us);
	return has_within(b, b->len, conf->restart_limit, conf->restart_window_ms, now_us);
}

uint64_t
boot_budget_age_us(const struct boot_budget *b, uint64_t now_us)
{
	return b->len > 0 ? now_us - boot_budget_time_us(b, b->len) : 0;
}

void
boot_budget_clear(struct boot_budget *b)
{
	b->len = 0;
}

void
boot_budget_done(struct boot_budget *b)
{
	mem_free(b->many_us);
	*b = (struct boot_budget){0};
}

void
backoff_clear(struct backoff *b)
{
	boot_budget_done(&b->boot);
	*b = (struct backoff){0};
}

/* Returns first_ms, doubled `run` times, but at most ceiling_ms. */
static uint64_t
doubled(uint64_t first_ms, unsigned run, uint64_t ceiling_ms)
{
	uint64_t delay_ms = first_ms;

	while (run-- > 0 && delay_ms > 0 && delay_ms < ceiling_ms)
		delay_ms *= 2;
	return delay_ms < ceiling_ms ? delay_ms : ceiling_ms;
}

static void
refill(struct backoff *b, const struct conf_app *conf, uint64_t now_us)
{
	uint64_t refill_us = conf->crash_refill_ms * 1000, gained;

	if (!b->tokens_known || refill_us == 0) {
		b->tokens = conf->crash_burst;
		b->refilled_us = now_us;
		b->tokens_known = true;
		return;
	}
	gained = (now_us - b->refilled_us) / refill_us;
	if (gained >=
	    conf->crash_burst - (b->tokens < conf->crash_burst ? b->tokens : conf->crash_burst)) {
		b->tokens = conf->crash_burst;
		b->refilled_us = now_us;
	} else {
		b->tokens += (unsigned)gained;
		b->refilled_us += gained * refill_us;
	}
}

static void
note_crash(struct backoff *b, uint64_t now_us)
{
	boot_budget_note(&b->boot, now_us);
	boot_budget_clear(&b->boot);
	b->boot_run = 0;
}

uint64_t
backoff_after_crash(
    struct backoff *b, const struct conf_app *conf, uint64_t now_us, uint64_t ready_us)
{
	uint64_t ceiling_ms = CORE_CRASH_DELAY_MAX_MS;

	note_crash(b, now_us);
	b->failed_run = 0;
	if (ready_us >= CORE_CRASH_FORGET_MS * 1000ull)
		b->crash_run = 0;
	refill(b, conf, now_us);
	if (b->tokens > 0) {
		b->tokens--;
		return 0;
	}
	if (conf->restart_delay_ms > ceiling_ms)
		ceiling_ms = conf->restart_delay_ms;
	return doubled(conf->restart_delay_ms, b->crash_run++, ceiling_ms) * 1000;
}

uint64_t
backoff_after_serving(struct backoff *b, const struct conf_app *conf, uint64_t now_us)
{
	b->crash_run = 0;
	return backoff_after_crash(b, conf, now_us, 0);
}

uint64_t
backoff_after_memory(struct backoff *b, const struct conf_app *conf, uint64_t ready_us)
{
	if (ready_us >= CORE_MEMORY_FORGET_MS * 1000ull) {
		b->memory_run = 0;
		return 0;
	}
	if (b->memory_run++ == 0)
		return 0;
	return doubled(CORE_MEMORY_DELAY_MS, b->memory_run - 2, conf->restart_delay_max_ms) * 1000;
}

uint64_t
backoff_delay_us(const struct conf_app *conf, unsigned failures, uint32_t random)
{
	uint64_t delay_us =
	    doubled(conf->restart_delay_ms, failures, conf->restart_delay_max_ms) * 1000;

	/* Jitter keeps slots that died together from restarting in lockstep. */
	return delay_us + (delay_us / 4) * (random % 1024) / 1024;
}

uint64_t
backoff_after_early_death(
    struct backoff *b, const struct conf_app *conf, uint64_t now_us, uint32_t random)
{
	note_crash(b, now_us);
	return backoff_delay_us(conf, b->failed_run++, random);
}

uint64_t
backoff_after_boot_death(struct backoff *b, const struct conf_app *conf, uint64_t now_us,
    uint32_t random, bool *ret_spent)
{
	*ret_spent = boot_budget_spend(&b->boot, conf, now_us);
	/* This is the first failed start since a worker was ready. Reset the delay, unless
	 * min_uptime may have counted that worker as a failure too. */
	if (b->boot_run++ == 0 && conf->min_uptime_ms == 0)
		b->failed_run = 0;
	return backoff_delay_us(conf, b->failed_run++, random);
}

bool
backoff_is_over(const struct backoff *b, const struct conf_app *conf, uint64_t now_us)
{
	unsigned before = conf->crash_limit - 1;

	if (conf->crash_limit == 0)
		return false;
	return before == 0 ||
	       has_within(&b->boot, b->boot.all, before, conf->crash_window_ms, now_us);
}

bool
backoff_is_last_start(const struct backoff *b, const struct conf_app *conf, uint64_t now_us)
{
	unsigned before = conf->restart_limit - 1;

	if (conf->restart_limit == 0)
		return false;
	return before == 0 ||
	       has_within(&b->boot, b->boot.len, before, conf->restart_window_ms, now_us);
}

void
backoff_on_ready(struct backoff *b)
{
	b->boot_run = 0;
	boot_budget_clear(&b->boot);
}

void
crash_log_note(struct crash_log *l, uint64_t now_us)
{
	l->at_us[l->next] = now_us;
	l->next = (l->next + 1) % CORE_OFTEN_CRASHES;
}

bool
crash_log_is_often(const struct crash_log *l, uint64_t now_us)
{
	uint64_t oldest_us = l->at_us[l->next];

	return oldest_us > 0 && now_us - oldest_us <= CORE_OFTEN_MS * 1000ull;
}
