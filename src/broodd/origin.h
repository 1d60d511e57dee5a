/*
 * origin: the file and the directory that the master runs from. A deploy from another release directory
 * moves them. The move lasts only if that operation succeeds.
 */
#ifndef BROOD_MASTER_ORIGIN_H
#define BROOD_MASTER_ORIGIN_H

#include <stdbool.h>

#include "broodd/core/event.h"

struct err;
struct loop;

/* Makes the next reading of the configuration use these absolute paths. Returns 0, or a negative errno with
 * e: -EBUSY while an earlier move awaits its outcome. */
int origin_move(struct loop *l, const char *file, const char *directory, struct err *e);
/* Lets a move that was just made depend on the outcome of this request. Does nothing otherwise. */
void origin_follow(struct loop *l, request_id request);
/* Undoes a move that no request has followed, as after a dry run. */
void origin_drop_unused(struct loop *l);
/* Keeps or undoes the move that depends on this request. Returns true if one was kept. */
bool origin_settle(struct loop *l, request_id request, bool has_succeeded);
void origin_done(struct loop *l);

#endif
