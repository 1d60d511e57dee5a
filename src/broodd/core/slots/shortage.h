/*
 * shortage: handles workers that cannot be forked for lack of resources.
 */
#ifndef BROOD_CORE_SHORTAGE_H
#define BROOD_CORE_SHORTAGE_H

struct app;
struct slot;
struct worker;

/* Forking w has failed with the errno `error`, so this schedules another attempt. `text`
 * describes the failure. */
void shortage_on_refusal(struct worker *w, const char *text, int error);
/* Returns true if forking w keeps failing with this error, and waiting will not help. */
bool shortage_is_lasting(const struct worker *w, int error);

#endif
