/*
 * state: the states of workers, slots and rollouts. broodd/core/README has the diagrams, and says
 * which input wins in a conflict.
 */
#ifndef BROOD_CORE_STATE_H
#define BROOD_CORE_STATE_H

/* The state of a worker. */
enum worker_state {
	WORKER_IDLE, /* it has not been forked yet */
	WORKER_STARTING, /* it has a process, but is not ready */
	WORKER_PARKED, /* a spare: booted, and its listen() waits until a slot needs it */
	WORKER_READY,
	WORKER_STALLED, /* serving, but busy or hung (sockets/progress.h) */
	WORKER_DRAINING, /* it is finishing its requests, and is no longer its slot's worker */
	WORKER_STOPPING, /* it has been sent a signal to stop it */
	WORKER_DEAD, /* reaped, or never forked */
	WORKER_STATE_MAX,
};

/* The steps of draining and stopping, in order (leave.c). */
enum leave_step {
	LEAVE_NONE,
	LEAVE_DELAY, /* draining: keeps accepting for drain_delay */
	LEAVE_CUT, /* draining: steered away, its queue not empty yet */
	LEAVE_QUIET, /* draining: it has requests in flight */
	LEAVE_ASKED, /* draining: asked over the channel, no answer yet */
	LEAVE_AGREED, /* draining: it has said that it is stopping */
	LEAVE_SIGNALLED, /* stopping: stop_signal and CONT sent */
	LEAVE_ABORTED, /* stopping: abort_signal sent; it may be dumping core */
	LEAVE_KILLED, /* stopping: KILL sent to its group */
	LEAVE_STEP_MAX,
};

/* The state of a slot. */
enum slot_state {
	SLOT_RESTING, /* it should have no worker */
	SLOT_STARTING, /* its worker is idle or starting */
	SLOT_SERVING, /* its worker is ready; in a spare's place: parked */
	SLOT_BACKOFF, /* it is waiting for the restart delay */
	SLOT_FAILED, /* it has given up, and is waiting for an operator */
	SLOT_EXITED, /* its worker has exited, and `restart` does not start another */
	SLOT_SLEEPING, /* its app is idle; the next connection starts a worker */
	SLOT_STATE_MAX,
};

enum rollout_state {
	ROLLOUT_NONE,
	ROLLOUT_WAITING, /* for an old generation to finish draining */
	ROLLOUT_FORWARD,
	ROLLOUT_VERIFYING, /* it has failed, and the master is checking the old version's files */
	ROLLOUT_BACK,
	ROLLOUT_STATE_MAX,
};

/* Why a worker exited, or why the master stopped it. */
enum cause {
	CAUSE_NONE,
	CAUSE_EXIT, /* it exited by itself */
	CAUSE_SIGNAL, /* it died of a signal that the master did not send */
	CAUSE_OOM,
	CAUSE_EXEC, /* could not be executed */
	CAUSE_SPAWN, /* could not be forked */
	CAUSE_READY_TIMEOUT,
	CAUSE_PROTOCOL,
	CAUSE_CHANNEL, /* it closed its channel, but kept running */
	CAUSE_REQUEST, /* asked to be replaced */
	CAUSE_WATCHDOG, /* stalled for too long */
	CAUSE_PROBE, /* its health probe failed too often */
	CAUSE_LIMIT, /* it exceeded max_lifetime, max_requests or a memory limit */
	CAUSE_RELOAD,
	CAUSE_ROLLOUT_FAILED, /* its generation's rollout was undone */
	CAUSE_SCHEDULE, /* `timeout`, `restart_at`, or the next run with overlap = replace */
	CAUSE_SCALE,
	CAUSE_OPERATOR, /* kill, stop, restart */
	CAUSE_SHUTDOWN,
	CAUSE_IDLE, /* its app went to sleep */
	CAUSE_MAX,
};

const char *worker_state_to_string(enum worker_state s);
const char *leave_step_to_string(enum leave_step s);
const char *slot_state_to_string(enum slot_state s);
const char *rollout_state_to_string(enum rollout_state s);
const char *cause_to_string(enum cause c);

/* These return true if the state's setter accepts the transition. */
bool worker_state_is_legal(enum worker_state from, enum worker_state to);
bool slot_state_is_legal(enum slot_state from, enum slot_state to);
bool rollout_state_is_legal(enum rollout_state from, enum rollout_state to);

#endif
