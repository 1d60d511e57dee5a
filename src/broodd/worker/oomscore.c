/*
 * oomscore: writes /proc/PID/oom_score_adj. Raising a score and lowering it back need no privilege, but
 * the file belongs to root once its process is no longer dumpable (proc(5)).
 */
#include "broodd/worker/oomscore.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "broodd/core/action.h"
#include "broodd/loop/tell.h"
#include "broodd/worker/mark.h"
#include "broodd/worker/process.h"
#include "lib/linux/proc.h"
#include "lib/util/procfs.h"

#define SCORE_FILE    "oom_score_adj"
#define SCORE_HIGHEST "1000\n"
#define PIDS_MAX      8192
#define PASSES_MAX    8

struct change {
	const char *from, *to;
	bool has_changed; /* some process, in this pass */
	int error; /* a negative errno, or 0 */
};

static void
change_process(struct change *c, pid_t pid)
{
	char score[16];
	int r;

	if (procfs_read(pid, SCORE_FILE, score, sizeof(score)) <= 0 || strcmp(score, c->from) != 0)
		return;
	r = procfs_write(pid, SCORE_FILE, c->to);
	if (r == 0)
		c->has_changed = true;
	else if (proc_rss_bytes(pid) > 0) /* otherwise it has exited */
		c->error = r;
}

static void
change_tree(struct change *c, pid_t pid)
{
	pid_t pids[PIDS_MAX];

	change_process(c, pid);
	for (int n = proc_descendants(pid, pids, PIDS_MAX); n > 0; n--)
		change_process(c, pids[n - 1]);
}

/* Returns true if a child of the master is an orphan that descends from the worker. */
static bool
is_of_worker(struct loop *l, pid_t child, const struct action *a)
{
	struct mark mark;

	if (procs_is_worker(l, child))
		return false;
	return getsid(child) == a->pid ||
	       (mark_read(l, child, &mark) && mark.is_of_instance && mark.worker == a->worker);
}

void
oomscore_apply(struct loop *l, const struct action *a)
{
	const struct log_who who = {.app = a->app, .slot = a->slot, .pid = a->pid};
	bool raises = a->oom_score.is_expendable;
	char usual[16] = "";
	struct change c = {raises ? usual : SCORE_HIGHEST, raises ? SCORE_HIGHEST : usual, true, 0};
	pid_t children[PIDS_MAX];
	ssize_t len = procfs_read(PROCFS_SELF, SCORE_FILE, usual, sizeof(usual));

	if (len < 0)
		c.error = (int)len;
	/* A process that is forked during a pass may still inherit the old score. */
	for (int pass = 0; len > 0 && c.has_changed && pass < PASSES_MAX; pass++) {
		c.has_changed = false;
		change_tree(&c, a->pid);
		for (int n = proc_children(children, PIDS_MAX); n > 0; n--)
			if (is_of_worker(l, children[n - 1], a))
				change_tree(&c, children[n - 1]);
	}
	if (c.error < 0 && !raises)
		tell(l, LOG_LEVEL_WARN, "priority_refused", &who,
		    "remains the OOM killer's first choice, because its score cannot be restored: "
		    "%s; to prevent this, set oom_score_adj",
		    strerror(-c.error));
}
