/*
 * filekind: what a file is that somebody gives where a brood.conf belongs, and the command that works
 * with it. Pure: it looks at the name and the text that it is given.
 */
#ifndef BROOD_BASE_FILEKIND_H
#define BROOD_BASE_FILEKIND_H

#include <stddef.h>

enum file_is {
	FILE_IS_UNKNOWN, /* a brood.conf, perhaps one with mistakes, or anything else */
	FILE_IS_PM2,
	FILE_IS_PROCFILE,
	FILE_IS_SUPERVISORD,
	FILE_IS_UNIT, /* of systemd */
	FILE_IS_COMPOSE, /* of docker compose */
	FILE_IS_PACKAGE, /* package.json */
	FILE_IS_PROGRAM,
};

struct str;

enum file_is filekind_guess(const char *path, const char *text, size_t len);
/* Appends "is ...; `brood ... FILE` ...": what it is and what to type. false: unknown. */
bool filekind_advise(enum file_is kind, const char *path, struct str *out);
/* Returns what stands before the path of a program to run it: the interpreter that its ending names with a
 * blank ("node "), "./" for other names without a slash, or "". */
const char *filekind_interpreter(const char *path);

#endif
