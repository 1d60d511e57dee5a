/*
 * wrapped: finds the Node processes of a worker, and signals the preload script in them.
 */
#include "broodd/balance/wrapped.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/linux/proc.h"
#include "lib/cmdline/nodewords.h"
#include "lib/util/loopwatch.h"

/* Other runtimes catch SIGURG for their own purposes, as Go does, and never remove the handler. */
static bool
runs_node(pid_t pid)
{
	char link[64], path[PATH_MAX], *deleted;
	ssize_t len;

	(void)snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
	len = readlink(link, path, sizeof(path) - 1);
	if (len <= 0)
		return false;
	path[len] = '\0';
	deleted = strstr(path, " (deleted)"); /* Node was upgraded meanwhile */
	if (deleted)
		*deleted = '\0';
	return nodewords_is_node(path);
}

void
wrapped_drain(struct wrapped *ret, pid_t pid)
{
	pid_t tree[WRAPPED_MAX] = {pid};
	int n = proc_descendants(pid, tree + 1, WRAPPED_MAX - 1);
	size_t len = n > 0 ? 1 + (size_t)n : 1;

	ret->len = 0;
	for (size_t i = 0; i < len; i++)
		if (runs_node(tree[i]) && proc_has_handler(tree[i], SIGURG) &&
		    kill(tree[i], SIGURG) == 0)
			ret->pids[ret->len++] = tree[i];
}

bool
wrapped_is_drained(struct wrapped *x)
{
	while (x->len > 0 && (!proc_has_handler(x->pids[x->len - 1], SIGURG) ||
	                         proc_has_ended(x->pids[x->len - 1])))
		x->len--;
	return x->len == 0;
}

bool
wrapped_stop_accepting(pid_t pid, int number)
{
	return runs_node(pid) && proc_has_handler(pid, LOOPWATCH_STOP_ACCEPTING) &&
	       sigqueue(pid, LOOPWATCH_STOP_ACCEPTING, (union sigval){.sival_int = number}) == 0;
}
