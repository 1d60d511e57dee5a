/*
 * reach: keeps a command that changes something, or runs a program, out of other projects.
 *
 * Staging and production often have the same apps, and differ only in the directory where a command is typed.
 * So in a project, such a command reaches that project and the apps that have no file. -i and --all lift the limit.
 */
#ifndef BROOD_CLI_REACH_H
#define BROOD_CLI_REACH_H

#include "lib/util/words.h"

struct cli;
struct failure;
struct rundir_places;
struct saved_list;
struct target;

/* What `all` stands for. All zeros means every instance. */
struct reach {
	bool is_limited;
	bool has_app_called_all;
	/* The project's instance. If it has none, the programs that were started in its directory. */
	struct words instances;
	const struct rundir_places *places; /* as in struct project */
};

/* Returns true if the limit applies to this command line, provided that the user is in a project. */
bool reach_applies(const struct cli *cli);

/* Finds what `all` stands for. Returns 0, or -1 with f if the project's instance is in doubt. Call
 * reach_done() in either case. */
int reach_open(const struct cli *cli, struct reach *ret, struct failure *f);
void reach_done(struct reach *r);
bool reach_includes(const struct reach *r, const char *instance);

/* For a target with is_outside. Returns -1, with f, if its name belongs to another project. Otherwise
 * returns 0, and may set t->instance_name. */
int reach_check_name(const struct cli *cli, struct target *t, struct failure *f);
/* The same for the master that t is connected to, which may have been picked only because no other runs. */
int reach_check_master(const struct cli *cli, struct target *t, struct failure *f);
/* Removes the instances of other projects from l, and tells the user how to reach each. */
void reach_drop_other_projects(const struct cli *cli, struct saved_list *l);

#endif
