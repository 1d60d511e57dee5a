/*
 * resolve: matches names against the running masters and the saved instances.
 */
#include "brood/start/resolve.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "brood/cli.h"
#include "lib/client/member.h"
#include "lib/client/target.h"
#include "lib/proto/printable.h"
#include "lib/rundir/lastmaster.h"
#include "lib/util/mem.h"

/* The control socket of a master that was killed a moment ago still takes connections. */
static void
await_killed(const struct cli *cli, const struct saved *s)
{
	if (s->file_run_dir || s->run_dir)
		lastmaster_await(s->file_run_dir ? s->file_run_dir : s->run_dir, s->name);
	else
		for (size_t i = 0; i < cli->places.own; i++)
			lastmaster_await(cli->places.at[i], s->name);
}

static void
find_saved(const struct cli *cli, const char *name, struct saved *ret)
{
	struct failure ignored = {0};
	struct saved_list l;
	struct saved *s = saved_list_scan(cli, &l, &ignored) == 0
	                      ? saved_list_pick(&l, cli->instance_name, name)
	                      : NULL;

	if (s) {
		*ret = *s;
		*s = (struct saved){0};
		await_killed(cli, ret);
	}
	saved_list_done(&l);
	failure_done(&ignored);
}

static void
find_running(const struct cli *cli, const char *name, struct resolved *r)
{
	struct instance *found[RESOLVED_INSTANCE + 1] = {NULL};
	size_t counts[RESOLVED_INSTANCE + 1] = {0};
	struct failure ignored = {0};
	struct instance_list l;

	(void)instance_list_scan(cli_scope(cli), cli->instance_name, name != NULL, &l, &ignored);
	for (size_t i = 0; i < l.len; i++) {
		struct instance *in = &l.items[i];
		enum resolved_kind kind = RESOLVED_INSTANCE;

		if (name && target_find_app(in->status, name, NULL))
			kind = RESOLVED_APP;
		else if (in->state != INSTANCE_RUNNING || (name && strcmp(in->name, name) != 0))
			continue;
		found[kind] = in;
		counts[kind]++;
		r->kind = kind < r->kind ? kind : r->kind;
	}
	if (r->kind <= RESOLVED_INSTANCE && counts[r->kind] == 1)
		r->instance = instance_take(found[r->kind]);
	instance_list_done(&l);
	failure_done(&ignored);
}

static void
resolve(const struct cli *cli, const char *name, bool only_absent, struct resolved *ret)
{
	const struct saved *s = &ret->saved;
	enum resolved_kind of_saved = RESOLVED_NOTHING;

	*ret = (struct resolved){.kind = RESOLVED_NOTHING};
	if (!name && !cli->instance_name)
		return;
	find_saved(cli, name, &ret->saved);
	if (s->name && saved_is_elsewhere(s))
		of_saved = RESOLVED_ELSEWHERE;
	else if (s->name)
		of_saved = saved_is_served(cli, s) ? RESOLVED_INSTANCE : RESOLVED_STOPPED;
	if (!only_absent || of_saved == RESOLVED_STOPPED || of_saved == RESOLVED_ELSEWHERE)
		find_running(cli, name, ret);
	if (ret->kind == RESOLVED_NOTHING)
		ret->kind = of_saved;
}

void
resolve_name(const struct cli *cli, const char *name, struct resolved *ret)
{
	resolve(cli, name, false, ret);
}

void
resolve_absent(const struct cli *cli, const char *name, struct resolved *ret)
{
	resolve(cli, name, true, ret);
}

void
resolved_done(struct resolved *r)
{
	instance_done(&r->instance);
	saved_done(&r->saved);
}

enum resolved_kind
resolve_kind(const struct cli *cli, const char *name)
{
	struct resolved r;

	resolve_name(cli, name, &r);
	resolved_done(&r);
	return r.kind;
}

void
resolved_explain(const struct resolved *r, struct failure *f)
{
	const struct saved *s = &r->saved;

	if (r->kind == RESOLVED_STOPPED)
		failure_set(f, CLI_NO_MASTER, "%s is stopped: `brood start %s` starts it", s->name,
		    s->name);
	else if (r->kind == RESOLVED_ELSEWHERE)
		failure_set(f, CLI_NO_MASTER, "%s uses its own run directory; add --run-dir %s",
		    s->name, s->file_run_dir);
}

/* --- patterns ------------------------------------------------------------------------------- */

static void
add_if_matches(json_t *matches, const char *pattern, const char *instance, const char *app)
{
	const char *slot = target_may_be_slot(pattern) ? strrchr(pattern, '.') : "";
	char *head = mem_strndup(pattern, strlen(pattern) - strlen(slot));
	bool is_whole = fnmatch(pattern, app, 0) == 0;

	if (is_whole || (head && fnmatch(head, app, 0) == 0))
		(void)json_array_append_new(
		    matches, json_pack("{s:s+, s:o}", "name", app, is_whole ? "" : slot, "instance",
		                 json_shown(instance)));
	mem_free(head);
}

static void
drop_needless_instances(json_t *matches)
{
	json_t *counts = json_object(), *match;
	size_t i;

	json_array_foreach(matches, i, match)
	{
		const char *name = text_of(match, "name");

		(void)json_object_set_new(counts, name, json_integer(number_of(counts, name) + 1));
	}
	json_array_foreach(matches, i, match)
	{
		if (number_of(counts, text_of(match, "name")) == 1)
			(void)json_object_del(match, "instance");
	}
	json_decref(counts);
}

json_t *
resolve_pattern(const struct cli *cli, const char *pattern)
{
	const char *only = cli->instance_name;
	json_t *matches = json_array(), *app;
	struct failure ignored = {0};
	struct instance_list running;
	struct saved_list saved;
	size_t k;

	(void)instance_list_scan(cli_scope(cli), only, true, &running, &ignored);
	for (size_t i = 0; i < running.len; i++)
		json_array_foreach(json_object_get(running.items[i].status, "apps"), k, app)
		{
			add_if_matches(
			    matches, pattern, running.items[i].name, text_of(app, "name"));
		}
	(void)saved_list_scan(cli, &saved, &ignored);
	for (size_t i = 0; i < saved.len; i++) {
		const struct saved *s = &saved.items[i];
		const struct instance *in = instance_list_find(&running, s->name);

		/* The apps of a master that does not answer count too, so that the command fails. */
		if ((in && in->status) || (only && strcmp(only, s->name) != 0))
			continue;
		for (k = 0; k < s->apps.len; k++)
			add_if_matches(matches, pattern, s->name, s->apps.items[k]);
	}
	drop_needless_instances(matches);
	saved_list_done(&saved);
	instance_list_done(&running);
	failure_done(&ignored);
	return matches;
}
