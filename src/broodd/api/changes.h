/*
 * changes: what has to be done so that the apps that run are those of a configuration. This is the
 * plan of a deploy: it only reads the core, and whoever carries it out gives the core an event.
 */
#ifndef BROOD_CTL_CHANGES_H
#define BROOD_CTL_CHANGES_H

#include <jansson.h>
#include <stddef.h>

#include "lib/util/str.h"

struct conf;
struct core;

enum change_kind {
	CHANGE_KEEP, /* the app stays as it is */
	CHANGE_START, /* it is not running */
	CHANGE_RELOAD, /* it runs another configuration, or has failed */
	CHANGE_REMOVE, /* the configuration does not have it */
	CHANGE_KIND_MAX,
};

/* The commands that deploy differ only in their plans. */
enum plan_kind {
	PLAN_APPLY, /* only what has changed */
	PLAN_RELOAD, /* also unchanged apps, except those with redeploy = no */
	PLAN_DEPLOY, /* the same except well-known databases; stopped apps start */
};

struct app_change {
	const char *app; /* belongs to the core or to the configuration */
	enum change_kind kind;
	bool is_named; /* by changes_name() */
	bool has_failed; /* CHANGE_RELOAD, for that reason alone */
	bool is_retry; /* CHANGE_START of an unchanged app that is down */
	bool starts; /* even if it is stopped */
	bool stays_stopped; /* its settings change, but it does not start */
	bool is_exempt; /* CHANGE_KEEP because of `redeploy` */
	unsigned workers_before, workers_after; /* equal if no change of that number is foreseen */
	size_t keys_len; /* why begins with this many bytes that list the changed keys */
	struct str why; /* "command, env"; empty if there is nothing to say */
};

/* Valid until the core gets its next event. */
struct changes {
	struct conf *conf; /* a reference */
	struct app_change *items; /* apps of conf in its order, then those that it does not have */
	size_t len;
	struct str skipped; /* the directory of a release that is left out because it has failed */
	json_t *sections; /* from changes_compare_sections(), or NULL */
};

/* Compares the apps of core with those of conf. An app that an operator stopped stays stopped.
 * Returns 0, or -ENOMEM. Call changes_done() after success. */
int changes_make(const struct core *core, struct conf *conf, struct changes *ret);
void changes_done(struct changes *c);
/* Adds what differs from `before` outside the apps, as an array of {section, action, why, keys}. */
void changes_compare_sections(struct changes *c, const struct conf *before);
/* Replaces the explanation, and clears the members that describe it. */
void change_explain(struct app_change *item, const char *why);
/* Completes the plan for a command of that kind. named: an app that is never kept, or NULL. */
void changes_widen(
    struct changes *c, const struct core *core, enum plan_kind kind, const char *named);
/* Turns what concerns other apps than this one into CHANGE_KEEP. */
void changes_restrict(struct changes *c, const char *app);
/* Marks an app for changes_select(). Returns false if the configuration does not have it. */
bool changes_name(struct changes *c, const char *app);
/* Turns the plan of `apply` into a deploy of the marked apps, which also starts the apps that they come after. */
void changes_select(struct changes *c, const struct core *core);
/* Returns the kind of change for that app; CHANGE_KEEP if nothing is known of it. */
enum change_kind changes_find(const struct changes *c, const char *app);
/* An array of {app, action, why}: see brood-protocol(7). A new reference, or NULL. */
json_t *changes_json(const struct changes *c);

#endif
