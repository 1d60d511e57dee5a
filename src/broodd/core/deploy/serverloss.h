/*
 * serverloss: a worker that lives on without its server.
 *
 * A file watcher or a script outlives the server that it has started, and a Node.js app can close
 * its server while a timer keeps it alive. No process of the master's exits then, but nobody accepts.
 *
 * A port that was only incidental does not count. A program is a server if it has `listen`, a check
 * on its port, or a predecessor that kept its port. Otherwise, a port that it has closed counts if it
 * was open for five seconds. A port whose process has exited counts unless the kernel may have chosen it.
 *
 * A worker that has lost its server is not ready until it listens again. It is not stopped for that,
 * because a watcher may be about to start the server again. In a rollout, the old workers keep standing by, and the
 * start has failed if the server does not come back. A program that has only tested its port gets
 * all of ready_timeout for that. One that closes a port holds no rollout if its predecessor had none.
 */
#ifndef BROOD_CORE_SERVERLOSS_H
#define BROOD_CORE_SERVERLOSS_H

#include "broodd/core/action.h"

struct app;
struct worker;

/* Returns true if EVENT_SERVER_GONE would be news about w. */
bool serverloss_is_possible(const struct worker *w);
/* EVENT_SERVER_GONE: no process of w has any of its listening sockets. */
void serverloss_on_gone(struct worker *w, bool has_exited);
/* w has called listen() for an address of the app. */
void serverloss_on_listens(struct worker *w);
/* Says what has become of the server of w, for which worker_lacks_server() is true. */
const char *serverloss_describe(const struct worker *w);
/* Returns true if a forward rollout is waiting for a new worker to listen again. */
bool serverloss_is_awaited(const struct app *a);
/* Returns true, with the reason in text, if that wait is over and the rollout must fail. Otherwise arms a
 * timer for its end. */
bool serverloss_refutes(struct app *a, char text[ACTION_TEXT_MAX]);

#endif
