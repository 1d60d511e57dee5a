/*
 * shortage: workers that wait because the system refuses them a process.
 */
#ifndef BROOD_CORE_SHORTAGE_H
#define BROOD_CORE_SHORTAGE_H

#include <stdbool.h>

struct app;
struct slot;
struct worker;

/* The system refused w a process, for now: tries again later. text says what failed, error is its
 * errno. */
void shortage_on_refusal(struct worker *w, const char *text, int error);
/* Returns true if w has been refused a process for that error again and again, and would be for ever. */
bool shortage_is_lasting(const struct worker *w, int error);

#endif
