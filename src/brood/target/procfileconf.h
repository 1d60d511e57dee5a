/*
 * procfileconf: the configuration that stands for a Procfile and the options of `brood run`. It is a
 * template (lib/conf/conftext.h), so that the master reads the Procfile itself.
 */
#ifndef BROOD_START_PROCFILECONF_H
#define BROOD_START_PROCFILECONF_H

struct cli;
struct failure;
struct str;

/* Returns true if the file can be read, and has a line with that name. */
bool procfileconf_has(const char *file, const char *name);
/* Appends the text. Returns 0, or -1 with f. */
int procfileconf_add(const struct cli *cli, const char *file, struct str *out, struct failure *f);

#endif
