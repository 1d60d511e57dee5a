/*
 * gunicorn: whether a command of gunicorn says itself where it serves.
 */
#ifndef BROOD_CLI_GUNICORN_H
#define BROOD_CLI_GUNICORN_H

#include <stdbool.h>

/* Returns true if argv, which ends with NULL, starts gunicorn, also by "python3 -m gunicorn" or "poetry run", and one
 * of these names an address: an option, GUNICORN_CMD_ARGS, PORT, or the configuration file of gunicorn. gunicorn
 * ignores that address if it gets a socket in LISTEN_FDS. */
bool gunicorn_names_address(char *const *argv);

#endif
