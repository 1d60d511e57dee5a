/*
 * giveup: decides whether a slot stops trying after its worker has died.
 *
 * A setting always counts, and so does a program that daemonizes. Every other reason is only a guess that the
 * next start would fail too: a missing program, exit codes 125 to 127, a taken port, the default restart_limit.
 * An app that has served is exempt from those, because a build, a mount or a database may just be late. Its
 * slot keeps retrying, but commands and hooks learn of the failure as early as if it had given up.
 *
 * A master in the foreground gives up so that it can exit, and its container can be restarted. The default
 * restart_limit therefore waits until no other app keeps that master alive.
 */
#ifndef BROOD_CORE_GIVEUP_H
#define BROOD_CORE_GIVEUP_H

struct death;
struct slot;

/* Judges the death of the slot's current worker. Call this before the back-off records it. Returns
 * true if the slot has given up, and is now SLOT_FAILED. */
bool giveup_judge(struct slot *s, const struct death *d);

#endif
