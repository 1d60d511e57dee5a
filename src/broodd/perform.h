/*
 * perform: turns an action of the core into a function call. Failures go back to the core as
 * events; this file makes no decisions.
 */
#ifndef BROOD_MASTER_PERFORM_H
#define BROOD_MASTER_PERFORM_H

#include "broodd/core/action.h"

struct loop;

void perform(struct loop *l, const struct action *a);

#endif
