/*
 * naming: chooses the name of an app that `brood run` or `brood start` runs without a name from the
 * user.
 */
#ifndef BROOD_CLI_NAMING_H
#define BROOD_CLI_NAMING_H

#define NAMING_SIZE 49 /* bytes that a name has at most, with its end */

/* Names a command after its script or module, without the ending: node api.js is "api", python -m
 * shop is "shop". `npm start` gets the name of the package, gunicorn shop.wsgi that of the
 * application, and any other command that of the program. If the name is server, index, app or main,
 * the directory of the script gives the name instead. directory: the absolute path where the command
 * starts. buf always gets a valid name. */
void naming_from_command(char *const argv[], const char *directory, char buf[NAMING_SIZE]);
/* Makes the name of an app out of any text. */
void naming_from_text(const char *text, char buf[NAMING_SIZE]);

/* Returns the script that an interpreter could not find: the first argument, as in `node api.js`, if there is no such
 * file. Returns NULL if it is there, or if the command may mean something else. */
const char *naming_missing_script(char *const argv[], const char *directory);

#endif
