/*
 * servers: the addresses that Node workers listen on. A worker asks the master for an address when
 * its program calls listen(). If the configuration names the address, the worker gets that
 * listener; otherwise the master opens the address. The worker gets the socket of the slot and seat
 * that it has at that moment.
 */
#ifndef BROOD_NODE_SERVERS_H
#define BROOD_NODE_SERVERS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/proto/nodecluster.h"

struct app;
struct err;
struct launch;
struct listener;
struct listener_info;
struct loop;
struct proc;

/* The failed requests of one worker. All zero is none. */
struct server_failures {
	uint64_t second_us; /* start of the second in which it has asked in vain `failures` times */
	unsigned failures;
};

/* The answer to a worker: a socket, or (plain) that connections will come over the channel. */
struct server_answer {
	struct listener *listener; /* NULL for a decoy (broodd/worker/overlap.h) */
	int fd; /* the listener's, or the decoy, which the caller must close */
	bool plain;
	bool any_port; /* the socket has another port than the program asked for */
	uint16_t port; /* plain: the port that the program is told */
	char address[46]; /* plain: the address that it is told; "" = no IP address */
	bool v6;
	/* Data of the first worker that asked for this address; lives until the next call. */
	const char *data;
	size_t data_len;
};

int servers_init(struct loop *l, struct err *e);
void servers_done(struct loop *l);
/* Opens what p asks for with q, and gives p a lease (broodd/worker/ports.h). Returns 0, or a negative
 * errno for the program; ret->data is valid in both cases. */
int servers_open(struct loop *l, struct proc *p, struct server_failures *failed,
    const struct node_query *q, struct server_answer *ret);
/* The worker has closed the server with that key, or could not take its socket. Returns true if that
 * was its last socket, and clients may miss it. */
bool servers_close(struct proc *p, const char *key);
/* For another master: the data of the first workers. */
json_t *servers_save_data(const struct loop *l);
void servers_load_data(struct loop *l, const json_t *list);
/* Sets `unused` and `use_as` of the app's listeners, which are in the order of
 * launch_listeners(). */
void servers_mark_unused(
    struct loop *l, const struct app *app, struct listener_info *infos, size_t len);
/* Frees the data of an app that is gone, or of all apps if `app` is NULL. */
void servers_forget(struct loop *l, const char *app);

#endif
