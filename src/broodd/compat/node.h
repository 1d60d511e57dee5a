/*
 * node: lets the master act as the primary of Node's cluster for one worker, over the worker's
 * channel and in the cluster protocol's JSON mode. Messages that do not belong to that protocol are
 * passed on.
 *
 * For each worker the master keeps:
 *   - requests to listen that it has not answered yet;
 *   - descriptors that have arrived before the message that they belong to;
 *   - messages with a descriptor that it has yet to send. Only one of them is on its way at a time,
 *     until the worker confirms the descriptor. Messages without a descriptor do not wait for it.
 */
#ifndef BROOD_NODE_NODE_H
#define BROOD_NODE_NODE_H

#include <stdbool.h>

struct listener;
struct node;
struct proc;
struct protocol;

#define NODE_LINE_MAX (16 * 1024) /* limit for internal messages, whatever message_max is */

/* The owner of connections that are given to workers. It hears what became of them. */
struct node_giver {
	/* Worker p has accepted the connection. */
	void (*taken)(void *arg, struct proc *p);
	/* Worker p did not accept the connection, and the giver owns fd again. `gone`: p takes no
	 * more connections. */
	void (*back)(void *arg, struct proc *p, const struct listener *ls, int fd, bool gone);
	void *arg;
};

/* The functions by which src/process speaks with a worker of Node's cluster. */
extern const struct protocol node_protocol;

/* Performs ACTION_ANSWER: answers the worker's calls of listen(), now and from now on. */
void node_answer(struct node *n);
/* Performs ACTION_RELEASE for a program that closes its servers on its stop signal. When the last
 * server is closed, the master tells the worker to disconnect, since the open channel would keep
 * the process alive. */
void node_release(struct node *n);

/* Returns true if the worker has a server on the listener and takes connections for it. */
bool node_serves(const struct node *n, const struct listener *ls);
/* Gives the worker a connection. The caller keeps fd, and may close it at once. Returns 0 or a
 * negative errno; -ENOTCONN: the worker takes no connections. */
int node_give(struct node *n, const struct listener *ls, int fd, const struct node_giver *giver);
/* Returns the number of connections that the worker was given and has not accepted yet. */
unsigned node_untaken(const struct node *n);
/* Returns true for a while after the worker has refused a connection. */
bool node_refuses(const struct node *n);
#endif
