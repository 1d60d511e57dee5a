/*
 * owner: keeps a user from starting a second copy of a project that its owner may be running.
 *
 * Each user has a private run directory, so one user's commands do not find another's master. The second
 * copy would fail only on its ports, while its queue workers and jobs ran beside the first.
 */
#ifndef BROOD_START_OWNER_H
#define BROOD_START_OWNER_H

struct cli;

/* Call this before a master is started for the file in the background. Returns CLI_OK, or another exit
 * code after saying why. */
int owner_check_start(const struct cli *cli, const char *file);

#endif
