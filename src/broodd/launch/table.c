/*
 * table: the list of all launches, and its index by app. The contracts are in prepared.h.
 */
#include "broodd/launch/prepared.h"

#include <errno.h>
#include <string.h>
#include <utlist.h>

#include "lib/util/hash.h"
#include "lib/util/mem.h"

struct app_launches {
	UT_hash_handle hh;
	struct launch *first;
	char name[];
};

static struct app_launches *
find(const struct launch_table *t, const char *app)
{
	struct app_launches *x;

	HASH_FIND_STR(t->by_app, app, x);
	return x;
}

int
launches_add(struct launch_table *t, struct launch *la)
{
	struct app_launches *x = find(t, la->app->name);
	size_t len = strlen(la->app->name);

	if (!x && (x = mem_calloc(1, sizeof(*x) + len + 1))) {
		memcpy(x->name, la->app->name, len + 1);
		HASH_ADD_KEYPTR(hh, t->by_app, x->name, len, x);
	}
	if (!x || !x->hh.tbl) {
		mem_free(x);
		return -ENOMEM;
	}
	LL_APPEND2(x->first, la, next_of_app);
	DL_APPEND(t->all, la);
	return 0;
}

void
launches_remove(struct launch_table *t, struct launch *la)
{
	struct app_launches *x = find(t, la->app->name);

	DL_DELETE(t->all, la);
	LL_DELETE2(x->first, la, next_of_app);
	if (x->first)
		return;
	HASH_DEL(t->by_app, x);
	mem_free(x);
}

struct launch *
launches_of(const struct launch_table *t, const char *app)
{
	const struct app_launches *x = find(t, app);

	return x ? x->first : NULL;
}
