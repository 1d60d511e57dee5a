/*
 * unassigned: see the header.
 */
#include "broodd/dispatch/unassigned.h"

#include <stdio.h>
#include <utlist.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"

struct unassigned {
	char app[49];
	const struct listener *listener;
	int fd;
	struct unassigned *next;
};

void
unassigned_add(struct unassigned **list, const char *app, const struct listener *ls, int fd)
{
	struct unassigned *h = mem_calloc(1, sizeof(*h));

	if (!h) {
		fd_close(&fd);
		return;
	}
	(void)snprintf(h->app, sizeof(h->app), "%s", app);
	h->listener = ls;
	h->fd = fd;
	LL_APPEND(*list, h);
}

static void
drop(struct unassigned **list, struct unassigned *h)
{
	LL_DELETE(*list, h);
	fd_close(&h->fd);
	mem_free(h);
}

void
unassigned_sift(struct unassigned **list,
    bool (*is_done)(void *arg, const char *app, const struct listener *ls, int fd), void *arg)
{
	struct unassigned *h, *next;

	LL_FOREACH_SAFE (*list, h, next)
		if (is_done(arg, h->app, h->listener, h->fd))
			drop(list, h);
}

void
unassigned_free(struct unassigned **list)
{
	while (*list)
		drop(list, *list);
}

void
unassigned_walk(const struct unassigned *list,
    void (*fn)(void *arg, const char *app, const struct listener *ls, int fd), void *arg)
{
	const struct unassigned *h;

	LL_FOREACH (list, h)
		fn(arg, h->app, h->listener, h->fd);
}
