/*
 * The sandbox as the user sees it: `brood describe`, warnings at the start, and hints after a crash.
 */
#include "broodd/launch/sandboxreport.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "broodd/api/json.h"
#include "broodd/launch/prepared.h"
#include "broodd/launch/sandbox.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "lib/format/denial.h"
#include "lib/linux/landlock.h"

static json_t *
policy_to_json(const struct landlock_policy *p, json_t *(*encode)(const char *))
{
	json_t *o = json_pack("{s:i}", "abi", p->abi), *list;
	struct str gaps = {0};
	int r = 0;

	for (enum landlock_access access = 0; access < LANDLOCK_ACCESS_MAX; access++) {
		list = json_array();
		for (size_t i = 0; i < p->paths_len; i++)
			if (p->paths[i].access == access)
				r |= json_array_append_new(list, encode(p->paths[i].path));
		r |= json_object_set_new(o, landlock_access_names[access], list);
	}
	list = p->limits_ports ? json_array() : json_null();
	for (size_t i = 0; i < p->ports_len; i++)
		r |= json_array_append_new(list, json_integer(p->ports[i]));
	r |= json_object_set_new(o, "ports", list);
	landlock_add_gaps(&gaps, p->abi, p->limits_ports);
	json_put_text(o, "unrestricted", str_text(&gaps));
	str_free(&gaps);
	if (r == 0)
		return o;
	json_decref(o);
	return NULL;
}

json_t *
sandbox_to_json(const struct loop *l, const struct launch *la, json_t *(*encode)(const char *))
{
	struct landlock_policy policy;
	json_t *o = NULL;

	if (la->app->sandbox == SANDBOX_NO)
		return NULL;
	if (sandbox_make_policy(l, la, NULL, false, &policy) == 0)
		o = policy_to_json(&policy, encode);
	landlock_policy_done(&policy);
	return o;
}

static void
warn_of_closed_path(
    struct loop *l, const struct log_who *who, const struct landlock_policy *p, const char *path)
{
	if (landlock_allows(p, path, LANDLOCK_WRITE))
		tell(l, LOG_LEVEL_WARN, "sandbox_limited", who,
		    "sandbox_write includes %s, which belongs to the master or to another app; name a "
		    "narrower path",
		    path);
	else if (landlock_is_within(path, "/etc"))
		tell(l, LOG_LEVEL_WARN, "sandbox_limited", who,
		    "to hide %s, the sandbox also hides files that are replaced in /etc while a worker "
		    "runs, such as resolv.conf; to avoid this, set `user` and run `chmod go= %s`",
		    path, path);
}

void
sandbox_warn(struct loop *l, const struct launch *la)
{
	const struct log_who who = {.app = la->app->name, .slot = -1};
	struct landlock_policy policy;
	struct str gaps = {0};

	if (la->app->sandbox == SANDBOX_NO)
		return;
	(void)sandbox_make_policy(l, la, NULL, false, &policy); /* a failure shows at the start */
	landlock_add_gaps(&gaps, policy.abi, policy.limits_ports);
	if (gaps.len > 0)
		tell(l, LOG_LEVEL_WARN, "sandbox_limited", &who,
		    "the sandbox is incomplete: this kernel cannot restrict %s; use Linux 6.12 or later "
		    "with Landlock enabled",
		    str_text(&gaps));
	if (la->directory[1] && !landlock_allows(&policy, la->directory, LANDLOCK_READ) &&
	    !landlock_allows(&policy, la->directory, LANDLOCK_WRITE))
		tell(l, LOG_LEVEL_WARN, "sandbox_limited", &who,
		    "the sandbox does not open %s, because that would expose a home directory; give "
		    "the app its own directory, or list its files in sandbox_read",
		    la->directory);
	for (size_t i = 0; i < policy.paths_len; i++)
		if (policy.paths[i].access == LANDLOCK_CLOSED)
			warn_of_closed_path(l, &who, &policy, policy.paths[i].path);
	str_free(&gaps);
	landlock_policy_done(&policy);
}

/* Appends nothing if the policy allows everything at that path, so that the cause lies elsewhere. */
static void
add_path_hint(
    struct str *out, const struct launch *la, const struct landlock_policy *p, const char *name)
{
	char path[PATH_MAX], real[PATH_MAX], *slash;
	bool exists = true;

	(void)snprintf(path, sizeof(path), "%s%s%s", *name == '/' ? "" : la->directory,
	    *name == '/' ? "" : "/", name);
	/* To create a file, the app needs the nearest directory that exists. */
	while (!realpath(*path ? path : "/", real)) {
		slash = strrchr(path, '/');
		if (!slash)
			return;
		*slash = '\0';
		exists = false;
	}
	if (landlock_allows(p, real, LANDLOCK_WRITE))
		return;
	if (!exists)
		str_addf(out, "the sandbox does not allow creating %s; add %s to sandbox_write",
		    name, real);
	else if (landlock_allows(p, real, LANDLOCK_READ))
		str_addf(out, "the sandbox makes %s read-only; add it to sandbox_write", real);
	else
		str_addf(out,
		    "the sandbox does not allow access to %s; add it to sandbox_read, or to "
		    "sandbox_write if the app writes or connects to it",
		    real);
}

void
sandbox_explain_death(struct loop *l, const struct obituary *o)
{
	const struct log_who who = {.app = o->app, .slot = (int)o->slot, .pid = o->pid};
	struct landlock_policy policy;
	struct denial denial;
	const struct launch *la = NULL, *each;
	struct str hint = {0};

	DL_FOREACH (l->launches->all, each)
		if (strcmp(each->app->name, o->app) == 0)
			la = each;
	if (!la || la->app->sandbox == SANDBOX_NO || o->end.expected || !o->last_words ||
	    !denial_find(o->last_words, &denial))
		return;
	(void)sandbox_make_policy(l, la, NULL, false, &policy);
	if (denial.path[0])
		add_path_hint(&hint, la, &policy, denial.path);
	else if (denial.port > 0 && policy.limits_ports)
		str_addf(&hint, "the sandbox restricts TCP connections; add %u to sandbox_connect",
		    denial.port);
	else if (denial.port == 0)
		str_addf(&hint,
		    "the sandbox may have denied this; allow files with sandbox_read or sandbox_write%s",
		    policy.limits_ports ? ", and TCP ports with sandbox_connect" : "");
	if (hint.len > 0 && policy.abi > 0)
		tell(l, LOG_LEVEL_WARN, "sandbox_denied", &who, "%s", str_text(&hint));
	str_free(&hint);
	landlock_policy_done(&policy);
}
