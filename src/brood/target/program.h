/*
 * program: the command that a user means who leaves out the "--" before it, or the interpreter of a script, as
 * PM2 allows: `brood start shop.js`, `brood start npm start`.
 */
#ifndef BROOD_CLI_PROGRAM_H
#define BROOD_CLI_PROGRAM_H

#include "lib/format/filekind.h"

struct cli;
struct str;
struct words;

/* Returns the path of the program that execvp() would execute (malloc), or NULL. */
char *program_find(const char *command);
/* Returns false if there is no such file, or nobody may read it. */
bool program_look_at_file(const char *path, enum file_is *ret);
/* Returns FILE_IS_PM2 or FILE_IS_SUPERVISORD if path is such a file, else FILE_IS_UNKNOWN. */
enum file_is program_foreign_kind(const char *path);
/* Appends what the file is that stands where a program or an app belongs, and what to type. Returns false if it is
 * no file, or an unknown one. */
bool program_advise(const char *word, struct str *out);
/* Makes the words a command that can be executed, and tells the user if that changes it: shop.js becomes
 * node shop.js, and "npm run start" is split into words. Returns false if the first word names neither a program nor a script. */
bool program_complete(const struct cli *cli, struct words *command);
/* Returns true for the value in `-i max` and `-i 4`, which is the number of workers for users of PM2. name may
 * be NULL. */
bool program_is_count(const char *name);

#endif
