/*
 * roster: the apps that exist, with the memo of those that came from a PM2 or supervisord file.
 */
#ifndef BROOD_TARGET_ROSTER_H
#define BROOD_TARGET_ROSTER_H

#include <jansson.h>

#include "brood/target/memo.h"

struct cli;
struct instance;

/* Returns a new object that maps app names to {"name", "instance", "text", "memo", "spelling", "file"}. An app
 * has "file" if a configuration file defines it, and its "status" if its master answers.
 * A stopped project appears only under its instance's name. */
json_t *roster_load(const struct cli *cli);
/* Returns the apps that a name such as "My App", "GROUP:*", "PROGRAM:" or "GROUP:PROGRAM" stands for, as
 * target_list_names() does, or NULL if there are none. A valid app name always stands for itself, and so
 * does a path that begins with "/", "./" or "../". */
json_t *roster_match_spelling(const struct cli *cli, const char *word);
/* Returns true if the master runs several apps of such a file, as under `brood run`. */
bool roster_shares_master(const struct instance *in);
/* Returns the memo of an entry, which may be NULL. */
struct memo roster_get_memo(const json_t *entry);
/* Identifies a value of PM2_HOME, which may be NULL. PM2's default is 0, however it is spelled. */
json_int_t roster_hash_home(const char *pm2_home);
/* Returns true if the master's app came from an ecosystem file. */
bool roster_is_pm2_app(const struct instance *in, const char *app);
/* Returns true if the master's apps came from a supervisord file. */
bool roster_is_supervisord(const struct instance *in);
/* Returns true if an app's status, which may be NULL, shows no port and no ready worker yet. A program that
 * exits after each batch of work can stay like that forever. */
bool roster_may_run_batches(const json_t *status);

#endif
