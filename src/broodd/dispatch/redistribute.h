/*
 * redistribute: gives the connections in the accept queue of a Node worker to other workers when it
 * does not accept them, because it is stalled or dead. The master accepts them and sends them over
 * the channel, as under round robin. All other connections of such an app reach the workers without
 * the master.
 */
#ifndef BROOD_BALANCE_REDISTRIBUTE_H
#define BROOD_BALANCE_REDISTRIBUTE_H

#include "broodd/balance/rescue.h"

extern const struct rescue_method redistribute_rescue;

#endif
