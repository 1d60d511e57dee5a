/*
 * savejob: runs `broodd --save` (saver.h), so that the master never waits for the disk.
 */
#ifndef BROOD_BROODD_SAVEJOB_H
#define BROOD_BROODD_SAVEJOB_H

struct loop;
struct str;
struct tracked;

/* Called when the process has ended, and the job is idle again. failure is NULL if the text was saved. */
typedef void (*savejob_fn)(void *arg, const char *failure);

/* The owner sets on_done and arg, and leaves the rest zero. */
struct savejob {
	savejob_fn on_done;
	void *arg;
	struct tracked *child; /* NULL while the job is idle */
	int said_fd; /* the child's standard error */
	int exit_code; /* of the child, for on_done; -1 if it was killed */
};

/* Starts an idle job that saves a copy of text under name. Returns 0 or a negative errno. */
int savejob_start(struct loop *l, struct savejob *job, const char *name, const struct str *text);
bool savejob_is_running(const struct savejob *job);
/* Blocks until the job is idle. Does not call on_done, so the outcome is unknown. */
void savejob_wait(struct savejob *job);

#endif
