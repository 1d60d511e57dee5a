/*
 * restart: decides what happens after a slot's worker has died. A spare or a replacement may take
 * over, a new worker may start now or after a delay (backoff.c), or the slot may give up (giveup.c).
 */
#ifndef BROOD_CORE_RESTART_H
#define BROOD_CORE_RESTART_H

struct conf_app;
struct death;
struct slot;

/* The current worker has exited without being told to, or has failed to start. */
void restart_on_current_gone(struct slot *s, const struct death *d);
/* A replacement has exited or failed before it took over. */
void restart_on_next_gone(struct slot *s, const struct death *d);

/* Returns true if the worker ran a job that has finished, and is not to be restarted. It
 * changes nothing. */
bool restart_is_over(const struct slot *s, const struct death *d);
/* Returns true if the key `restart` asks for another worker after this death. */
bool restart_is_wanted(const struct conf_app *conf, const struct death *d);
/* Returns true if the worker failed within start_period. */
bool restart_is_early_failure(const struct conf_app *conf, const struct death *d);

#endif
