/*
 * inspect: the ways in which brood-stack learns where one process is. Each fills in a struct inspection.
 *
 * This program runs outside the worker's sandbox, perhaps as root, and the worker may be hostile. So
 * nothing that the process reports, or shows in /proc, may select a program to run or a file to open.
 */
#ifndef BROOD_STACK_INSPECT_H
#define BROOD_STACK_INSPECT_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/proto/threaddump.h"
#include "lib/util/str.h"

#define INSPECT_OUTPUT_MAX (8 * 1024 * 1024)

struct inspection {
	pid_t pid;
	uint64_t since_us; /* asks for the stack of a block since then; 0 = for the current one */
	uint64_t deadline_us; /* as clock_now_us() */
	bool may_pause; /* a tool may stop the process for a moment */
	int output_fd; /* of a sandboxed worker: the file to which the master copies its output; or -1 */
	char runtime[16];
	char state[16]; /* as loopwatch says; "" for other processes */
	bool serves; /* likewise */
	struct threaddump dump;
	struct str note; /* why there are no frames, and what to do about it */
};

/* agent.c: asks the loopwatch thread of Node.js or libbrood. Returns false if there is none. */
bool inspect_with_agent(struct inspection *in);
/* agent.c: returns true if the process has such a thread. */
bool inspect_has_agent(pid_t pid);
/* agent.c: has that thread send the master a socket to its recorder. Returns 0 or a negative errno. */
int inspect_ask_for_socket(const struct inspection *in, bool may_snapshot);
/* recorder.c: picks the app's process among family[0..len), unless in.pid names one, and asks it for such a socket.
 * Returns the member "process" of the method "record", or NULL if there is no such process. */
json_t *inspect_recorder(struct inspection in, const pid_t *family, size_t len, bool may_snapshot);
/* tools.c: returns "node", "python", "ruby", "jvm", "go" or "native". */
const char *inspect_runtime(pid_t pid);
/* tools.c: finds out the runtime, and uses the mechanism or tool for it. */
void inspect_with_tools(struct inspection *in);
/* jvm.c: gets a thread dump from HotSpot. */
void inspect_jvm(struct inspection *in);

/* tools.c: runs a program from PATH. Returns its exit code, 127 if it is missing, or a negative errno.
 * Unless it has to trace the process, it runs as that process's user, and cannot write or connect. */
int inspect_run(const struct inspection *in, const char *const *argv, bool traces,
    struct str *output, struct str *errors);
/* tools.c: if this process is root, takes the user and group of process pid: as its effective IDs
 * until it is called with getpid(), or for good. Returns false on failure. */
bool inspect_act_as(pid_t pid, bool for_good);
/* tools.c: parses a whole dump into in->dump. */
void inspect_feed(struct inspection *in, const char *dump);

/* kernelwait.c: adds "syscall", "target" and "wchan" to process, for a thread that is waiting in the kernel.
 * With tid 0 it picks a thread that waits for a file or socket, or else the main one. known_call is the
 * content of /proc/PID/syscall for use if that file cannot be read, or "". With is_blocked (its event loop is not
 * idle), epoll_wait(2) means that the process is waiting for its child. Returns true if the target is a file or a
 * network socket, rather than a pipe or a child. */
bool kernelwait_add(json_t *process, pid_t pid, pid_t tid, const char *known_call, bool is_blocked);

#endif
