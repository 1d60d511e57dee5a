/*
 * preflight: checks that a supervisord file's programs can start, and would not run twice. It changes nothing.
 */
#ifndef BROOD_DIRECT_PREFLIGHT_H
#define BROOD_DIRECT_PREFLIGHT_H

struct cli;
struct fileapp;
struct fileapps;
struct str;

/* Refuses if supervisord is running the file, an absolute path. Returns the exit code, after explaining an
 * error. */
int preflight_check_rival(const struct cli *cli, const char *file);
/* The same if root runs its programs under brood, and the caller is another user. */
int preflight_check_owner(const struct fileapps *fa);
/* Has broodd look for the user, program, directory and logs in text, from fileapps_add_instance(). Appends a
 * line to errors for each problem, with its place in the user's file. */
void preflight_test_program(const struct fileapps *fa, const struct fileapp *app,
    const struct str *text, struct str *errors);

#endif
