/*
 * protocol: a second protocol on the channel of a worker, beside brood's own. Node's cluster has one
 * (compat/node.c). This folder offers each frame and each descriptor to it first, and takes what it leaves.
 *
 * struct node is the protocol's state for one worker.
 */
#ifndef BROOD_PROCESS_PROTOCOL_H
#define BROOD_PROCESS_PROTOCOL_H

#include <jansson.h>
#include <stddef.h>

#include "lib/proto/frame.h"

struct node;
struct payload;
struct proc;

struct protocol {
	size_t frame_max; /* bytes; its frames may be this long even if message_max is less */
	/* Returns the state for the worker p, or NULL without memory. */
	struct node *(*open)(struct proc *p);
	/* The channel has ended. The state stays until free(). */
	void (*end)(struct node *n);
	void (*free)(struct node *n); /* NULL is fine */

	/* Takes over a descriptor that belongs to the next frame. */
	void (*add_fd)(struct node *n, int fd);
	/* Takes one frame. Returns false if it is the program's own; *data and *len are its text then.
	 * *cost is the price of the frame in tokens, which the protocol may lower. */
	bool (*take)(
	    struct node *n, enum frame_kind kind, const char **data, size_t *len, unsigned *cost);
	/* Closes the descriptor of the frame, if nobody took it. */
	void (*drop_fd)(struct node *n);
	/* Sends that descriptor with a message to the addressed workers. Returns their number, or -1 if
	 * the frame has no descriptor. */
	int (*send_fd)(struct node *n, int slot, const char *from, const struct payload *data);

	/* For another master: what load() needs to go on with the same worker. Requests and descriptors that
	 * are under way are lost; is_settled() returns true if there are none. */
	json_t *(*save)(const struct node *n);
	void (*load)(struct node *n, const json_t *o);
	bool (*is_settled)(const struct node *n);

	/* Tells the worker to finish its work and leave. */
	void (*drain)(struct node *n);

	/* Returns true if the worker has not read a connection that the master can take back. */
	bool (*may_reclaim)(const struct node *n);
	/* The master took that connection out of the channel. */
	void (*reclaimed)(struct node *n);
	/* The worker does not read: gives back the connections that wait behind the unread message. */
	void (*reclaim_waiting)(struct node *n);
};

#endif
