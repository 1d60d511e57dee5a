/*
 * roster: the apps that exist, and metadata about those that came from a PM2 or supervisord file.
 * The metadata is a JSON object in the memo of the instance's text (lib/conf/conftext.h):
 *
 *	spellings	app -> its name as the file spells it
 *	groups		app -> its supervisord group
 *	env		the last --env NAME
 *	digest		a hash of the file whose notes the user has seen
 *
 * Those of a supervisord file also have:
 *
 *	source		the absolute path of that file
 *	programs	app -> its [program:NAME], which may have become several apps
 *	processes	app -> the names of its processes, by slot; missing up to 0.8.0
 *	startsecs	app -> its startsecs, if that is written and brood.ready is not; missing up to 0.9.0
 *
 * and in the background:
 *
 *	hash		of the settings of its whole group
 *	priority	its place in the stop order
 *	directory, environment, lineage	see origin.h
 *
 * The apps that `brood pm2` sees also have:
 *
 *	home		roster_hash_home() of their PM2_HOME
 *	scripts		app -> the absolute path of its script
 *	assigned	the variables that their commands set, each with true
 *	mode_noted	true if a note has said why exec_mode is not honored
 *	flags		the one-app file that `pm2 start SCRIPT` made
 */
#ifndef BROOD_DIRECT_ROSTER_H
#define BROOD_DIRECT_ROSTER_H

#include <jansson.h>
#include <stdbool.h>

struct cli;
struct instance;

/* Returns a new object that maps app names to {"instance", "text", "memo", "spelling", "file", "state"}. An app
 * has "file" if a configuration file defines it, and "state" and its whole "status" if its master answers.
 * A stopped project appears only under its instance's name. */
json_t *roster_load(const struct cli *cli);
/* Returns the apps that a name such as "My App", "GROUP:*", "PROGRAM:" or "GROUP:PROGRAM" stands for, as
 * target_list_names() does, or NULL if there are none. A valid app name always stands for itself, and so
 * does a path that begins with "/", "./" or "../". */
json_t *roster_match_spelling(const struct cli *cli, const char *word);
/* Returns true if the master runs several apps of such a file, as under `brood run`. */
bool roster_shares_master(const struct instance *in);
/* Returns a new reference to the metadata in an instance's text, or NULL. */
json_t *roster_parse_memo(const char *text);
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
