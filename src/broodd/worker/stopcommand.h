/*
 * stopcommand: runs a worker's stop_command, and sends the stop signal when it has ended. The worker counts as
 * stopping until then, even if its own process has exited.
 */
#ifndef BROOD_WORKER_STOPCOMMAND_H
#define BROOD_WORKER_STOPCOMMAND_H

#include <jansson.h>
#include <stdint.h>

struct launch;
struct proc;

/* Returns false if the command cannot be started, so that the caller has to send the signal. */
bool stopcommand_start(struct proc *p, uint64_t timeout_ms);
/* For the next master. is_child is as in tracked_load(). */
void stopcommand_save(const struct proc *p, json_t *o);
void stopcommand_load(struct proc *p, struct launch *la, bool is_child, const json_t *o);

#endif
