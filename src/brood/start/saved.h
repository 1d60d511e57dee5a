/*
 * saved: the instances that `brood start` made. Each is kept in the state directory, so that it can
 * be listed and started again after its master has ended or the machine was rebooted.
 *
 * The directory STATE_DIR/saved has for each instance:
 *
 *   NAME.conf      the configuration that `brood start -- COMMAND` wrote for broodd, with the
 *                  environment; after `brood start -c FILE` a line "include = FILE"
 *   NAME.enabled   an empty file that exists if the instance starts at boot
 *
 * A comment line in NAME.conf records the variables that decide how the master itself behaves, such
 * as TZ and PATH. Earlier versions ignore it.
 *
 * If the user named a run directory, an instance of the same name can exist in another one. The
 * files are then called NAME@HASH, where HASH is that of the run directory.
 */
#ifndef BROOD_CLI_SAVED_H
#define BROOD_CLI_SAVED_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/util/str.h"
#include "lib/util/words.h"
#include "lib/client/rpcclient.h"

struct cli;

struct saved {
	char *name; /* of the instance */
	char *app; /* of its only app; NULL if is_file or damaged */
	char *command; /* as typed: "node api.js"; if is_file, the path of the configuration file */
	char *directory; /* where it was started; NULL if damaged */
	char *run_dir; /* that the user named; NULL: none */
	char *file_run_dir; /* that the configuration file names; NULL: none, or not known */
	char *fault; /* why it cannot be started, for people; NULL: nothing is wrong with it */
	struct words variables; /* NAME=value for its master; see saved_set_variables() */
	bool has_variables; /* false: they were not recorded */
	bool is_file; /* made by `brood start -c FILE` */
	bool enabled; /* starts at boot */
	char *path; /* of NAME.conf */
};

struct saved_list {
	struct saved *items; /* sorted by name */
	size_t len;
};

/* Reads the saved instances whose masters this command line would find: those of the run directory
 * that the user named, or those that were started without one. Asks no master, so the list also has
 * the instances that run. It also has those that the first released version started and whose masters were
 * killed; their path is in the run directory. Returns 0, or -1 with f; no state directory is an empty list. */
int saved_list_scan(const struct cli *cli, struct saved_list *ret, struct failure *f);
/* The same without the instances for which is_known(arg, name) returns true. Their files are not read, so
 * that a list of many that run costs little. */
typedef bool (*saved_known_fn)(const void *arg, const char *name);
int saved_list_scan_others(const struct cli *cli, saved_known_fn is_known, const void *arg,
    struct saved_list *ret, struct failure *f);
/* The same as saved_list_scan() for all saved instances, whatever their run directory. */
int saved_list_read(struct saved_list *ret, struct failure *f);
void saved_list_done(struct saved_list *l);

/* Returns the instance called name, or else the only one whose app is called name; NULL if there is
 * none, or if several instances have such an app. */
struct saved *saved_list_find(const struct saved_list *l, const char *name);

/* Returns the run directory that the user named, by which the functions below tell instances of the
 * same name apart; NULL if the user named none. */
const char *saved_run_dir(const struct cli *cli);

/* Reads what is saved of one instance. The caller passes ret to saved_done(). Returns 0, -ENOENT if
 * nothing is saved, or -ENOMEM. */
int saved_load(const char *run_dir, const char *name, struct saved *ret);
void saved_done(struct saved *s);

enum saved_boot { SAVED_NOT, SAVED_DISABLED, SAVED_ENABLED };

/* Returns whether an instance is saved and starts at boot, without reading its file. */
enum saved_boot saved_get_boot(const char *run_dir, const char *name);

/* Saves an instance, replacing what was saved of it. An enabled instance stays enabled. text: the
 * configuration as recipe_add() makes it. file: the absolute path of a configuration file, and
 * directory the one that broodd starts in; neither has a line break in it, or a blank at its end.
 * Both functions return 0, or -1 with f. */
int saved_put(const char *run_dir, const char *name, const struct str *text, struct failure *f);
int saved_put_file(const char *run_dir, const char *name, const char *file, const char *directory,
    char *const *env, struct failure *f);
/* Appends text with the master's variables taken from env, for saved_put(). A NULL env, here and in
 * saved_put_file(), records none. */
void saved_add_variables(struct str *out, const char *text, char *const *env);
/* Returns the value of a recorded variable, or NULL. */
const char *saved_get_variable(const struct saved *s, const char *name);
/* Gives this process the time zone, PATH and so on that the instance's master had. */
void saved_set_variables(const struct saved *s);
/* Appends a file that `brood start` wrote. Returns 0, -ENOENT if it does not exist, or -1 with f. */
int saved_read_file(const char *path, struct str *ret, struct failure *f);

/* Returns true if file, a name in run_dir, is the text of an instance whose master was killed, and fills name. */
bool saved_is_text_of_killed(const char *run_dir, const char *file, char name[64]);

/* Saves the text of a file that `brood start` wrote for a master. Returns 0, -ENOENT if path does not
 * exist, or -1 with f. */
int saved_put_copy(const char *run_dir, const char *name, const char *path, struct failure *f);

/* Appends the text of NAME.conf. Returns 0, or -1 with f: the file is
 * gone, or somebody else may have written it. */
int saved_get(const struct saved *s, struct str *ret, struct failure *f);
/* Changes whether the instance starts at boot; s->enabled follows. Returns 0, or -1 with f. */
int saved_enable(struct saved *s, bool on, struct failure *f);
/* Removes the files of the instance. Returns 0, or -1 with f. */
int saved_forget(const struct saved *s, struct failure *f);

#endif
