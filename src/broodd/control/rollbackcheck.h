/*
 * rollbackcheck: looks at what the workers of a rollback really run. A start script can follow a link that
 * brood cannot see, straight back into the release that was abandoned. The check only changes the answer.
 */
#ifndef BROOD_CONTROL_ROLLBACKCHECK_H
#define BROOD_CONTROL_ROLLBACKCHECK_H

#include "broodd/core/event.h"

struct action;
struct control;
struct loop;

/* Notes the releases that the rollback ev is about to abandon. An app is left out if memory is short. */
void rollbackcheck_begin(struct loop *l, const struct event *ev);
/* Call this with every action before it is performed. If it is the successful reply to a rollback that has
 * missed its goal, logs that, makes the client's request fail, and returns `failed`, filled with the reply
 * that the history is to record. Otherwise returns a. */
const struct action *rollbackcheck_review(
    struct loop *l, const struct action *a, struct action *failed);
/* Frees the notes of one request, or with 0 of all. */
void rollbackcheck_forget(struct control *ctl, request_id request);

#endif
