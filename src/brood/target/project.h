/*
 * project: a project is its configuration file, in any of its releases. This finds the project that the
 * user is in and the instance of a project, and names the instance of one that has none yet.
 */
#ifndef BROOD_START_PROJECT_H
#define BROOD_START_PROJECT_H

#include "brood/target/naming.h"
#include "lib/client/rpcclient.h"
#include "lib/util/words.h"

struct cli;
struct conf;
struct instance;
struct rundir_places;
struct saved;
struct target;

#define PROJECT_FILE         "./brood.conf"
#define PROJECT_DEFAULT_NAME "brood" /* of the instance of a brood.conf */

/* A master that runs another file, and that the user may mean: PID 1, or else the only one. */
struct project_neighbor {
	char *instance, *file; /* NULL if there is none */
	bool is_substitute; /* it is PID 1 and has an app of the project, as with a ConfigMap */
};

/* A file, and what is known of its instance. */
struct project {
	const char *file;
	bool is_loaded; /* see project_load() */
	struct conf *conf; /* NULL if the file has errors, or is not loaded */
	struct words apps; /* of the running or saved instance, and of the file if it is loaded */
	char *instance; /* its name; NULL if it has none, or if that is in doubt */
	const struct rundir_places *places; /* if it runs in a directory of its own; else NULL */
	struct failure
	    doubt; /* has an exit code if several masters may be meant, or a silent one */
	bool has_several;
	bool is_file_saved; /* no master runs it, and a saved instance has this very file */
	struct project_neighbor neighbor; /* only if the project has no instance */
	struct failure
	    hidden; /* has an exit code if there may be a master that the user cannot see */
};

bool project_is_procfile(const char *path);
/* Returns "./Procfile" or "./Procfile.dev" if that is the project, else NULL. A Procfile is nearer than a
 * brood.conf above; Procfile.dev counts only if there is neither. */
const char *project_find_procfile(void);
/* Returns true if each name is an app of the configuration file, or a line of the Procfile. */
bool project_defines(const char *file, const struct words *names);
/* Returns the nearest brood.conf in the current directory or above that belongs to the user or to root:
 * PROJECT_FILE, or an absolute path. A directory with `current` and `releases` but no brood.conf stands for
 * current/brood.conf. Returns NULL if there is none. The caller frees it. */
char *project_search(void);
/* The same, but another user's file counts too if the caller has a saved instance of it. */
char *project_find_here(const struct cli *cli);
/* Makes the directory of such a file the current one, where its master has to start. Returns 0, or -1 with
 * f. */
int project_enter(const char *file, struct failure *f);
/* Finds the instance of a file, which ret borrows. With -i, only that instance counts. Call project_done()
 * afterward. */
void project_open(const struct cli *cli, const char *file, struct project *ret);
/* Parses the file, unless that is done. A large file costs more than the rest of a command, so project_open()
 * skips it while a master is running it. */
void project_load(struct project *p);
void project_done(struct project *p);
/* Adds the instances without a file that were started within the project's directory and have that app. With a
 * NULL name, adds all such instances that run. */
void project_list_programs(
    const struct cli *cli, const struct project *p, const char *name, struct words *out);
/* Adds all saved instances without a file that were started within the project's directory. */
void project_list_saved_programs(const struct cli *cli, const struct project *p, struct words *out);
/* Returns true if the project has the app, or the app of that slot. Works for a file with errors too. */
bool project_has(struct project *p, const char *name);
/* Returns the absolute path of the master's file, or NULL if it has none. The caller frees it. */
char *project_file_of(struct instance *in);
/* The same for the directory of that file. If it is a release, returns the one that holds the releases. */
char *project_directory_of(struct instance *in);
/* Returns true if both paths lead to one existing file. Either may be NULL. */
bool project_is_same_file(const char *a, const char *b);
/* Returns true if both files are in different releases of one project, as the links point now. */
bool project_is_other_release(const char *file, const char *other);
/* Returns true if the file is in a release of a project that has a `current` link. */
bool project_has_current_link(const char *file);

/* Connects t->instance to the master that runs from t->file, or to the one that t names, which then has to
 * run from that file. If it runs another release, sets t->release_file and t->release_directory.
 * Returns 1 if there is one, 0 if there is none, or -1 with f. */
int project_find_master(const struct cli *cli, struct target *t, struct failure *f);
/* Fills name with the instance that t->file, whose content is conf, has to start as. Unless the user names one, that
 * is the project's running instance. With release directories, a saved one counts too. Returns 0, or -1 with f if
 * it has several. */
int project_name(const struct cli *cli, const struct target *t, const struct conf *conf,
    char name[NAMING_SIZE], struct failure *f);
/* Fills name with the name that the file gives its instance, whatever other instances the project has. */
void project_name_by_file(
    const struct cli *cli, const char *file, const struct conf *conf, char name[NAMING_SIZE]);
/* Fills name with "brood", or with the name of the file's directory if another project has that one. */
void project_name_by_directory(const struct cli *cli, const char *file, char name[NAMING_SIZE]);

/* Returns true if s, which may be NULL, has PROJECT_DEFAULT_NAME. In a message, that name would seem to mean
 * brood itself, so such a project goes by its file. */
bool project_is_unnamed(const struct saved *s);
/* Prints "the project in FILE" for such a project, or else name. */
void project_print_name(const struct saved *s, const char *name);

#endif
