/*
 * recipe: the configuration that `brood run` and `brood start -- COMMAND` write for broodd. What
 * the caller typed must reach the workers byte by byte, whatever characters are in it.
 */
#ifndef BROOD_CLI_RECIPE_H
#define BROOD_CLI_RECIPE_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/util/str.h"
#include "lib/client/rpcclient.h"

struct recipe {
	const char *made_by; /* "brood run" */
	const char *instance;
	const char *app;
	const char *run_dir; /* NULL: broodd's default */
	const char *directory;
	char *const *argv; /* NULL-terminated */
	bool hello; /* argv runs brood-hello, which always gets an address */
	bool sandbox;
	bool no_offer;
	bool watch; /* the key watch, and a master that stays when all workers have failed */
	const char *schedule; /* NULL: it runs all the time */
	const char *health; /* path for the keys ready and probe; NULL: none */
	const char *workers; /* NULL: broodd's default */
	const char *const *listen;
	size_t listen_len;
	const char *const *set; /* KEY=VALUE, master.KEY=VALUE; NULL-terminated, or NULL */
	const char *const *variables; /* NAME=VALUE, likewise; they override environ */
	const char *const *env_files; /* for the key dotenv, likewise */
	bool inherit_env;
	char *const *environ; /* variables to copy into [env:APP]; may be NULL */
};

/* Appends the INI text. 0, or -1 with f (a --set that is none, no memory). */
int recipe_add(struct str *out, const struct recipe *r, struct failure *f);

/* Returns true if text has only characters that the key `workers` can contain. */
bool recipe_may_be_count(const char *text);
/* "/opt/My Server.sh" -> "My-Server.sh": something that name_is_valid(), and does not begin with a dash. */
void recipe_name_from_command(const char *command, char *buf, size_t size);

/* Atomically replaces RUN_DIR/NAME.conf. Returns 0, or -1 with f. */
int recipe_write(const char *run_dir, const char *instance, const char *text, struct failure *f);

#endif
