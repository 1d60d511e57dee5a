/*
 * links: notices that an app's "current" link points to a new release, for the workers that follow
 * it without a reload: scheduled jobs, and workers that exit with 0 (core/relink.h).
 *
 * Each launch remembers where the links pointed when the app was last prepared. If that release is
 * not the one that runs, a failed rollout or a rollback has rejected it, and it is not tried again.
 */
#ifndef BROOD_MASTER_LINKS_H
#define BROOD_MASTER_LINKS_H

#include <stdbool.h>
#include <stdint.h>

struct conf_app;
struct err;
struct event;
struct launch;
struct loop;

/* Returns a nonzero hash of the real paths of the app's directory and of the files in its command. */
uint64_t links_resolve(const struct loop *l, const struct conf_app *app);
/* Returns true if the app's directory, a file in its command or a path in its variables leads through a link
 * that has been changed since `launch` was prepared. */
bool links_have_moved(const struct loop *l, const struct launch *launch);
/* Records that `launch` was prepared from what links_resolve() returned. */
void links_note(struct loop *l, struct launch *launch, uint64_t target);
/* Moves the launch of a scheduled job to where its links point, unless that release was rejected.
 * Returns 0, or a negative errno with e. */
int links_follow(struct loop *l, struct launch *launch, struct err *e);
/* Offers the core a new release if ev reports an exit with 0 and the links have moved. */
void links_before_event(struct loop *l, const struct event *ev);

#endif
