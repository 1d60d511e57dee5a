/*
 * extras: decides on and reports the things that the master adds to a program unasked: the Node.js
 * preload script, two modules in LD_PRELOAD, and a seccomp filter.
 *
 * An extra must never stop a program or displace one of its own settings, so it is left out when in
 * doubt. The checks read files, and are repeated for each worker because the files may change.
 */
#ifndef BROOD_LAUNCH_EXTRAS_H
#define BROOD_LAUNCH_EXTRAS_H

#include <jansson.h>

#define EXTRAS_NODE_SCRIPT "node-preload.cjs"
#define EXTRAS_BIND_MODULE "brood-bind.so"

struct launch;
struct loop;
struct spawn_spec;

/* How a worker gets the preload script. */
enum extras_node {
	EXTRAS_NODE_NONE,
	EXTRAS_NODE_VARIABLE, /* in NODE_OPTIONS, from which the script removes itself */
	EXTRAS_NODE_ARGUMENT, /* as an option of node, which shows in ps(1) */
};

enum extras_node extras_choose_node(const struct launch *la);
/* Logs why the workers of la will not get the preload script, if they should. */
void extras_explain_node(struct loop *l, const struct launch *la);

/* Returns true if an optional module, given by its name in libexec.h, may go in LD_PRELOAD. */
bool extras_can_preload(const struct launch *la, const char *module);

/* Records in la->extras what a worker is about to get. */
void extras_record(struct launch *la, const struct spawn_spec *spec);
/* Returns the member "added" of `describe` as a new reference: the extras of la's latest worker, and
 * the links that the next one would get replaced. Returns NULL if no worker has been started. shown
 * converts text that may not be UTF-8. */
json_t *extras_to_json(const struct launch *la, json_t *(*shown)(const char *text));

#endif
