/*
 * Finds apps and workers, and answers questions about all apps.
 */
#include "broodd/core/model/cluster.h"

#include <string.h>

struct app *
core_find_app(const struct core *c, const char *name)
{
	for (struct app *a = c->apps; a; a = a->next)
		if (strcmp(a->name, name) == 0)
			return a;
	return NULL;
}

struct worker *
core_find_worker(const struct core *c, worker_id id)
{
	struct worker *w;

	HASH_FIND(by_id, c->workers, &id, sizeof(id), w);
	return w;
}

bool
core_serves(const struct core *c)
{
	const struct app *a = c->apps;

	while (a && app_count_ready(a) == 0)
		a = a->next;
	return a != NULL;
}

bool
deploy_is_pending(const struct core *c)
{
	const struct app *a = c->apps;

	while (a && !deploy_has_step(a->ops))
		a = a->next;
	return a != NULL;
}

bool
releasecommand_any_runs(const struct core *c)
{
	for (const struct app *a = c->apps; a; a = a->next)
		if (a->release.of)
			return true;
	return false;
}
