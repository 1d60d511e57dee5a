/*
 * shellchild: recognizes `sh -c` by its command line in /proc, and signals its children.
 */
#include "broodd/worker/shellchild.h"

#include <signal.h>
#include <string.h>

#include "lib/util/procfs.h"
#include "lib/util/words.h"
#include "lib/cmdline/classify.h"
#include "lib/linux/proc.h"

#define CHILDREN_MAX 16

/* A trap may forward the signal, and some programs take a second one as a request to exit at once. */
static bool
is_plain_shell(pid_t pid)
{
	char line[4096];
	size_t name_size;
	ssize_t len;

	len = procfs_read(pid, "cmdline", line, sizeof(line));
	if (len <= 0)
		return false;
	name_size = strlen(line) + 1;
	return name_size + sizeof("-c") < (size_t)len && classify_program(line) == PROGRAM_SHELL &&
	       strcmp(line + name_size, "-c") == 0 &&
	       !strstr(line + name_size + sizeof("-c"), "trap");
}

static void
interrupt_children(pid_t shell)
{
	pid_t children[CHILDREN_MAX];
	int n = is_plain_shell(shell) ? proc_children_of(shell, 0, children, CHILDREN_MAX) : 0;

	for (int i = 0; i < n; i++)
		(void)kill(children[i], SIGINT); /* it may have exited */
}

void
shellchild_interrupt(pid_t pid, bool is_wrapper)
{
	pid_t shells[CHILDREN_MAX] = {pid};
	int n = is_wrapper ? proc_children_of(pid, 0, shells, CHILDREN_MAX) : 1;

	for (int i = 0; i < n; i++)
		interrupt_children(shells[i]);
}

/* npm replaces its command line with a title such as "npm run serve". */
static bool
is_script_runner(pid_t pid)
{
	char line[4096];
	ssize_t len = procfs_read(pid, "cmdline", line, sizeof(line));

	return len > 0 && (word_begins(line, "npm ") ||
	                      memmem(line, (size_t)len, "/cross-env", sizeof("/cross-env")));
}

pid_t
shellchild_find_program(pid_t runner)
{
	pid_t pid = runner, children[CHILDREN_MAX];

	while ((pid == runner || is_plain_shell(pid) || is_script_runner(pid)) &&
	       proc_children_of(pid, 0, children, CHILDREN_MAX) == 1)
		pid = children[0];
	return pid;
}
