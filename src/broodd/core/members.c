/*
 * members: lists what a snapshot contains of each struct, in the order of cluster.h.
 */
#include "broodd/core/members.h"

#include "broodd/core/cluster.h"
#include "broodd/core/evidence.h"

/* The macros refer to the struct that T names. */
#define OF(member) (((T *)NULL)->member)
#define KIND_OF(member) \
	_Generic(OF(member), bool: MEMBER_BOOL, int: MEMBER_INT,                 \
	    unsigned: MEMBER_UINT, uint64_t: MEMBER_WIDE, int64_t: MEMBER_WIDE,  \
	    char *: MEMBER_TEXT, struct timer: MEMBER_TIMER,                     \
	    struct generation *: MEMBER_GENERATION,                              \
	    struct addresses: MEMBER_ADDRESSES, struct boot_budget: MEMBER_BUDGET, \
	    struct history_entry *: MEMBER_HISTORY)
#define ROW(name, member, kind, max)                                     \
	{                                                                \
		name, kind, offsetof(T, member), sizeof(OF(member)), max \
	}

#define SAVED(name, member) ROW(name, member, KIND_OF(member), UINT32_MAX)
/* An enum, or a number that is used as an index. */
#define BOUNDED(name, member, max) ROW(name, member, MEMBER_UINT, max)
#define REBUILT(member)            ROW(#member, member, MEMBER_REBUILT, 0)

#define TABLE(type, rows)                                                   \
	{                                                                   \
#type, sizeof(type), rows, sizeof(rows) / sizeof((rows)[0]) \
	}

/* NOLINTBEGIN(bugprone-sizeof-expression): some members are pointers */

#define T struct core
static const struct member core_rows[] = {
    REBUILT(apps),
    REBUILT(workers),
    SAVED("last_worker", last_worker),
    REBUILT(last_revision),
    REBUILT(advanced_revision),
    REBUILT(alive),
    REBUILT(timers),
    REBUILT(now_us),
    REBUILT(last_step_us),
    SAVED("random", rng),
    SAVED("knows_clock", knows_clock),
    SAVED("ahead_s", ahead_s),
    REBUILT(exit_when),
    SAVED("awaited", awaited),
    BOUNDED("shutdown", shutdown, SHUTDOWN_MODE_MAX - 1),
    SAVED("started", started),
    SAVED("oom_kills", oom_kills),
    SAVED("oom_us", oom),
    SAVED("measure_us", measure),
    REBUILT(pending_spawns),
    REBUILT(written_off),
    /* A request ends with its client's connection. */
    REBUILT(stopping),
    REBUILT(stopping_len),
    REBUILT(unanswered),
    SAVED("failed_start", failed_start),
    REBUILT(exited),
    SAVED("exit_code", exit_code),
    REBUILT(out),
};
#undef T

#define T struct app
static const struct member app_rows[] = {
    REBUILT(core),
    REBUILT(next),
    REBUILT(revision),
    SAVED("name", name),
    BOUNDED("wanted", wanted, APP_GO),
    SAVED("generation", generation),
    SAVED("previous", previous),
    SAVED("linked", linked),
    SAVED("last_number", last_number),
    REBUILT(output_number),
    REBUILT(slots),
    BOUNDED("slots", slots_len, 2 * CONF_WORKERS_MAX),
    BOUNDED("slots_cap", slots_cap, 2 * CONF_WORKERS_MAX),
    REBUILT(last_seats),
    BOUNDED("target", target_len, CONF_WORKERS_MAX),
    BOUNDED("asked", asked_len, 2 * CONF_WORKERS_MAX),
    SAVED("scaled", scaled),
    REBUILT(spares),
    BOUNDED("spares", spares_len, CONF_WORKERS_MAX),
    REBUILT(ops),
    SAVED("ordered", ordered),
    REBUILT(going),
    REBUILT(going_len),
    BOUNDED("rollout", rollout.state, ROLLOUT_STATE_MAX - 1),
    BOUNDED("hold", rollout.hold, HOLD_OVER),
    SAVED("hold_until_us", rollout.timer),
    SAVED("rollout_to", rollout.to),
    SAVED("rollout_from", rollout.from),
    BOUNDED("rollout_old_slots", rollout.old_len, CONF_WORKERS_MAX),
    BOUNDED("rollout_new_slots", rollout.new_len, CONF_WORKERS_MAX),
    SAVED("rollout_reason", rollout.reason),
    SAVED("rollout_started_us", rollout.started_us),
    SAVED("rollout_ready_us", rollout.ready_us),
    SAVED("old_responses", rollout.trial.of_old.all),
    SAVED("old_errors", rollout.trial.of_old.errors),
    SAVED("new_responses", rollout.trial.of_new.all),
    SAVED("new_errors", rollout.trial.of_new.errors),
    SAVED("confirm_us", rollout.trial.confirm_us),
    REBUILT(alarm.cron), /* covers its padding */
    SAVED("cron_minutes", alarm.cron.minutes),
    SAVED("cron_hours", alarm.cron.hours),
    SAVED("cron_days", alarm.cron.days),
    SAVED("cron_months", alarm.cron.months),
    SAVED("cron_weekdays", alarm.cron.weekdays),
    SAVED("cron_any_day", alarm.cron.any_day),
    SAVED("cron_any_weekday", alarm.cron.any_weekday),
    SAVED("cron_follows_clock", alarm.cron.follows_clock),
    SAVED("cron_every_s", alarm.cron.every_s),
    SAVED("cron_zone", alarm.cron.zone),
    SAVED("alarm_s", alarm.due_s),
    SAVED("run_waits", alarm.run_waits),
    SAVED("restart_us", alarm.restart_us),
    SAVED("timeout_us", alarm.timer),
    SAVED("release", release.of),
    SAVED("release_given_up", release.given_up),
    SAVED("release_since_us", release.since_us),
    SAVED("release_failed", release.failed),
    SAVED("release_failure", release.failure),
    SAVED("load_us", scaling.timer),
    SAVED("load_since_us", scaling.since_us),
    SAVED("load_samples", scaling.looks),
    SAVED("load_full", scaling.full),
    SAVED("load_busy", scaling.busy),
    SAVED("load_calm", scaling.calm),
    SAVED("load_workers", scaling.workers),
    SAVED("sleep_sample_us", sleep.timer),
    SAVED("sleep_idle_us", sleep.idle_us),
    SAVED("sleep_warned", sleep.warned),
    SAVED("recycles", recycles),
    BOUNDED("kind", kind, KIND_MAX - 1),
    SAVED("ever_ready", ever_ready),
    SAVED("first_us", first_us),
    SAVED("boot_deaths", boot),
    REBUILT(leader),
    REBUILT(steer),
    SAVED("steer_stale", steer_stale),
    SAVED("accepted_us", accepted_us),
    SAVED("held_off", held_off),
    SAVED("shares", shares),
    SAVED("still_limit_us", still_limit_us),
    SAVED("still_limit_due_us", still_limit_due_us),
    REBUILT(alive),
    SAVED("starts", starts),
    SAVED("deaths", deaths),
    SAVED("crashes", crashes),
    SAVED("crash0_us", crash_log.at_us[0]),
    SAVED("crash1_us", crash_log.at_us[1]),
    SAVED("crash2_us", crash_log.at_us[2]),
    BOUNDED("crash_next", crash_log.next, CORE_OFTEN_CRASHES - 1),
    SAVED("short_told_us", short_told_us),
};
#undef T

#define T struct generation
static const struct member generation_rows[] = {
    SAVED("number", number),
    /* The new master supplies the next rows in a core_target. */
    REBUILT(conf),
    REBUILT(launch),
    REBUILT(workers),
    REBUILT(shared_workers),
    REBUILT(most_workers),
    REBUILT(plan),
    REBUILT(offered),
    REBUILT(moves_queues),
    SAVED("may_move", may_move),
    SAVED("boot_us", boot_us),
    SAVED("epollsets", epollsets),
    SAVED("released", released),
    SAVED("ports", ports),
    SAVED("lineage", lineage),
    SAVED("unproven", unproven),
    SAVED("never_idles", never_idles),
    BOUNDED("canary", canary, CONF_WORKERS_MAX),
    SAVED("hold_us", hold_us),
    SAVED("told_uncounted", told_uncounted),
    SAVED("told_copies", told_copies),
    SAVED("previous_responses", recent.previous.all),
    SAVED("previous_errors", recent.previous.errors),
    SAVED("responses", recent.current.all),
    SAVED("errors", recent.current.errors),
    SAVED("responses_since_us", recent.since_us),
    REBUILT(refs),
};
#undef T

#define T struct op
static const struct member op_rows[] = {
    BOUNDED("kind", kind, OP_KIND_MAX - 1),
    SAVED("generation", target),
    BOUNDED("workers", workers, CONF_WORKERS_MAX),
    SAVED("slot", slot),
    SAVED("running", running),
    SAVED("starting", starting),
    SAVED("automatic", automatic),
    SAVED("asked", asked),
    SAVED("told", told),
    REBUILT(requests),
    REBUILT(requests_len),
    SAVED("reason", reason),
    SAVED("failure", failure),
    REBUILT(next),
};
#undef T

#define T struct slot
static const struct member slot_rows[] = {
    REBUILT(app),
    SAVED("index", index),
    REBUILT(spare),
    BOUNDED("state", state, SLOT_STATE_MAX - 1),
    SAVED("reason", reason),
    SAVED("since_us", since_us),
    SAVED("due_us", timer),
    SAVED("drained", drained),
    SAVED("last_code", last_code),
    SAVED("last_signal", last_signal),
    REBUILT(current),
    REBUILT(next),
    REBUILT(leaving),
    SAVED("generation", generation),
    SAVED("before", before),
    SAVED("before_ended", before_ended),
    SAVED("ended_as_job", ended_as_job),
    BOUNDED("seat", seat, 1),
    BOUNDED("back", back, CONF_WORKERS_MAX),
    SAVED("at", at),
    BOUNDED("evidence", evidence, EVIDENCE_ALL),
    SAVED("lineage", lineage),
    SAVED("at_generation", at_generation),
    SAVED("at_number", at_number),
    SAVED("queued0", queued[0]),
    SAVED("queued1", queued[1]),
    SAVED("queue0", queue_len[0]),
    SAVED("queue1", queue_len[1]),
    SAVED("tokens", backoff.tokens),
    SAVED("refilled_us", backoff.refilled_us),
    SAVED("tokens_known", backoff.tokens_known),
    SAVED("crash_run", backoff.crash_run),
    SAVED("boot_run", backoff.boot_run),
    SAVED("failed_run", backoff.failed_run),
    SAVED("memory_run", backoff.memory_run),
    SAVED("deaths", backoff.boot),
    SAVED("trying_us", trying_us),
    SAVED("blocked", blocked),
    SAVED("early", early),
    SAVED("early_us", early_us),
    SAVED("owed_us", owed_us),
    SAVED("recycled", recycled),
    SAVED("restarts", restarts),
    SAVED("stalls", stalls),
    SAVED("stalls_untold", stalls_untold),
    SAVED("history", history),
    SAVED("history_at", history_at),
};
#undef T

#define T struct worker
static const struct member worker_rows[] = {
    SAVED("id", id),
    REBUILT(by_id),
    REBUILT(app),
    REBUILT(slot),
    SAVED("number", number),
    SAVED("promoted", promoted),
    SAVED("leads", leads),
    SAVED("generation", generation),
    BOUNDED("state", state, WORKER_STATE_MAX - 1),
    BOUNDED("step", step, LEAVE_STEP_MAX - 1),
    BOUNDED("cause", cause, CAUSE_MAX - 1),
    SAVED("reason", reason),
    SAVED("since_us", since_us),
    REBUILT(next_leaving),
    SAVED("spawn_pending", spawn.pending),
    SAVED("spawn_failures", spawn.failures),
    SAVED("exec_error", spawn.exec_error),
    SAVED("exec_transient", spawn.exec_transient),
    BOUNDED("said", startup.signs, (1u << READY_BY_MAX) - 1),
    SAVED("covered", startup.covered),
    SAVED("accepted", startup.accepted),
    SAVED("untestable", startup.untestable),
    BOUNDED("owed", startup.owed, EVIDENCE_ALL),
    BOUNDED("wait", startup.wait, WAIT_DELAY),
    SAVED("sampling", startup.sampling),
    SAVED("sampled_age_us", startup.sampled_age_us),
    SAVED("run_us", startup.run_us),
    SAVED("wait_us", startup.wait_us),
    SAVED("idle_us", startup.idle_us),
    SAVED("probe_error", startup.probe_error),
    SAVED("probe_failures", serving.probe_failures),
    SAVED("queue", serving.queue_len),
    SAVED("queue_since_us", serving.queue_since_us),
    SAVED("ping_pending", serving.ping_pending),
    SAVED("cpu_probe_pending", serving.cpu_probe_pending),
    SAVED("stalled_us", serving.stalled_us),
    SAVED("blocked_us", serving.blocked_us),
    SAVED("missed_ping", serving.missed_ping),
    SAVED("stall_logged", serving.stall_logged),
    SAVED("most_requests", serving.max_requests),
    SAVED("ends_us", serving.expires_us),
    BOUNDED("passed", serving.exceeded, LIMIT_KEEPER),
    SAVED("asked_us", drain.started_us),
    SAVED("waits", drain.waits_for_peers),
    SAVED("standby", drain.standby),
    SAVED("hurries", drain.short_wait),
    SAVED("leftovers_only", drain.leftovers_only),
    SAVED("written_off", drain.written_off),
    SAVED("due_us", timer),
    SAVED("check_us", check),
    SAVED("probe_us", probe),
    SAVED("life_us", life),
    SAVED("probing", probing),
    BOUNDED("probe_kind", probe_kind, PROBE_KIND_MAX - 1),
    SAVED("pid", pid),
    SAVED("spawned_us", spawned_us),
    SAVED("start_us", start_us),
    SAVED("ready_us", ready_us),
    SAVED("lost_keeper", lost_keeper),
    SAVED("operator_signal", operator_signal),
    SAVED("oom_seen", oom_seen),
    SAVED("oom_kills", oom_kills),
    BOUNDED("seat", seat, 1),
    BOUNDED("back", back, CONF_WORKERS_MAX),
    SAVED("epollset", has_epollset),
    SAVED("neighbours", neighbours),
    SAVED("speaks", speaks),
    SAVED("mute", mute),
    SAVED("announced", announced),
    SAVED("asked", asked),
    SAVED("answered", answered),
    SAVED("listens", listens),
    SAVED("at", at),
    SAVED("takes", takes),
    SAVED("judged", judged),
    SAVED("keeps_time", keeps_time),
    SAVED("alive_us", alive_us),
    SAVED("interval_us", interval_us),
    SAVED("counts_responses", counts_responses),
    SAVED("responses", responses.all),
    SAVED("errors", responses.errors),
    BOUNDED("replace_cause", replace_cause, CAUSE_MAX - 1),
    SAVED("replace_reason", replace_reason),
    SAVED("at_memory_limit", at_memory_limit),
    SAVED("overran", overran),
};
#undef T

/* NOLINTEND(bugprone-sizeof-expression) */

const struct member_table core_members = TABLE(struct core, core_rows);
const struct member_table app_members = TABLE(struct app, app_rows);
const struct member_table generation_members = TABLE(struct generation, generation_rows);
const struct member_table op_members = TABLE(struct op, op_rows);
const struct member_table slot_members = TABLE(struct slot, slot_rows);
const struct member_table worker_members = TABLE(struct worker, worker_rows);
