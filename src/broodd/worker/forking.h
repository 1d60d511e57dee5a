/*
 * forking: starts the processes of workers: by a fork of the master or, once that has many descriptors, by a fork server
 * (helpers/forkserver/forkserver.h), which is started when the first worker needs it and ends with the master.
 */
#ifndef BROOD_PROCESS_FORKING_H
#define BROOD_PROCESS_FORKING_H

struct loop;
struct spawn_result;
struct spawn_spec;

/* Returns as spawn_process() does. */
int forking_start(struct loop *l, const struct spawn_spec *spec, struct spawn_result *ret);
void forking_done(struct loop *l);

#endif
