/*
 * systemctl: what the CLI asks of the service manager: root's is the system's, and every other user
 * has their own. All of it goes through systemctl, loginctl and systemd-run, and blocks.
 */
#ifndef BROOD_CLI_SYSTEMCTL_H
#define BROOD_CLI_SYSTEMCTL_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/util/str.h"
#include "lib/util/words.h"

#define SYSTEMD_BOOT_UNIT "brood.service" /* written by `brood enable` */
#define SYSTEMD_MISSING   127 /* the exit code of a program that is not installed */

/* Runs `systemctl [--user] ARGS`, with up to six args, and appends both of its outputs to out.
 * Returns its exit code. */
int systemd_control(struct str *out, const char *const *args);

/* Appends text as one word of a unit file. */
void systemd_add_word(struct str *out, const char *text);
/* Appends the path of this program for use in a unit. It prefers one in PATH, which may be a link
 * that will also lead to the next version. */
void systemd_add_own_path(struct str *out);

/* Turns on lingering, so that the user's manager runs from boot to shutdown. Returns 1 if it did,
 * 0 if there was nothing to do, or -1 if that takes an administrator. */
int systemd_linger(void);
/* Turns it on for any user, without waiting for the manager. Returns true on success. */
bool systemd_linger_user(uid_t user);
/* Appends the command with which an administrator turns on lingering. */
void systemd_add_linger_command(struct str *out);

enum systemd_boot {
	SYSTEMD_BOOT_OK,
	SYSTEMD_BOOT_NO_UNIT,
	SYSTEMD_BOOT_NO_LINGER,
	SYSTEMD_BOOT_ABSENT, /* the host does not run systemd */
};

/* Returns whether systemd will start the enabled instances at boot. Only the first call asks. */
enum systemd_boot systemd_check_boot(void);

/* Returns how long the user's manager may take to stop at shutdown, after which systemd kills all that
 * runs under it. Returns UINT64_MAX for root, and if there is no limit or it is unknown. */
uint64_t systemd_get_stop_limit_ms(void);
/* Appends how an administrator raises that limit, so that apps have stop_ms to stop. */
void systemd_add_stop_limit_remedy(struct str *out, uint64_t stop_ms);

/* Returns the slice of SYSTEMD_BOOT_UNIT and of the masters' scopes. Limits for all apps belong there. */
const char *systemd_slice(void);

/* Fills the empty ret with the words that go before argv to run a master in a scope of its own,
 * with a delegated cgroup. Leaves it empty where no scope is wanted or possible. Appends to note
 * what the user should be told, if anything. */
void systemd_prepare_scope(char *const *argv, struct words *ret, struct str *note);

#endif
