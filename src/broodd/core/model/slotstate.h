/*
 * slotstate: the state of a slot, and simple queries about it. The rules are in slots/.
 */
#ifndef BROOD_CORE_SLOTSTATE_H
#define BROOD_CORE_SLOTSTATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "broodd/core/action.h"
#include "broodd/core/model/addresses.h"
#include "broodd/core/model/backoff.h"
#include "broodd/core/model/state.h"
#include "broodd/core/model/timer.h"

struct app;
struct core;
struct generation;
struct worker;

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
	unsigned queued[2]; /* consecutive samples in which that seat's queue was not empty */
	unsigned queue_len[2]; /* in the last sample */
	unsigned
	    unemptied_by; /* the generation of a draining worker that has not emptied its queue, or 0 */

	/* When the next one starts (backoff.c) */
	struct backoff backoff;
	uint64_t trying_us; /* when the first of the failed starts in a row began */
	bool blocked; /* SLOT_BACKOFF: waits until processes of its last worker have ended */
	bool early; /* its worker was started before early_us, the end of a pause, since connections
		     * waited at its socket; until then it gets no new ones */
	uint64_t early_us;
	uint64_t owed_us; /* when the spare is started that makes up for the one it took */
	bool recycled; /* its worker is being replaced because of a limit */

	/* Health checks, across its workers (health.c) */
	unsigned unhealthy_run; /* workers in a row that were replaced for failing them */
	unsigned failed_checks; /* in a row, of those that were sent for this slot */
	int check_status; /* the HTTP status of the last of those, or 0 */

	/* For `brood why`, `brood status` and the log */
	uint64_t restarts; /* unplanned, in the life of the app */
	uint64_t stalls;
	uint64_t stalls_untold; /* short ones since the log last told of a stall */
	struct history_entry history[HISTORY_LEN];
	unsigned history_at; /* count of entries ever; newest is (at - 1) % LEN */
};

/* Returns the slot whose sockets are in use: the slot's own, or those of a neighbor. */
static inline unsigned
slot_home(const struct slot *s)
{
	return s->index - s->back;
}

/* Reserves memory for the timers of all apps, slots and workers and of one more each, so that arming a
 * timer can't fail. */
int slot_reserve_timers(struct core *c);
/* Returns a new slot in SLOT_RESTING, or NULL if out of memory. g may be NULL. */
struct slot *slot_new(struct app *a, unsigned index, struct generation *g);
/* Frees a slot, which has no worker. */
void slot_free(struct slot *s);

/* Returns true if the slot is to have a worker. */
bool slot_is_wanted(const struct slot *s);
/* Returns true if the slot has no worker of any kind. */
bool slot_is_empty(const struct slot *s);
/* Returns true if the slot has a process that can end: one that survived KILL does not count. */
bool slot_lives(const struct slot *s);
/* Returns true if the slot's last worker has done its work: its program serves no port, it ended with
 * status 0, and `restart` wants no other. The slot counts as healthy, like one that serves. */
bool slot_is_done(const struct slot *s);
/* Returns true if the slot's worker waits for the system to give it a process. */
bool slot_is_short(const struct slot *s);
/* Returns true if a start of the slot's worker has failed, and none has become ready since. */
bool slot_is_failing(const struct slot *s);
/* Returns why the slot is backing off or has given up, without the delay; or NULL in other states. */
const char *slot_get_failure(const struct slot *s);
/* Returns true if the slot's worker is a spare that has just taken over; such a slot counts as
 * serving. */
bool slot_is_taken_over(const struct slot *s);
/* Returns true if the slot's worker is ready, and new connections may go to it. */
bool slot_takes_new(const struct slot *s);
/* Returns true if the slot is waiting for a start that it gets only because its app has served (giveup.h). */
bool slot_is_waived(const struct slot *s);
/* Returns which of the slot's twin sockets a replacement of generation g gets. */
unsigned slot_other_seat(const struct slot *s, const struct generation *g);
/* Next deadline of a slot or its worker for people, 0 = none. */
uint64_t slot_next_deadline(const struct slot *s);

#endif
