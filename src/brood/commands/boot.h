/*
 * boot: what other commands need to know about `brood enable`.
 */
#ifndef BROOD_CLI_BOOT_H
#define BROOD_CLI_BOOT_H

struct cli;
struct saved_list;

/* Returns true if the enabled instances start at boot: through the systemd unit, or, without
 * systemd, through a line in the user's crontab. Only the first call runs a program. */
bool boot_is_set_up(void);
/* Enables the instances in l, which may be empty, and installs the unit or prints the crontab line. Returns
 * the exit code. */
int boot_set_up(const struct cli *cli, struct saved_list *l);

#endif
