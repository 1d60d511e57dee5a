/*
 * unassigned: keeps connections that the master has accepted and no worker has taken yet, the
 * oldest first.
 */
#ifndef BROOD_BALANCE_UNASSIGNED_H
#define BROOD_BALANCE_UNASSIGNED_H

#include <stdbool.h>

struct listener;
struct unassigned; /* a list; NULL is an empty one */

/* Adds a connection that came for `app` by `ls`. The listener may be gone later, since the list
 * only compares the pointer. The list closes fd, at once if there is no memory for the entry. */
void unassigned_add(struct unassigned **list, const char *app, const struct listener *ls, int fd);
/* Calls is_done() for each connection, and closes and forgets those for which it returns true. A
 * worker that took one has its own copy of fd. is_done() may add further connections, for which it
 * is not called. */
void unassigned_sift(struct unassigned **list,
    bool (*is_done)(void *arg, const char *app, const struct listener *ls, int fd), void *arg);
/* Calls fn for each connection, the oldest first. */
void unassigned_walk(const struct unassigned *list,
    void (*fn)(void *arg, const char *app, const struct listener *ls, int fd), void *arg);
void unassigned_free(struct unassigned **list);

#endif
