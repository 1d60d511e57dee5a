/*
 * cluster: the structs of the core. Only files of the core write to them. Other folders read them, for instance
 * api/, which shows them.
 *
 * Three things are kept apart for each worker and slot: where it is (state), where it is wanted
 * (app->wanted, app->target_len), and why (cause, reason).
 *
 * Every member needs a row in members.c, so that it survives an upgrade or a crash of the master.
 */
#ifndef BROOD_CORE_CLUSTER_H
#define BROOD_CORE_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/format/cron.h"
#include "lib/util/hash.h"
#include "lib/conf/conf.h"
#include "broodd/core/action.h"
#include "broodd/core/model/backoff.h"
#include "broodd/core/core.h"
#include "broodd/core/event.h"
#include "broodd/core/model/state.h"
#include "broodd/core/model/timer.h"

#define HISTORY_LEN 16

/* One transition, remembered for `why`. */
struct history_entry {
	uint64_t at_us;
	pid_t pid;
	unsigned generation;
	uint8_t of_worker; /* else of the slot */
	uint8_t from, to;
	uint8_t cause;
	char reason[40]; /* cut: `why` shows the last one whole */
};

/*
 * Where new connections go. A slot of a steered app has two seats, twin sockets of one group: a
 * worker holds one of them, its replacement the other, so that a rollout can test the new one for
 * real, switch at one instant, and cut the old one off with no help from it.
 */
enum steer_mode {
	STEER_NONE, /* nothing was steered yet */
	STEER_SERVE, /* to the seats of the table */
	STEER_HOLD, /* held off: clients shall try again (the parked member) */
};

struct steer_seat {
	uint16_t slot; /* worker_home() */
	uint8_t seat;
	bool held; /* its worker is starting, so its share of the clients is held off */
};

struct steer_table {
	enum steer_mode mode;
	enum socket_affinity affinity; /* how a seat is chosen */
	struct steer_seat *seats; /* in order of slots */
	unsigned len, cap;
};

#define ADDRESSES_MAX      4 /* more are not remembered */
#define WORKER_UNREADY_MAX 120

/* Where a worker listens: addresses as in EVENT_LISTENS, cut. */
struct addresses {
	unsigned len;
	char text[ADDRESSES_MAX][64];
};

/* The kind of program that an app runs, as its workers have shown (appkind.c). */
enum app_kind {
	KIND_UNKNOWN,
	KIND_JOB, /* neither took a connection nor listened, and stays alive */
	KIND_BINDS, /* listens at addresses that it bound itself */
	KIND_SHARES, /* serves by the master's sockets: inherited, or asked for on the channel */
	KIND_MAX,
};

/* The limits that a worker can pass, so that another takes its place (recycle.c). */
enum limit {
	LIMIT_NONE,
	LIMIT_LIFETIME,
	LIMIT_REQUESTS,
	LIMIT_MEMORY,
	LIMIT_KEEPER, /* it has outlived its keeper */
};

/* A count of HTTP responses, and of those with a 5xx status (errorrate.c). */
struct responses {
	uint64_t all, errors;
};

/* The responses of a generation in its last complete period, and since then. */
struct recent_responses {
	struct responses previous, current;
	uint64_t since_us; /* the first response in `current` */
};

/* The responses of both versions since a rollout began. */
struct error_trial {
	struct responses of_old, of_new;
	uint64_t
	    confirm_us; /* it fails if the new version is still worse then; 0 = it is not worse */
};

/* Program, configuration and limits that workers of one number share. */
struct generation {
	unsigned number;
	const struct conf_app *conf;
	void *launch;
	struct release_id release;
	struct deployed brought; /* the change that last asked for it */
	enum intent intent; /* of that change */
	bool retries; /* as in core_target, until its migration has succeeded */
	unsigned workers; /* slots that its configuration asks for */
	unsigned shared_workers; /* as in core_target */
	struct socket_plan plan;
	bool may_move, moves_queues, ends_scale; /* as in core_target */
	bool offered; /* the socket of `offer` is open */
	/* The longest time that a worker took until it accepted a test connection. */
	uint64_t boot_us;
	bool epollsets; /* shared ones: a worker asked for its set, and all will */
	bool released; /* its command of the key `release` has ended well */
	unsigned ports; /* generations with the same one listen at the same addresses */
	unsigned lineage; /* generations with the same one share their evidence (evidence.h) */
	bool unproven; /* no worker of it has served yet */
	bool never_idles; /* a worker was still busy after CORE_LOADING_MAX_MS */
	unsigned most_workers; /* as in core_target */
	unsigned canary; /* as in core_target; 0 when the others may follow */
	uint64_t hold_us;
	struct recent_responses recent;
	bool told_uncounted; /* the log says that max_requests has no effect */
	unsigned refs; /* slots, workers, app, rollout, queued operations */
};

/*
 * The state of a worker that matters in only one phase of its life. Each struct is zero until its
 * phase begins. They do not form a union: the exit record reads them after the phase is over, and a
 * worker on standby can go back to serving.
 */

/* IDLE, until the program has been executed (spawn.c, shortage.c). */
struct worker_spawn {
	bool pending; /* ACTION_SPAWN is out and not answered */
	unsigned failures; /* how often the system has refused to create the process */
	int exec_error; /* errno of EVENT_EXEC_FAILED, or 0 */
	bool exec_transient; /* the next start may succeed despite exec_error */
	bool is_expendable; /* it may not fit in memory, and is not ready yet (headroom.h) */
	uint64_t reserved_bytes; /* the memory that its rollout expects it to need, or 0 */
};

/* The purpose of a starting worker's timer. These values are saved in snapshots. */
enum ready_wait {
	WAIT_NONE = 0,
	WAIT_TIMEOUT = 1,
	WAIT_OFFER = 2,
	WAIT_SETTLE = 3,
	WAIT_DELAY = 4,
	WAIT_LINGER = 5, /* it is ready already (settle.h) */
};

/* STARTING and PARKED (readiness.c). */
struct worker_startup {
	unsigned owed; /* bits of enum evidence: what it has to show */
	enum ready_wait wait;
	bool sampling; /* ACTION_SAMPLE is out and not answered */
	uint64_t sampled_age_us, run_us, wait_us; /* the last sample, and its time after start_us */
	uint64_t idle_us; /* WAIT_SETTLE and WAIT_LINGER: so far */
	bool is_connected; /* to another server, in the last sample */
	uint64_t awaiting_us; /* how long it has been both idle and connected, without a break */
	bool awaits_port; /* it is idle, and only a port is missing (ownport.h) */
	bool covered; /* another worker on its socket would accept the test connection */
	bool has_clients; /* its queue may hold connections other than its own (acceptqueue.c) */
	bool untestable; /* it cannot be tested, so it does not have to accept a connection */
	char probe_error[WORKER_UNREADY_MAX]; /* why the last readiness probe failed, or "" */
	uint64_t erring_us; /* since when that probe has been getting status 500; 0 = it is not */
	pid_t eldest_child; /* the last one that EVENT_SAMPLED has named */
	unsigned turnovers; /* how often that has changed */
	uint64_t reaped; /* as in the last EVENT_SAMPLED */
	uint64_t missed_us; /* when a sample last showed that a child had lived unseen, or 0 */
};

/* READY and STALLED (stall.c, queues.c, recycle.c). */
struct worker_serving {
	unsigned probe_failures; /* consecutive failed health checks */
	bool is_attached; /* it may be at a breakpoint, so silence is no evidence */
	unsigned queue_len; /* of its accept queue, in the last sample */
	uint64_t queue_since_us; /* since when the queue has not become shorter; 0 = it is empty */
	bool ping_pending; /* READY: it has not answered the last ping yet */
	bool cpu_probe_pending; /* READY: it is being tested because of its CPU usage */
	uint64_t stalled_us; /* STALLED: since when; otherwise 0 */
	bool missed_ping; /* STALLED: the evidence is an unanswered ping, not its queue */
	uint64_t blocked_us; /* STALLED: when it last reported a blocked event loop, or 0 */
	bool stall_logged; /* STALLED: the stall was logged, so its end will be too */
	uint64_t max_requests, expires_us; /* max_requests and max_lifetime with jitter, or 0 */
	enum limit exceeded; /* it keeps serving until it is its slot's turn to replace it */
};

/* Why a draining worker is still in the step LEAVE_DELAY. */
enum drain_delay {
	DELAY_CONFIGURED,
	DELAY_STANDBY, /* it takes its slot back if the rollout fails (proof.c) */
	DELAY_FOR_PEERS, /* until the others on its socket drain too (pair.c) */
};

/* DRAINING and STOPPING (leave.c). */
struct worker_drain {
	uint64_t started_us; /* when stop_timeout began */
	enum drain_delay delay; /* LEAVE_DELAY */
	bool short_wait; /* LEAVE_QUIET: the step lasts only CORE_LAST_REQUESTS_MS */
	bool
	    leftovers_only; /* its process was reaped, and its leftover processes are being stopped */
	bool written_off; /* it has survived SIGKILL for CORE_KILL_WAIT_MS */
};

/* What the program has shown (evidence.h). No phase resets it, and only `at` can shrink. */
struct worker_shown {
	unsigned signs; /* bits of enum ready_by: the signs of readiness that it has given */
	bool announced; /* it reported itself ready, by NOTIFY_SOCKET, channel or descriptor */
	bool listens; /* EVENT_LISTENS came */
	bool accepted; /* it has accepted a test connection */
	bool takes; /* it accepted at a socket of the master's, or called listen() for it */
	bool judged; /* it can't be tested, or accepted no test connection in CORE_TAKE_MS */
	struct addresses at; /* addresses where it began to listen within ready_timeout */
	struct addresses decoys; /* for each port, the last address for which it got a decoy */
};

/* A listen() that waits for the master's answer (plan.asks_to_listen). Only a spare has to wait for long. */
enum listen_call {
	CALL_NONE,
	CALL_WAITING,
	CALL_ANSWERED,
};

struct worker {
	worker_id id;
	UT_hash_handle by_id;
	struct app *app;
	struct slot *slot;
	unsigned number; /* by which it knows itself: its slot's, or one that it got as a spare */
	bool promoted; /* it was a spare, and is a slot's worker */
	bool leads;
	struct generation *generation;
	enum worker_state state;
	enum leave_step step; /* within DRAINING and STOPPING; otherwise LEAVE_NONE */
	enum cause cause; /* why it leaves; CAUSE_NONE while it does not */
	char reason[ACTION_TEXT_MAX]; /* of the last transition */
	uint64_t since_us; /* last transition */
	struct worker *next_leaving; /* in slot->leaving */

	/* Phases */
	struct worker_spawn spawn;
	struct worker_startup startup;
	struct worker_serving serving;
	struct worker_drain drain;

	/* Deadlines */
	struct timer timer; /* what it means depends on state and step */
	struct timer check; /* STARTING: time for a test; READY: next ping; STALLED: the watchdog's
			     * patience ends; both: it should have said that it is alive */
	struct timer probe; /* READY: next health probe */
	struct timer life; /* STARTING: next sample of its children; READY: expires_us, or the time
			    * to see whether it counts requests */
	bool probing; /* ACTION_PROBE is out and not answered */
	enum probe_kind probe_kind; /* of the last ACTION_PROBE */

	/* Process (spawn.c, death.c, oom.c) */
	pid_t pid; /* 0 before SPAWNED */
	uint64_t spawned_us;
	uint64_t start_us; /* the same, plus the master's standstills and its own waits for a CPU */
	uint64_t ready_us; /* 0 = never was */
	bool lost_keeper; /* nobody answers its intercepted calls (recycle.c) */
	int operator_signal; /* last signal sent on an operator's word */
	uint64_t oom_seen, oom_kills; /* as EVENT_OOM_KILLS said; those that were told of */

	/* Socket (pair.c, steering.c) */
	unsigned seat; /* 0 or 1, of worker_home() */
	unsigned back; /* so many slots before its own is the one whose sockets it has (pair.c) */
	bool has_epollset; /* one that the master filled; it may hold sockets of other slots */
	unsigned neighbours; /* as it asked: 0 = all (T2) */

	struct worker_shown shown;

	/* What the program tells the master (worker.c, errorrate.c, stall.c) */
	bool speaks; /* sent a control message */
	bool mute; /* closed its channel */
	enum listen_call listen_call;
	bool counts_responses; /* it reports its requests and 5xx responses */
	struct responses responses; /* in its last report */
	bool keeps_time; /* it says by itself that it is alive (WATCHDOG=1), and is not pinged */
	uint64_t alive_us; /* when it last said so, or began to serve */
	uint64_t interval_us; /* in which it says so; 0 = nobody waits for it */

	/* Why it is replaced or ended, for the exit record (worker.c, recycle.c) */
	enum cause replace_cause; /* READY: shall be replaced for this when the timer fires */
	char replace_reason[ACTION_TEXT_MAX]; /* or why it was ended, for a fault */
	bool at_memory_limit; /* it has outgrown max_memory or max_memory_hard */
	bool overran; /* the master ended it for max_memory_hard, or for `timeout` of a job */
};

struct slot {
	struct app *app;
	unsigned index; /* of a place for a spare: the number of its last one */
	bool spare; /* it is such a place, in app->spares */
	enum slot_state state;
	char reason[ACTION_TEXT_MAX];
	unsigned cause_at; /* SLOT_BACKOFF: the offset in reason of why the last worker ended */
	uint64_t since_us;
	struct timer timer; /* SLOT_BACKOFF: next start */
	bool drained; /* by an operator: wants no worker until resumed */
	int last_code, last_signal; /* of the last death; -1, 0 = none */

	/* Workers */
	struct worker *current; /* idle, starting or ready */
	struct worker *next; /* replacement on its way, while current serves */
	struct worker *leaving; /* draining and stopping ones */

	/* Generations (rollout.c) */
	struct generation *generation; /* of its next fresh worker */
	struct generation *before; /* what it ran before the rollout that switched it */
	/* The slot had a job of `before` that had ended, and `restart` wanted no other. */
	bool before_ended;
	bool before_done; /* and had done its work */
	bool retried; /* the rollout has forgiven one failed start here (restart.c) */
	bool excused; /* SLOT_EXITED: its migration has failed, and counts as done (migration.h) */
	bool ended_as_job; /* SLOT_EXITED: its app was no server then; a rollout may change that */

	/* Where they accept and listen (pair.c, appkind.c) */
	/* The seat where its clients go: that of current, or of the last one. A worker that may accept
	 * before it is ready starts on the other seat (slot_starting_seat()). */
	unsigned seat, back;
	unsigned evidence, lineage; /* what its workers have shown, and of which generations */
	struct addresses at; /* addresses where its next worker has to listen */
	unsigned at_generation, at_number; /* of the last one; generation 0 = they may all go */
	bool had_port; /* a sample has shown one of its workers listening (ownport.h) */
	unsigned queued[2]; /* looks in a row in which that seat's queue was not empty */
	unsigned queue_len[2]; /* in the last sample */

	/* When the next one starts (backoff.c) */
	struct backoff backoff;
	uint64_t trying_us; /* when the first of the failed starts in a row began */
	bool blocked; /* SLOT_BACKOFF: waits until processes of its last worker have ended */
	bool early; /* its worker was started before early_us, the end of a pause, since connections
		     * waited at its socket; until then it gets no new ones */
	uint64_t early_us;
	uint64_t owed_us; /* when the spare is started that makes up for the one it took */
	bool recycled; /* its worker is being replaced because of a limit */

	/* For `brood why`, `brood status` and the log */
	uint64_t restarts; /* unplanned, in the life of the app */
	uint64_t stalls;
	uint64_t stalls_untold; /* short ones since the log last told of a stall */
	struct history_entry history[HISTORY_LEN];
	unsigned history_at; /* count of entries ever; newest is (at - 1) % LEN */
};

enum op_kind {
	OP_START,
	OP_STOP,
	OP_RESTART,
	OP_RELOAD,
	OP_RUN,
	OP_ROLLBACK,
	OP_SCALE,
	OP_DRAIN,
	OP_RESUME,
	OP_REMOVE,
	OP_KIND_MAX,
};

/* How far a step of a deploy may go (deploy.h). */
enum deploy_stage {
	STAGE_NONE, /* it is no step, or no longer one: to its end */
	STAGE_WAITS,
	STAGE_RELEASE, /* its release command may run */
	STAGE_FIRST, /* one worker may be replaced, and its predecessor stands by */
	STAGE_ALL, /* all workers may be replaced, but the rollout stays open */
	STAGE_HALTED, /* the deploy has failed */
};

/* The phase of a deploy in which a step runs. */
enum deploy_role {
	ROLE_SERVICE,
	ROLE_JOB,
	ROLE_APP,
	ROLE_LAST, /* its old workers have to stop first */
	ROLE_DEFERRED, /* it starts no worker, so it waits for the commit */
};

/* An operation's part in a deploy. */
struct deploy_step {
	enum deploy_stage stage;
	enum deploy_role role;
	unsigned round; /* steps with a higher one began later */
	bool starts; /* as in core_target */
	bool undoes; /* it belongs to a rollback, of the project or of this app alone */
	bool adds; /* the deploy has added the app */
	bool skips; /* a job that has ended goes back without running: that would undo nothing */
	bool must_end; /* ROLE_JOB: the deploy waits until the job has ended */
	bool was_running, had_served; /* when the deploy began */
	struct generation *from; /* of the app at that time */
};

/* One operation on one app; the head of app->ops runs, the others wait. */
struct op {
	enum op_kind kind;
	struct generation *target; /* RELOAD, RESTART, or NULL */
	unsigned workers; /* SCALE */
	int slot; /* DRAIN, RESUME: -1 = all */
	bool running;
	bool starting; /* START: of a restart; RELOAD: without a rollout; ROLLBACK: the rollout that
			* it took back was under way; SCALE, RESUME: it waits for new workers */
	bool automatic; /* SCALE: by the load */
	bool asked; /* by an operator, and not only by the first start */
	bool told; /* START, RESTART: the log says which app it waits for */
	bool retried; /* START: it has started a failed migration again */
	bool unordered; /* it ignores `after`: a stop in a cycle, or a start that resumes retries */
	unsigned deploy; /* the number of the change that it belongs to; 0 = it is no change */
	struct deploy_step step;
	struct request **requests; /* who waits for it */
	size_t requests_len;
	char reason[ACTION_TEXT_MAX]; /* SCALE by the load */
	char failure[ACTION_TEXT_MAX]; /* "" while nothing failed */
	struct op *next;
};

/* One operator's request: answered when all operations made for it are over. */
struct request {
	request_id id;
	unsigned pending;
	bool failed;
	char app[49]; /* whose failure it was, "" = none */
	char text[ACTION_TEXT_MAX];
	struct request *next; /* in core->unanswered */
};

/* When an app with one of the keys `schedule` and `restart_at` has its next time. */
struct alarm {
	struct cron cron; /* by which due_s was found */
	int64_t due_s; /* in seconds since 1970; 0 = not known yet */
	bool run_waits; /* a run is due, and begins when the last one is over */
	uint64_t restart_us; /* `restart_at`: older workers are replaced; 0 = none */
	struct timer timer; /* `timeout` of the run that ends first */
};

/* The command of the key `release` (releasecommand.c). */
struct release_command {
	struct generation *of; /* for which it runs; NULL = none does */
	bool given_up; /* it was told to end */
	uint64_t since_us;
	unsigned failed; /* the generation whose command failed, until that is told; 0 = none */
	char failure[ACTION_TEXT_MAX];
	struct timer timer; /* the next attempt, if the generation retries */
	unsigned attempts; /* that have failed in a row */
	uint64_t trying_us; /* when the first of them began */
};

/* The load of an app whose number of workers follows the load (scaling.c). */
struct scaling {
	struct timer timer; /* the next look */
	uint64_t since_us; /* the last one */
	unsigned looks,
	    full; /* at the queues since then; those that found connections at each worker */
	unsigned busy, calm; /* periods in a row */
	unsigned workers; /* in these periods; 0 = there was none */
};

/* The idle time of an app with idle_stop (sleep.c). */
struct sleep {
	struct timer timer; /* the next sample; armed while the app is serving */
	uint64_t idle_us; /* time of the first sample since the last client; 0 = none yet */
	unsigned warned; /* the generation for which the log says why it stays awake */
};

/* The failures of an app since a worker was last ready for CORE_STEADY_MS (outage.c). */
struct outage {
	uint64_t due_us; /* when it is to be reported; 0 = there is none */
	uint64_t steady_us; /* when it ends if the oldest ready worker stays; 0 = none is ready */
	bool is_reported;
	char cause[ACTION_TEXT_MAX]; /* the last failure */
	struct timer timer; /* due_us, while no worker is ready */
};

/* What an app that is down was retrying when a command came (retry.c). */
struct retry {
	struct generation *generation; /* NULL = no command has interrupted any retries */
	bool had_started; /* its slots were restarting, so it no longer waits for other apps */
};

enum app_wanted { APP_RUN, APP_REST, APP_GO }; /* GO: removed from the configuration */

/* FORWARD: the new workers have to serve for a while before the rollout goes on, or is over. */
enum hold {
	HOLD_NONE,
	HOLD_PROOF, /* for proof_ms (proof.c) */
	HOLD_RUNS, /* canary or probation */
	HOLD_OVER,
};

/* FORWARD: which new workers are serving and have proved themselves right now. */
enum proved { PROVED_NONE, PROVED_FIRST, PROVED_ALL };

/* These values are saved in snapshots. */
enum headroom_state {
	HEADROOM_UNKNOWN = 0,
	HEADROOM_WEIGHING = 1, /* ACTION_WEIGH is out and not answered */
	HEADROOM_KNOWN = 2,
	HEADROOM_WAITING = 3, /* until `awaited` changes */
};

/* FORWARD: whether the next worker fits in memory (headroom.c). */
struct headroom {
	enum headroom_state state;
	unsigned awaited; /* starts and exits of workers */
	uint64_t worker_bytes, free_bytes;
	bool has_waited, has_warned; /* each is logged once per rollout */
};

struct rollout {
	enum rollout_state state;
	enum proved proved;
	bool first_alone; /* FORWARD: the other slots wait for the first one */
	bool is_slowed; /* a later worker has failed to start, so they go one at a time */
	unsigned surge; /* rollout = together: how many new workers fit in memory; 0 = unknown */
	uint64_t surge_bytes; /* the memory that they will need */
	struct headroom headroom;
	enum hold hold;
	struct timer timer; /* the end of the hold */
	struct generation *to; /* FORWARD: new; BACK: kept to tell who must go back */
	struct generation *from; /* what the app ran before */
	unsigned old_len, new_len; /* slots before it, and when it is done */
	char reason[ACTION_TEXT_MAX]; /* why it failed */
	uint64_t started_us; /* when the way forward or back began */
	uint64_t ready_us; /* when the first new worker became ready; 0 = none has */
	struct error_trial trial;
};

struct app {
	struct core *core;
	struct app *next;
	char name[49];
	enum app_wanted wanted;
	uint64_t revision; /* changes in every step that may change the app; unique in the core */

	/* Generations */
	struct generation *generation; /* what it runs, or was last told to run */
	struct generation *served, *previous; /* rollback.h; either may be NULL */
	/* The generation that `served` replaced with the same release. It keeps ports open that the new
	 * workers have yet to ask for. */
	struct generation *retired;
	bool has_served; /* some release has, even if `served` was dropped for its addresses */
	struct deployed deployed; /* the change that brought the release of `served` */
	struct rejections rejected;
	uint64_t migrated; /* the newest code whose migration has run (migration.h) */
	uint64_t migrated_place; /* its release_id.place; 0 = an older master did not record it */
	struct generation
	    *linked; /* for workers that exit with 0, until it has served (relink.h) */
	unsigned last_number; /* of the newest generation ever */
	unsigned output_number; /* of the generation whose configuration says where the output goes;
				 * 0 = the master has to be told */

	/* Slots, and places for spares */
	struct slot **slots; /* slots_len in use; those >= target_len are leaving */
	unsigned slots_len, slots_cap;
	uint8_t *last_seats; /* of slots that are gone, where clients may wait; slots_cap of them */
	unsigned target_len; /* slots wanted */
	unsigned asked_len; /* the most slots that operations asked for since the last SLOT_GONE */
	bool scaled; /* by an operator: kept over reloads that do not change `workers` */
	struct slot **spares; /* places for spares; those not wanted rest */
	unsigned spares_len;

	/* Operations and rollouts (opqueue.c, rollout.c, schedule.c, releasecommand.c, scaling.c) */
	struct op *ops;
	bool ordered; /* the head of its operations waits for other apps */
	struct request **going; /* requests that wait for the app to be gone */
	size_t going_len;
	unsigned doomed; /* the failed deploy that added it, and removes it when it is over; or 0 */
	struct rollout rollout;
	struct alarm alarm;
	struct release_command release;
	struct scaling scaling;
	struct sleep sleep;
	struct outage outage;
	struct retry retry;
	bool recycles; /* some worker has passed a limit, or some slot is being recycled */

	/* Kind of the program, as its workers have shown (appkind.c) */
	enum app_kind kind; /* decided by the last worker that became ready */
	bool ever_ready; /* any worker of it, ever */
	bool is_from_boot; /* a boot has started it, so it counts as having served (giveup.h) */
	uint64_t first_us; /* its first worker was started */
	struct boot_budget boot; /* deaths before the app was ever ready */
	struct worker *leader;

	/* Sockets (steering.c, stall.c, pair.c) */
	struct steer_table steer; /* as it was last given out */
	bool steer_stale; /* something changed that it depends on */
	uint64_t accepted_us; /* when a queue was last seen to get shorter; 0 = never */
	bool held_off; /* until a worker is ready again */
	bool shares; /* some worker has, or had, the socket of a neighbour (pair.c) */
	/* All workers looked stalled at once: a queue may stand still for so long, if that is longer than stall_after. The
	 * limit is halved when it is due. */
	uint64_t still_limit_us;
	uint64_t still_limit_due_us;

	/* Counters, and what the log has told */
	unsigned alive; /* workers with a process, all generations */
	uint64_t starts, deaths; /* counters since the master's start */
	/* Deaths of workers that were not told to end, and had not done their work. */
	uint64_t crashes;
	struct crash_log crash_log; /* of the programs that the slots run now */
	uint64_t short_told_us; /* last line of the log about a shortage; 0 = none */
};

/* Returns the slot whose sockets are in use: the slot's own, or those of a neighbour. */
static inline unsigned
slot_home(const struct slot *s)
{
	return s->index - s->back;
}

static inline unsigned
worker_home(const struct worker *w)
{
	return w->slot->index - w->back;
}

/* Changes are numbered: each new configuration, and each reload or restart of a single app. */
struct deploy {
	unsigned last; /* the newest change */
	unsigned last_removal; /* the newest that has removed an app */
	unsigned last_overwrite; /* a rollback of the project undoes no older change than this */
	/* The deploy that is running, or ran last (deploy.c) */
	unsigned current;
	unsigned round; /* of the steps that began last */
	bool had_service; /* some app was serving when it began */
	char culprit[49]; /* the app whose step failed first; "" while none has */
};

/* The master's first start. Only firststart.c uses the members. */
struct first_start {
	enum boot boot;
	struct request *request; /* while it is under way; otherwise NULL */
	bool is_awaited; /* see core_set_awaited() */
	bool was_joined; /* an operator's command has joined or replaced one of its operations */
	bool is_over;
	bool is_fatal; /* nothing came of it, so the master exits */
};

struct core {
	struct app *apps; /* in the order in which they came */
	struct worker *workers; /* uthash by id */
	worker_id last_worker;
	uint64_t last_revision;
	uint64_t advanced_revision; /* apps with no later revision have nothing left to do */
	unsigned alive; /* workers with a process */
	struct timer_heap timers;
	struct deploy deploy;
	struct rejections rejected; /* by apps that have been removed since */
	uint64_t now_us, last_step_us;
	uint64_t rng;
	bool knows_clock; /* EVENT_CLOCK came */
	int64_t ahead_s; /* wall_s - boot_s of the last one */
	enum conf_exit_when exit_when;
	struct first_start first_start;
	enum shutdown_mode shutdown;
	uint64_t release_changes; /* grows whenever the master may have to save the releases */
	bool knows_releases; /* false only in the snapshot of an older master */
	uint64_t oom_kills; /* that explained the death of a worker */
	/* By then the workers that EVENT_OOM_KILLS was about have ended, or live on (oom.c). */
	struct timer oom;
	struct timer measure; /* armed while a worker has a limit of memory */
	unsigned pending_spawns; /* workers with spawn.pending set */
	unsigned written_off;
	struct request **stopping; /* requests that wait for the end */
	size_t stopping_len;
	struct request *unanswered; /* settled when there was no memory for the answer */
	bool exited; /* ACTION_EXIT was given */
	int exit_code;
	struct action_list *out; /* during a step */
};

static inline void
app_touch(struct app *a)
{
	a->revision = ++a->core->last_revision;
}

unsigned app_count_ready(const struct app *a); /* slots that serve */
/* How many workers the operators want: what the last `scale` says, even if it still waits for another operation. */
unsigned app_scaled_to(const struct app *a);
unsigned app_count_alive(const struct app *a); /* processes of all generations */
unsigned app_count_leaving(const struct app *a);
/* Returns true if a wanted slot is starting a worker, or is waiting to. */
bool app_has_starting_slot(const struct app *a);
/* Returns true if the app runs, or rests only until its retries resume (retry.h). */
bool app_is_meant_to_run(const struct app *a);
/* Returns true if the app has stopped its workers until the next connection (idle_stop). */
bool app_is_asleep(const struct app *a);
/* Returns true if a start leaves the app on its release, because it serves, sleeps or is scheduled. */
bool app_keeps_release(const struct app *a);
/* Returns a worker that accepts from that seat of slot `home`, or will when it has started; if there are
 * several, the one that does it best: a ready one before one that leaves or is stalled. NULL if there is
 * none. */
const struct worker *app_find_reader(const struct app *a, unsigned home, unsigned seat);
/* The same, of those for which fits() returns true. */
const struct worker *app_find_reader_that(const struct app *a, unsigned home, unsigned seat,
    bool (*fits)(void *arg, const struct worker *w), void *arg);
/* Returns true if another process has the socket of w, too. */
bool worker_has_company(const struct worker *w);
struct app *core_find_app(const struct core *c, const char *name);
/* Returns true if any slot of any app serves. */
bool core_serves(const struct core *c);
struct worker *core_find_worker(const struct core *c, worker_id id);
/* Returns what operators mean by APP.N, or NULL: slot N, or if there are fewer slots, the slot or the spare's place of
 * the worker that knows itself by N. */
const struct slot *app_find_place(const struct app *a, unsigned n);
/* Returns the worker that other workers mean by n, or NULL: the one that knows itself by n, else that of slot n. */
const struct worker *app_find_number(const struct app *a, unsigned n);
/* Returns true if the slot's last worker has done its work: its program serves no port, it ended with
 * status 0, and `restart` wants no other. The slot counts as healthy, like one that serves. */
bool slot_is_done(const struct slot *s);
unsigned app_count_done(const struct app *a); /* wanted slots that are done */
/* Returns true if the worker was stopped while starting, to start again without the offered socket. */
bool worker_has_lost_offer(const struct worker *w);
/* Returns true if the app is a job whose workers have all ended, with or without success. */
bool app_has_ended(const struct app *a);
/* Returns true if the app runs at the times of the key `schedule` only; g may be NULL. */
bool schedule_is_set(const struct generation *g);
/* Returns the app that a has to wait for before it starts or restarts (key `after`), or NULL. */
const struct app *app_waits_for(const struct app *a);
/* Returns true if a start of the slot's worker has failed, and none has got ready since. */
bool slot_is_failing(const struct slot *s);
/* Returns true if restart delays of the app are growing, so that it matters whether it has clients. */
bool app_is_backing_off(const struct app *a);
/* Next deadline of a slot or its worker for people, 0 = none. */
uint64_t slot_next_deadline(const struct slot *s);
/* Returns true if the worker starts, and counts as ready when that deadline passes and it is still alive. */
bool worker_is_ready_by_age(const struct worker *w);

#endif
