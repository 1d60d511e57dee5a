/*
 * restart: decides what follows when the worker of a slot has died: a spare or a replacement takes its place, another
 * worker starts now or after a pause, or the slot gives up (giveup.c). backoff.c knows how long the pause is.
 */
#ifndef BROOD_CORE_RESTART_H
#define BROOD_CORE_RESTART_H

#include <stdbool.h>

struct conf_app;
struct death;
struct slot;

/* The current worker has ended without being told to, or failed to start. */
void restart_on_current_gone(struct slot *s, const struct death *d);
/* A replacement has ended or failed before it took over. */
void restart_on_next_gone(struct slot *s, const struct death *d);

/* Returns true if the worker ended because its work is done; sets no state. */
bool restart_is_over(const struct slot *s, const struct death *d);
/* Returns true if the key `restart` asks for another worker after this death. */
bool restart_is_wanted(const struct conf_app *conf, const struct death *d);

#endif
