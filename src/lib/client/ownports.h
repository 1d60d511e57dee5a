/*
 * ownports: ports that the processes of an app opened without the master. It does not see them where a Node worker
 * listens with `exclusive`, or leaves that to a child process.
 */
#ifndef BROOD_CLI_OWNPORTS_H
#define BROOD_CLI_OWNPORTS_H

#include <jansson.h>
#include <stddef.h>
#include <sys/types.h>

struct holder_table;

/* app is an app's status, and pids[0..len) are its processes. If it has no port but they are listening, it gets a
 * listener of the shape "own" for each port, and no_port becomes false. table is as for holder_places(). */
void ownports_add(json_t *app, const pid_t *pids, size_t len, struct holder_table *table);

#endif
