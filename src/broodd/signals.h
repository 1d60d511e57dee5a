/*
 * signals: turns signals to the master into events. One table is used by the handlers, by the
 * manual and by `broodd --list-signals`. Signals that arrive together are merged by the kernel, so
 * the handlers do not count them, but look at the state.
 */
#ifndef BROOD_MASTER_SIGNALS_H
#define BROOD_MASTER_SIGNALS_H

#include <stdbool.h>
#include <stdio.h>

struct loop;
struct err;

/* Call this first of all. The kernel drops signals that process 1 neither handles nor blocks, so process 1
 * blocks those that signals_init() handles later: `docker stop` may follow `docker start` at once. Does nothing in
 * other processes, which a stop signal may end. */
void signals_hold_early(void);
/* Call this before the loop exists. The program that started the master may have blocked or ignored
 * signals (nohup, cron). This resets all signals to their default action, ignores PIPE and XFSZ
 * (S10), and blocks only signals that signals_init() handles and unblocks. */
void signals_set_own(bool has_workers);
int signals_init(struct loop *l, struct err *e);
/* Call this after each step of the core. Carries out a HUP that had to wait for a release's trial. */
void signals_on_step(struct loop *l);
void signals_done(struct loop *l);
/* Prints one line for each signal: name, action, verb of brood(1) or "-", and description,
 * separated by tabs. */
void signals_print(FILE *out);
/* The same for people: signal and description. */
void signals_print_help(FILE *out);

#endif
