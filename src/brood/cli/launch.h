/*
 * launch: finds and executes the other programs of brood.
 */
#ifndef BROOD_CLI_LAUNCH_H
#define BROOD_CLI_LAUNCH_H

struct cli;
struct str;

#define LAUNCH_ARGS_MAX 12 /* for broodd in the foreground */

/* Where a program of brood is: *variable, beside this one, in the places of an installation.
 * malloc, or NULL. */
char *launch_find_broodd(void);
char *launch_find_hello(void);
/* The configuration file that broodd reads without -c: ./brood.conf, then the system's. NULL if there
 * is neither. */
const char *launch_find_config(void);

/* Executes argv in this process. Returns only when that failed: the exit code, explained. */
int launch_exec(const struct cli *cli, char *const *argv);

/* broodd with args (NULL-terminated, without its name): in this process, as launch_exec(); or as a
 * child whose output, of both descriptors, is appended to ret: the exit code. */
int launch_exec_broodd(const struct cli *cli, const char *const *args);
int launch_capture_broodd(const struct cli *cli, const char *const *args, struct str *ret);

#endif
