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

/* A server that a worker has open. */
struct server {
	char key[NODE_KEY_MAX];
	const struct listener *listener;
	bool told; /* the core knows that it listens there */
	struct server *next;
};

/* All servers of one worker. All zero is an empty set. */
struct server_set {
	struct server *all;
	unsigned len;
	uint64_t second_us; /* start of the second in which it has asked in vain `failures` times */
	unsigned failures;
};

/* The answer to a worker: a socket, or (plain) that connections will come over the channel. */
struct server_answer {
	struct listener *listener;
	int fd; /* the listener's */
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
/* Opens what p asks for with q, and adds it to `set`. Returns 0, or a negative errno for the
 * program; ret->data is valid in both cases. */
int servers_open(struct loop *l, struct proc *p, struct server_set *set, const struct node_query *q,
    struct server_answer *ret);
void servers_close(struct server_set *set, const char *key);
void servers_close_all(struct server_set *set);
const struct server *servers_by_key(const struct server_set *set, const char *key);
/* For another master: the servers of one worker, and the data of the first workers. */
json_t *servers_save(const struct server_set *set);
void servers_load(struct loop *l, struct server_set *set, const json_t *list);
json_t *servers_save_data(const struct loop *l);
void servers_load_data(struct loop *l, const json_t *list);
/* Call this after p has opened or closed a server at ls. Steers connections to the workers that
 * have one. If no worker has one any more, closes the address unless the configuration names it, as
 * Node's own primary does. */
void servers_settle(struct loop *l, const struct proc *p, const struct listener *ls);
/* Closes addresses that only the workers of a removed slot of the app listened on. */
void servers_slot_gone(struct loop *l, const char *app);
/* Returns the first server on that listener, or NULL. */
const struct server *servers_find(const struct server_set *set, const struct listener *ls);
/* Sets `unused` and `use_as` of the app's listeners, which are in the order of
 * launch_listeners(). */
void servers_mark_unused(
    struct loop *l, const struct app *app, struct listener_info *infos, size_t len);
/* Frees the data of an app that is gone, or of all apps if `app` is NULL. */
void servers_forget(struct loop *l, const char *app);

#endif
