/*
 * served: saves an instance as its master runs it, so that a reboot brings back what served.
 *
 * `brood reload --update-env` has to rewrite RUN_DIR/NAME.conf before the master can try it. The
 * saved copy changes only afterwards, and both files then get the text of the generation that the
 * master ended up with. If the command exits before the outcome is known (--no-wait, --timeout, a
 * signal), a background process waits for it.
 */
#ifndef BROOD_CLI_SERVED_H
#define BROOD_CLI_SERVED_H

#include <stdbool.h>
#include <sys/types.h>

#include "lib/util/str.h"
#include "lib/util/words.h"

struct cli;
struct failure;
struct instance;

/* Saves the running instance that has this name, or an app of this name. With NULL, saves all that
 * `brood start` started. Having none is no error. Returns 0, or -1 with f. */
int served_save_all(const struct cli *cli, const char *name, struct failure *f);

/* Call this before shutting a master down. It saves an instance whose save is still outstanding, or
 * that 76a4c3c started. A failure only prints a warning: it must not keep an app from stopping. */
void served_save_last(const struct cli *cli, struct instance *in);

/* Saves the instance once its start has succeeded, from a background process. */
void served_save_later(const struct cli *cli, const char *name);

/* Appends the environment of the named instance's master. Returns false if it is not available. */
bool served_get_environment(const struct cli *cli, const char *name, struct words *ret);

/* An operation that may change which text an instance runs from. */
struct served_change {
	struct str before; /* RUN_DIR/NAME.conf as it was */
	int lock_fd; /* -1: there is nothing to save for this instance */
	int waiter_fd; /* closing this hands the rest to the background process */
	pid_t waiter;
	bool is_rollback;
};

enum served_outcome { SERVED_DONE, SERVED_FAILED, SERVED_UNKNOWN };

/* Call this before touching the file or sending the request to cli->instance. Returns 0, or -1
 * with f. After 0, served_end() has to follow. */
int served_begin(struct cli *cli, bool is_rollback, struct served_change *ret, struct failure *f);
/* Updates both files and frees c. Returns 0, or -1 with f if one of them could not be written. */
int served_end(
    struct cli *cli, struct served_change *c, enum served_outcome outcome, struct failure *f);

#endif
