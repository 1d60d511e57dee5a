/*
 * recovery: prepares for the death of this master. While an app has `orphans = keep`, the keeper (helpers/keeper/keeper.h) holds a
 * record of the master (record.h) with copies of its descriptors. When the master is killed, another one goes on with
 * them, while the workers serve: the keeper starts it, or a service manager does, and it comes to the keeper's door.
 *
 * The record is renewed after each change that the next master has to know of. An idle master renews nothing.
 * Two things wait for it, so that it is written ahead: replies to clients, and the programs of jobs, release commands
 * and hooks, which are forked but held at a gate (spawn_spec.is_gated) until a record has their pids.
 */
#ifndef BROOD_MASTER_RECOVERY_H
#define BROOD_MASTER_RECOVERY_H

#include "broodd/core/action.h"
#include "lib/rundir/rundir.h"

struct loop;

/* Call this before the first start, or when all that another master has left is taken over. Returns 0 or
 * -ENOMEM. */
int recovery_init(struct loop *l);
/* Call this after each action that the master has performed, ... */
void recovery_note(struct loop *l, const struct action *a);
/* ... and when an event and all its actions have been processed. */
void recovery_note_event(struct loop *l, const struct event *ev);
void recovery_settle(struct loop *l);
/* Schedules a renewal, for a change outside the core. */
void recovery_touch(struct loop *l);
/* The same for one that a client is about to hear of. */
void recovery_promise(struct loop *l);
/* Call this in a step whose change the next master must not miss. A cheap record is renewed in that step. */
void recovery_hurry(struct loop *l);
/* Schedules a renewal for a port that an app has lost without an event. */
void recovery_on_port_closed(struct loop *l);
/* Renews the record now if it lacks what an operator asked for. Call this before writing to clients. */
void recovery_commit(struct loop *l);
/* Renews the record now if anything has changed. Call this before an upgrade: the new program assumes that the
 * keeper holds only descriptors that it inherited. */
void recovery_flush(struct loop *l);
/* Returns true while a keeper is being sent records. */
bool recovery_is_active(const struct loop *l);
/* Replaces the keeper, if any app needs one. */
void recovery_on_keeper_lost(struct loop *l);
/* interception_done() follows, which lets the keeper forget everything. */
void recovery_done(struct loop *l);

/* For a master that starts and finds the name of its instance in use: asks the keeper behind the door of the instance
 * for what it holds. All descriptors then have the numbers that the record says, whatever had those before. Returns
 * the descriptor of the record, -EBUSY if a master lives, or another negative errno if there is no keeper. */
int recovery_fetch_record(const struct rundir_places *places, const char *name);

#endif
