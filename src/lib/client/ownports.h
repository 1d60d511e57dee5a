/*
 * ownports: ports that the processes of an app opened without the master. It does not see them where a Node worker
 * listens with `exclusive`, or leaves that to a child process.
 */
#ifndef BROOD_CLI_OWNPORTS_H
#define BROOD_CLI_OWNPORTS_H

#include <stddef.h>

struct instance;

/* Looks at the apps that have no port in the status of items[0..len). If the workers of an app or their descendants
 * listen, the app gets a listener of the shape "own" for each port, and no_port becomes false. Does nothing where
 * usage_add() adds nothing. */
void ownports_add(const struct instance *items, size_t len);

#endif
