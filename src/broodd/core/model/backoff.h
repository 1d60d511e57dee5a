/*
 * backoff: how long to wait before the next start, as a pure function of history.
 *
 * Deaths after ready draw on a bucket of tokens (crash_burst, one back every crash_refill): with
 * a token the slot is refilled at once, without one after restart_delay, doubling up to 1 s, and
 * all is forgotten after 10 s ready. They never fail a slot.
 * Deaths before ready wait restart_delay, doubling up to restart_delay_max, plus up to a quarter
 * of it as jitter; restart_limit of them within its window spend the budget.
 * A death within min_uptime after ready waits like one before ready, and does not count for
 * restart_limit. All deaths count for crash_limit.
 * Neither delay grows while the app is serving clients: a request that crashes its worker must not
 * take the other clients' workers away.
 */
#ifndef BROOD_CORE_BACKOFF_H
#define BROOD_CORE_BACKOFF_H

#include <stdbool.h>
#include <stdint.h>

#include "broodd/core/core.h"
#include "lib/conf/conf.h"

#define BOOT_BUDGET_FEW 16

/* The last deaths. All zero is an empty one. Few workers die often, and so the ring starts small. */
struct boot_budget {
	uint64_t few_us[BOOT_BUDGET_FEW]; /* the ring until it is full */
	uint64_t *many_us; /* the ring from then on, of CONF_RESTART_LIMIT_MAX; or NULL */
	unsigned head;
	unsigned len; /* how many of them came before ready, in a row: the newest */
	unsigned all;
};

/* When the workers of an app crashed last. All zero: never. */
struct crash_log {
	uint64_t at_us[CORE_OFTEN_CRASHES];
	unsigned next; /* the oldest, where the next one goes */
};

struct backoff {
	unsigned tokens;
	uint64_t refilled_us; /* when tokens were last brought up to date */
	bool tokens_known; /* false until the first death: then the bucket is full */
	unsigned crash_run; /* deaths after ready in a row without a token */
	unsigned boot_run; /* deaths before ready in a row */
	unsigned failed_run; /* the same, with those within min_uptime */
	unsigned memory_run; /* workers in a row that soon outgrew max_memory */
	bool is_waived; /* the slot keeps trying despite a reason to give up (giveup.h) */
	bool ran_clean; /* the last worker was never ready, but met clean_exit_after */
	struct boot_budget boot;
};

/* Adds a death to the ring. */
void boot_budget_note(struct boot_budget *b, uint64_t now_us);
/* Returns the time of the nth newest death, for n from 1 to b->all. */
uint64_t boot_budget_time_us(const struct boot_budget *b, unsigned n);
/* Copies the deaths into an empty ring. */
void boot_budget_copy(struct boot_budget *to, const struct boot_budget *from);
/* Notes a death before ready; true when conf's budget is spent: restart_limit of them (0 = no limit)
 * within its window. Without memory for the large ring only the last BOOT_BUDGET_FEW deaths count. */
bool boot_budget_spend(struct boot_budget *b, const struct conf_app *conf, uint64_t now_us);
/* Returns for how long the workers have died before they were ready, since the first of these deaths. */
uint64_t boot_budget_age_us(const struct boot_budget *b, uint64_t now_us);
/* Forgets the deaths before ready. */
void boot_budget_clear(struct boot_budget *b);
/* Frees the large ring. b is empty then. */
void boot_budget_done(struct boot_budget *b);

/* Operator acted, or a new generation: a clean sheet. */
void backoff_clear(struct backoff *b);
/* A worker died that had been ready for ready_us. Returns the delay in microseconds. */
uint64_t backoff_after_crash(
    struct backoff *b, const struct conf_app *conf, uint64_t now_us, uint64_t ready_us);
/* Returns the delay after a failed start that follows `failures` others in a row. */
uint64_t backoff_delay_us(const struct conf_app *conf, unsigned failures, uint32_t random);
/* Like backoff_after_crash(), for a death within min_uptime, which counts as a failed start. random is any 32-bit
 * number. */
uint64_t backoff_after_early_death(
    struct backoff *b, const struct conf_app *conf, uint64_t now_us, uint32_t random);
/* The same for a worker that was serving clients: no delay with a token, else restart_delay. */
uint64_t backoff_after_serving(struct backoff *b, const struct conf_app *conf, uint64_t now_us);
/* A worker has outgrown max_memory after ready_us. Returns the delay before it is replaced, in
 * microseconds: 0 unless its predecessor also reached the limit early. */
uint64_t backoff_after_memory(struct backoff *b, const struct conf_app *conf, uint64_t ready_us);
/* A worker died before it was ready. random is any 32-bit number. *ret_spent: give up. */
uint64_t backoff_after_boot_death(struct backoff *b, const struct conf_app *conf, uint64_t now_us,
    uint32_t random, bool *ret_spent);
/* A worker got ready: deaths before ready are over. */
void backoff_on_ready(struct backoff *b);
/* Returns true if one more death, now, is the one that reaches crash_limit. Call this before the death is
 * noted. */
bool backoff_is_over(const struct backoff *b, const struct conf_app *conf, uint64_t now_us);
/* The same for one more failed start and restart_limit. */
bool backoff_is_last_start(const struct backoff *b, const struct conf_app *conf, uint64_t now_us);

void crash_log_note(struct crash_log *l, uint64_t now_us);
/* Returns true if CORE_OFTEN_CRASHES crashes lie within the last CORE_OFTEN_MS. */
bool crash_log_is_often(const struct crash_log *l, uint64_t now_us);

#endif
