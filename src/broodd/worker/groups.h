/*
 * groups: each worker has a control group of its own where one can be made (lib/spawn/cgroup.h), so that no process that
 * it started escapes a stop.
 */
#ifndef BROOD_PROCESS_GROUPS_H
#define BROOD_PROCESS_GROUPS_H

#include <stdint.h>
#include <sys/types.h>

#include "broodd/core/event.h"

struct cgroup_memory_events;
struct conf_app;
struct loop;
struct proc;
struct spawn_spec;

void groups_init(struct loop *l);
void groups_done(struct loop *l);
/* Lets the child of spec join the group of p, and sets its limits. The caller closes spec->group_fd and
 * spec->cpu_group_fd after the fork. */
void groups_prepare(struct proc *p, const struct conf_app *conf, struct spawn_spec *spec);
/* Hands max_cpu, nice and max_memory_hard to the kernel where it can enforce them. Without a memory limit, it watches
 * the group of p instead (oomwatch.h). Also for an adopted worker: systemd drops the limits when it restarts a unit. */
void groups_set_memory(struct proc *p, const struct conf_app *conf);
/* Returns what the kernel has counted in the group of p, or false if it does not count there. */
bool groups_read_memory(const struct proc *p, struct cgroup_memory_events *ret);
/* Lets the inotify instance report changes of that. Returns the number of the watch or a negative errno. */
int groups_watch_memory(const struct proc *p, int inotify_fd);
/* Returns how long max_cpu has throttled the worker, in milliseconds. */
uint64_t groups_read_throttled_ms(const struct proc *p);
/* Kills all processes of the worker at once. Does nothing with `stop_detached = no`. */
void groups_kill(const struct proc *p);
/* The worker has ended with all that it started: removes its group, and kills what is in it in spite of that.
 * With `stop_detached = no`, the group stays while it has processes. */
void groups_close(struct proc *p);
/* Finds the worker of this instance, living or not, whose group the process is in. app has room for 49 bytes.
 * Returns its id, or 0. */
worker_id groups_find(const struct loop *l, pid_t pid, char *ret_app);

#endif
