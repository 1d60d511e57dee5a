/*
 * arguments: reads the arguments of run, start and deploy, which may be an app, a file or a command.
 * Only resolve.c calls this.
 */
#ifndef BROOD_CLI_ARGUMENTS_H
#define BROOD_CLI_ARGUMENTS_H

struct cli;
struct target;

/* Decides what t->words are. If they are a command or a file, clears t->name, and sets t->file for a
 * file. Returns true if the command line may be about the project that the user is in. */
bool arguments_read(const struct cli *cli, struct target *t);

#endif
