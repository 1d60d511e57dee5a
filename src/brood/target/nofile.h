/*
 * nofile: a file that the user names and that is not there, most often for a typing error.
 */
#ifndef BROOD_CLI_NOFILE_H
#define BROOD_CLI_NOFILE_H

struct cli;

/* Says that there is no such file, and which one may be meant. path: as the user wrote it; directory: where it
 * begins. */
void nofile_hint(const struct cli *cli, const char *directory, const char *path);

#endif
