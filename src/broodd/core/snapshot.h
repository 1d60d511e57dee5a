/*
 * snapshot: how workers pass from one core to another, when the master is replaced by another version of
 * itself, or was killed. The old core describes each app, and the new core gets the descriptions with its
 * first EVENT_CONFIGURE (core_target.inherited). Starts, restarts and rollouts that were under way begin again.
 *
 * A description consists of the structs of cluster.h. Only their plain members count: numbers, flags,
 * texts, and the time at which a timer is due. Pointers in them mean nothing.
 */
#ifndef BROOD_CORE_SNAPSHOT_H
#define BROOD_CORE_SNAPSHOT_H

#include <stddef.h>

#include "broodd/core/cluster.h"

enum inherited_place { INHERITED_CURRENT, INHERITED_NEXT, INHERITED_LEAVING, INHERITED_PLACE_MAX };

/* An operation that the new core begins again. */
enum inherited_task {
	INHERITED_NO_TASK,
	INHERITED_START,
	INHERITED_RESTART,
	INHERITED_ROLLOUT,
	INHERITED_TASK_MAX,
};

struct inherited_worker {
	struct worker it;
	enum inherited_place place;
	bool spare; /* slot counts the places of spares */
	unsigned slot;
	unsigned generation; /* its number */
};

/* A generation beside that of the app, which some of its slots or leaving workers have. */
struct inherited_generation {
	unsigned number;
	bool released; /* its command of the key `release` has ended well */
	const struct core_target *target;
};

/* An operation that follows the task. */
struct inherited_op {
	struct op it;
	unsigned target; /* the number of its generation; 0 = none */
};

#define INHERITED_OPS_MAX 16 /* the length of a full queue */

struct inherited_app {
	struct app it;
	unsigned generation; /* number of the one that it runs */
	enum inherited_task task;
	unsigned to; /* the number of its generation */
	unsigned previous; /* the number of the generation that a rollback returns to; 0 = none */
	struct inherited_op ops[INHERITED_OPS_MAX];
	unsigned ops_len;
	worker_id last_worker; /* the number of the last worker that any app had */
	bool epollsets, released, told_uncounted; /* of that generation */
	struct slot *slots; /* it.slots_len slots, then it.spares_len places of spares */
	unsigned *slot_generations; /* their numbers; 0 = none */
	struct inherited_worker *workers; /* those that have a process */
	size_t workers_len;
	/* Filled in by the new master. A slot or worker whose generation is missing here gets the generation of the
	 * app. The core takes over the launches. */
	const struct inherited_generation *others;
	size_t others_len;
};

/* Returns why the workers can't pass to another core now, such as an operation that somebody waits for;
 * NULL if they can. All reasons pass within the timeouts of the configuration. The text is valid until the
 * next step. */
const char *core_why_busy(const struct core *c);

/* Describes an app. Returns 0, and the caller calls inherited_done(); -ENOENT if the app has never had anything to run;
 * or -ENOMEM. */
int inherited_describe(const struct app *a, struct inherited_app *ret);
/* Calls fn for each generation that a description of the app names: first for that which it runs. Some come
 * several times. */
void inherited_each_generation(
    const struct app *a, void (*fn)(void *arg, const struct generation *g), void *arg);
/* Frees what inherited_describe() has allocated. */
void inherited_done(struct inherited_app *x);
/* Returns NULL, or what is wrong in a description that came from elsewhere. */
const char *inherited_check(const struct inherited_app *x);
/* Gives apps to a core that is made for this, as at now_us. Returns NULL, or which invariant would not hold. The
 * targets need only conf, workers and inherited. */
const char *inherited_try(const struct core_target *targets, size_t len, uint64_t now_us);

/* Gives a new app the workers of t->inherited. Only core.c calls this. Returns 0, or -ENOMEM, after which the
 * master can't go on. */
int inherit_app(struct app *a, const struct core_target *t);

#endif
