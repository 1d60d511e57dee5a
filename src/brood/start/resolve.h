/*
 * resolve: finds out what a name on the command line stands for. With -i, only that instance counts.
 */
#ifndef BROOD_START_RESOLVE_H
#define BROOD_START_RESOLVE_H

#include "brood/start/saved.h"
#include "lib/client/instance.h"

struct cli;

/* In order of precedence. */
enum resolved_kind {
	RESOLVED_APP, /* an app of a running master */
	RESOLVED_INSTANCE, /* a master that runs, or at least holds its socket */
	RESOLVED_ELSEWHERE, /* one that runs in a run directory where this command does not look */
	RESOLVED_STOPPED, /* a saved instance without a master, or an app of one */
	RESOLVED_NOTHING,
};

struct resolved {
	enum resolved_kind kind;
	struct instance instance; /* has a client if exactly one master that answers is meant */
	struct saved saved; /* has a name if a saved instance or one of its apps has that name */
};

/* name: an app or an instance, or NULL for the instance of -i. Call resolved_done() afterward. */
void resolve_name(const struct cli *cli, const char *name, struct resolved *ret);
/* The same for callers that only care for RESOLVED_STOPPED and RESOLVED_ELSEWHERE. It asks no master unless
 * such an instance has the name. */
void resolve_absent(const struct cli *cli, const char *name, struct resolved *ret);
void resolved_done(struct resolved *r);
/* Returns only the kind. */
enum resolved_kind resolve_kind(const struct cli *cli, const char *name);
/* For RESOLVED_STOPPED and RESOLVED_ELSEWHERE, replaces f with how to reach the instance. */
void resolved_explain(const struct resolved *r, struct failure *f);

/* Returns the apps, running or saved, that match a shell pattern, which may end in a slot number:
 * an array of {"name", "instance"}. The instance is there only if the name is ambiguous. */
json_t *resolve_pattern(const struct cli *cli, const char *pattern);

#endif
