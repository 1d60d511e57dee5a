/*
 * backoff: computes the delay before a slot's next start from its recent history.
 *
 * A crash is the death of a worker that was ready. Crashes draw on a token bucket of crash_burst
 * tokens, which regains one every crash_refill. With a token, the slot restarts at once. Without
 * one, it waits for restart_delay, which doubles up to one second. Ten seconds of uptime reset that
 * delay. Crashes do not count toward restart_limit.
 *
 * A failed start is the death of a worker that was never ready. The slot waits for restart_delay,
 * which doubles up to restart_delay_max, plus up to a quarter as jitter. restart_limit failed
 * starts within its window use up the budget.
 *
 * A crash within min_uptime is delayed like a failed start, but does not count toward
 * restart_limit. All deaths count toward crash_limit.
 *
 * Neither delay grows while the app is serving clients. Otherwise, a request that crashes its
 * worker would take the workers away from all other clients.
 */
#ifndef BROOD_CORE_BACKOFF_H
#define BROOD_CORE_BACKOFF_H

#include <stdint.h>

#include "broodd/core/core.h"
#include "lib/conf/conf.h"

#define BOOT_BUDGET_FEW 16

/* A ring of the times of recent deaths. All zero is an empty ring. It starts small, because few
 * workers die often. */
struct boot_budget {
	uint64_t few_us[BOOT_BUDGET_FEW]; /* the ring until it is full */
	/* Replaces few_us from then on, with CONF_RESTART_LIMIT_MAX entries; or NULL. */
	uint64_t *many_us;
	unsigned head;
	unsigned len; /* how many of the newest entries are consecutive failed starts */
	unsigned all;
};

/* The times of an app's latest crashes. All zero means none. */
struct crash_log {
	uint64_t at_us[CORE_OFTEN_CRASHES];
	unsigned next; /* the index of the oldest entry, which the next one overwrites */
};

struct backoff {
	unsigned tokens;
	uint64_t refilled_us; /* when tokens were last brought up to date */
	bool tokens_known; /* false until the first death: then the bucket is full */
	unsigned crash_run; /* consecutive crashes without a token */
	unsigned boot_run; /* consecutive failed starts */
	unsigned failed_run; /* the same, including crashes within min_uptime */
	unsigned early_run; /* consecutive failures within start_period */
	unsigned memory_run; /* consecutive workers that exceeded max_memory soon after starting */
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
/* Records a failed start. Returns true if there have been restart_limit of them within its window;
 * a limit of 0 means none. If there is no memory for the large ring, only the last BOOT_BUDGET_FEW
 * deaths count. */
bool boot_budget_spend(struct boot_budget *b, const struct conf_app *conf, uint64_t now_us);
/* Returns the time since the first of the consecutive failed starts, or 0. */
uint64_t boot_budget_age_us(const struct boot_budget *b, uint64_t now_us);
/* Forgets the failed starts. */
void boot_budget_clear(struct boot_budget *b);
/* Frees the large ring, and leaves b empty. */
void boot_budget_done(struct boot_budget *b);

/* Forgets all history, after an operator's command or for a new generation. */
void backoff_clear(struct backoff *b);
/* Records the crash of a worker that had been ready for ready_us. Returns the delay in
 * microseconds. */
uint64_t backoff_after_crash(
    struct backoff *b, const struct conf_app *conf, uint64_t now_us, uint64_t ready_us);
/* Returns the delay after a failed start that follows `failures` others in a row. */
uint64_t backoff_delay_us(const struct conf_app *conf, unsigned failures, uint32_t random);
/* Like backoff_after_crash(), for a death within min_uptime, which counts as a failed start. random is any 32-bit
 * number. */
uint64_t backoff_after_early_death(
    struct backoff *b, const struct conf_app *conf, uint64_t now_us, uint32_t random);
/* The same for a worker that was serving clients. The delay is 0 with a token, and otherwise
 * restart_delay. */
uint64_t backoff_after_serving(struct backoff *b, const struct conf_app *conf, uint64_t now_us);
/* A worker has outgrown max_memory after ready_us. Returns the delay before it is replaced, in
 * microseconds: 0 unless its predecessor also reached the limit early. */
uint64_t backoff_after_memory(struct backoff *b, const struct conf_app *conf, uint64_t ready_us);
/* Records a failed start, and returns the delay. Sets *ret_spent if that reaches restart_limit.
 * `random` is any 32-bit number. */
uint64_t backoff_after_boot_death(struct backoff *b, const struct conf_app *conf, uint64_t now_us,
    uint32_t random, bool *ret_spent);
/* A worker has become ready, which ends the run of failed starts. */
void backoff_on_ready(struct backoff *b);
/* Returns true if one more death now would reach crash_limit. Call this before recording the death. */
bool backoff_is_over(const struct backoff *b, const struct conf_app *conf, uint64_t now_us);
/* The same for one more failed start and restart_limit. */
bool backoff_is_last_start(const struct backoff *b, const struct conf_app *conf, uint64_t now_us);

void crash_log_note(struct crash_log *l, uint64_t now_us);
/* Returns true if CORE_OFTEN_CRASHES crashes lie within the last CORE_OFTEN_MS. */
bool crash_log_is_often(const struct crash_log *l, uint64_t now_us);

#endif
