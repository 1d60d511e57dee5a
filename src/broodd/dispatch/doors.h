/*
 * doors: accepts connections in the master (balance = dispatch). A door is one address of one app.
 * It is open while some worker would take a connection from there, and only then does the master
 * watch the socket. So an app whose workers are all busy costs no wake-up, and its connections wait
 * in the kernel's accept queue.
 */
#ifndef BROOD_BALANCE_DOORS_H
#define BROOD_BALANCE_DOORS_H

#include <stdbool.h>

struct loop;
struct listener;
struct doors;

struct doors_owner {
	/* Returns true if a worker would take a connection from ls. *ret_nonblocking says whether
	 * it must be non-blocking. */
	bool (*is_wanted)(void *arg, const char *app, const struct listener *ls, bool *ret_nonblocking);
	/* Hands over an accepted connection. The owner closes fd. */
	void (*came)(void *arg, const char *app, const struct listener *ls, int fd);
	/* Called some time after the master lacked descriptors or memory. The owner calls
	 * doors_need() again for all listeners. */
	void (*again)(void *arg);
	void *arg;
};

struct doors *doors_new(struct loop *l, const struct doors_owner *owner); /* NULL: no memory */
/* Makes a door for ls, unless it has one. If descriptors or memory are short, `again` is called
 * later. */
void doors_need(struct doors *d, const char *app, const struct listener *ls);
/* Opens and closes doors. Call this when the result of is_wanted() may have changed. */
void doors_settle(struct doors *d);
/* Accepts one connection at each closed door of the app if a worker wants it. This saves a turn of
 * the loop if connections already wait there. */
void doors_look(struct doors *d, const char *app);
/* Removes the doors for which is_named() returns false. Their listeners may be gone already. */
void doors_sort_out(
    struct doors *d, bool (*is_named)(const struct loop *l, const char *app, const struct listener *ls));
void doors_free(struct doors *d); /* frees the memory in close callbacks; NULL is allowed */

#endif
