/*
 * runtime/chan: what sync.c needs of channels beyond brood.h.
 */
#ifndef BROOD_RUNTIME_CHAN_H
#define BROOD_RUNTIME_CHAN_H

#include "brood.h"

/* Adds delta to a counter in ch, which starts at 0. ch is then closed if the counter is 0, and open
 * otherwise. Returns 0, or -EINVAL without a change if the counter would become negative or overflow. */
int chan_add_to_counter(struct brood_chan *ch, int delta);

#endif
