/*
 * ordinals: pins the enums that the snapshot stores as numbers. A master reads the snapshots of older
 * releases, so a value can never change its meaning. Add a new value at the end of its enum, and here.
 */
#include "lib/bindmatch/match.h"
#include "lib/log/log.h"
#include "broodd/api/command.h"
#include "broodd/core/model/cluster.h"
#include "broodd/core/event.h"
#include "broodd/core/life/evidence.h"
#include "broodd/core/snapshot/snapshot.h"
#include "broodd/core/model/state.h"
#include "broodd/intercept/bindings.h"
#include "broodd/listener/listener.h"

#define PINNED(type, values) static_assert(values, "snapshots store the values of " #type)

PINNED(enum worker_state, WORKER_IDLE == 0 && WORKER_STARTING == 1 && WORKER_PARKED == 2 &&
                              WORKER_READY == 3 && WORKER_STALLED == 4 && WORKER_DRAINING == 5 &&
                              WORKER_STOPPING == 6 && WORKER_DEAD == 7 && WORKER_STATE_MAX == 8);
PINNED(enum leave_step, LEAVE_NONE == 0 && LEAVE_DELAY == 1 && LEAVE_CUT == 2 && LEAVE_QUIET == 3 &&
                            LEAVE_ASKED == 4 && LEAVE_AGREED == 5 && LEAVE_SIGNALLED == 6 &&
                            LEAVE_ABORTED == 7 && LEAVE_KILLED == 8 && LEAVE_STEP_MAX == 9);
PINNED(enum cause, CAUSE_NONE == 0 && CAUSE_EXIT == 1 && CAUSE_SIGNAL == 2 && CAUSE_OOM == 3 &&
                       CAUSE_EXEC == 4 && CAUSE_SPAWN == 5 && CAUSE_READY_TIMEOUT == 6 &&
                       CAUSE_PROTOCOL == 7 && CAUSE_CHANNEL == 8 && CAUSE_REQUEST == 9 &&
                       CAUSE_WATCHDOG == 10 && CAUSE_PROBE == 11 && CAUSE_LIMIT == 12 &&
                       CAUSE_RELOAD == 13 && CAUSE_ROLLOUT_FAILED == 14 && CAUSE_SCHEDULE == 15 &&
                       CAUSE_SCALE == 16 && CAUSE_OPERATOR == 17 && CAUSE_SHUTDOWN == 18 &&
                       CAUSE_IDLE == 19 && CAUSE_MAX == 20);
PINNED(enum slot_state, SLOT_RESTING == 0 && SLOT_STARTING == 1 && SLOT_SERVING == 2 &&
                            SLOT_BACKOFF == 3 && SLOT_FAILED == 4 && SLOT_EXITED == 5 &&
                            SLOT_SLEEPING == 6 && SLOT_STATE_MAX == 7);
PINNED(enum rollout_state, ROLLOUT_NONE == 0 && ROLLOUT_WAITING == 1 && ROLLOUT_FORWARD == 2 &&
                               ROLLOUT_VERIFYING == 3 && ROLLOUT_BACK == 4 &&
                               ROLLOUT_STATE_MAX == 5);
PINNED(enum probe_kind, PROBE_NONE == 0 && PROBE_ACCEPT == 1 && PROBE_HTTP == 2 &&
                            PROBE_HEALTH == 3 && PROBE_READY == 4 && PROBE_SHARED == 5 &&
                            PROBE_COMPARE == 6 && PROBE_KIND_MAX == 7);
PINNED(enum shutdown_mode, SHUTDOWN_NONE == 0 && SHUTDOWN_GRACEFUL == 1 && SHUTDOWN_NO_DELAY == 2 &&
                               SHUTDOWN_QUICK == 3 && SHUTDOWN_NOW == 4 && SHUTDOWN_MODE_MAX == 5);
PINNED(enum op_kind, OP_START == 0 && OP_STOP == 1 && OP_RESTART == 2 && OP_RELOAD == 3 &&
                         OP_RUN == 4 && OP_ROLLBACK == 5 && OP_SCALE == 6 && OP_DRAIN == 7 &&
                         OP_RESUME == 8 && OP_REMOVE == 9 && OP_KIND_MAX == 10);
PINNED(enum deploy_stage, STAGE_NONE == 0 && STAGE_WAITS == 1 && STAGE_RELEASE == 2 &&
                              STAGE_FIRST == 3 && STAGE_ALL == 4 && STAGE_HALTED == 5);
PINNED(enum deploy_role,
    ROLE_SERVICE == 0 && ROLE_JOB == 1 && ROLE_APP == 2 && ROLE_LAST == 3 && ROLE_DEFERRED == 4);
PINNED(enum proved, PROVED_NONE == 0 && PROVED_FIRST == 1 && PROVED_ALL == 2);
PINNED(enum hold, HOLD_NONE == 0 && HOLD_PROOF == 1 && HOLD_RUNS == 2 && HOLD_OVER == 3);
PINNED(enum headroom_state, HEADROOM_UNKNOWN == 0 && HEADROOM_WEIGHING == 1 &&
                                HEADROOM_KNOWN == 2 && HEADROOM_WAITING == 3);
PINNED(enum intent, INTENT_START == 0 && INTENT_DEPLOY == 1 && INTENT_DEPLOY_ALL == 2);
PINNED(enum boot, BOOT_NONE == 0 && BOOT_MANAGED == 1 && BOOT_UNMANAGED == 2);
PINNED(enum app_wanted, APP_RUN == 0 && APP_REST == 1 && APP_GO == 2);
PINNED(enum app_kind,
    KIND_UNKNOWN == 0 && KIND_JOB == 1 && KIND_BINDS == 2 && KIND_SHARES == 3 && KIND_MAX == 4);
PINNED(enum ready_wait, WAIT_NONE == 0 && WAIT_TIMEOUT == 1 && WAIT_OFFER == 2 &&
                            WAIT_SETTLE == 3 && WAIT_DELAY == 4 && WAIT_LINGER == 5);
PINNED(enum limit, LIMIT_NONE == 0 && LIMIT_LIFETIME == 1 && LIMIT_REQUESTS == 2 &&
                       LIMIT_MEMORY == 3 && LIMIT_KEEPER == 4);
PINNED(enum evidence, EVIDENCE_SERVED == 1 && EVIDENCE_LISTEN == 2 && EVIDENCE_ACCEPT == 4 &&
                          EVIDENCE_REPORT == 8 && EVIDENCE_ALL == 15);
PINNED(enum inherited_place, INHERITED_CURRENT == 0 && INHERITED_NEXT == 1 &&
                                 INHERITED_LEAVING == 2 && INHERITED_PLACE_MAX == 3);
PINNED(enum binding_state, BINDING_UNBOUND == 0 && BINDING_NATIVE == 1 && BINDING_UNSHARED == 2 &&
                               BINDING_RESERVED == 3 && BINDING_LISTENING == 4 &&
                               BINDING_STATE_MAX == 5);
PINNED(enum bind_kind, BIND_TCP == 0 && BIND_UDP == 1 && BIND_UNIX == 2 && BIND_CHANNEL == 3);
PINNED(enum listener_shape, LISTENER_ONE == 0 && LISTENER_PER_SLOT == 1 && LISTENER_STEERED == 2);
PINNED(enum ctl_role,
    CTL_ROLE_NONE == 0 && CTL_ROLE_READER == 1 && CTL_ROLE_OPERATOR == 2 && CTL_ROLE_ADMIN == 3);
PINNED(enum log_level, LOG_LEVEL_ERROR == 0 && LOG_LEVEL_WARN == 1 && LOG_LEVEL_INFO == 2 &&
                           LOG_LEVEL_DEBUG == 3 && LOG_LEVEL_MAX == 4);
