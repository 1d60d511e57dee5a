/*
 * jobwait: waits for the end of the run that `brood run-now` has started.
 *
 * The master answers `run_now` once the job is under way. An operation that lasted for the whole run
 * would hold up every deploy and upgrade, so the command watches the job's exit records instead.
 */
#ifndef BROOD_CLI_JOBWAIT_H
#define BROOD_CLI_JOBWAIT_H

#include <stddef.h>

struct cli;
struct client;
struct failure;
struct job_slot;

struct jobwait {
	struct client *client;
	const char *app;
	struct job_slot *slots; /* that are not drained */
	size_t len;
};

/* Notes the job's earlier runs. Call this before starting it. ret borrows client and app. Returns 0, or -1
 * with f. Call jobwait_done() in either case. */
int jobwait_init(const struct cli *cli, struct client *client, const char *app, struct jobwait *ret,
    struct failure *f);
/* Returns 0 once all workers of the run have succeeded. Returns -1 with f if one has failed for good or was
 * stopped, or if the wait was cut short. */
int jobwait_finish(const struct cli *cli, struct jobwait *w, struct failure *f);
void jobwait_done(struct jobwait *w);

#endif
