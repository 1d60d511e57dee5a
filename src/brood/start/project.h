/*
 * project: a project is its configuration file. This finds the master that runs from a file, and
 * names the instance of one that has none yet.
 */
#ifndef BROOD_START_PROJECT_H
#define BROOD_START_PROJECT_H

#include <stdbool.h>

#include "brood/start/naming.h"

struct cli;
struct conf;
struct failure;
struct target;

#define PROJECT_FILE     "./brood.conf"
#define PROJECT_PROCFILE "./Procfile"

bool project_is_procfile(const char *path);

/* Connects t->instance to the master that runs from t->file, or to the one that t names, which then has to
 * run from that file. Returns 1 if there is one, 0 if there is none, or -1 with f. */
int project_find_master(const struct cli *cli, struct target *t, struct failure *f);
/* Fills name with the instance name for t->file, whose content is conf. A brood.conf is called
 * "brood", or after its directory if another project has that name. */
void project_name(const struct cli *cli, const struct target *t, const struct conf *conf, char name[NAMING_SIZE]);
/* The same as for a brood.conf, whatever the file is called. */
void project_name_by_directory(const struct cli *cli, const char *file, char name[NAMING_SIZE]);
/* Returns true if both absolute directories are the same, or are releases of one project: `current`
 * or `releases/NAME` in the same directory. */
bool project_is_same(const char *a, const char *b);

#endif
