/*
 * spawn: fork and exec of a worker, with everything that happens in the child between the two.
 *
 * The parent prepares all strings and numbers; the child makes only async-signal-safe system
 * calls, in this order, and reports the stage at which one failed with its errno through a
 * close-on-exec pipe:
 *   signal dispositions 1..64 to default; new session (with a terminal as descriptor 0, the child
 *   leads only a process group in it); rlimits; oom_score_adj; nice; affinity;
 *   umask; PDEATHSIG; chroot-free directory change comes after the ids; setgroups, setgid,
 *   setuid, each verified; no_new_privs; the trap for bind() and listen(), before the ids change where
 *   that takes privilege; PDEATHSIG again (setuid clears it) and the parent
 *   check; chdir; the sandbox; own pid into LISTEN_PID; descriptors 0..n-1 and nothing else; signal mask;
 *   execve.
 * Exit codes when exec did not happen: 127 not found, 126 not runnable, 125 anything before.
 * uv_spawn is not used: it drops groups, resets signals 1-31 only, leaks descriptors and falls
 * back to a shell.
 */
#ifndef BROOD_SYS_SPAWN_H
#define BROOD_SYS_SPAWN_H

#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum spawn_stage {
	SPAWN_STAGE_NONE,
	SPAWN_STAGE_FORK,
	SPAWN_STAGE_SIGNALS,
	SPAWN_STAGE_SESSION,
	SPAWN_STAGE_LIMITS,
	SPAWN_STAGE_OOM_SCORE,
	SPAWN_STAGE_NICE,
	SPAWN_STAGE_AFFINITY,
	SPAWN_STAGE_GROUPS,
	SPAWN_STAGE_USER,
	SPAWN_STAGE_PRIVILEGES,
	SPAWN_STAGE_TRAP,
	SPAWN_STAGE_PARENT,
	SPAWN_STAGE_DIRECTORY,
	SPAWN_STAGE_DESCRIPTORS,
	SPAWN_STAGE_EXEC,
	SPAWN_STAGE_SANDBOX, /* last, since a child may report its stage to a newer master */
	SPAWN_STAGE_MAX,
};

/* A tag is the child's soft limit of real-time CPU time in microseconds. From this value on, which is 146,000
 * years, the limit has no effect. */
#define SPAWN_TAG_LEAST (UINT64_C(1) << 62)

/* Opens the gate of a child (spawn_spec.is_gated). It is harmless once the program is running, so it can be sent
 * again when in doubt. */
#define SPAWN_GATE_SIGNAL SIGCONT
#define SPAWN_GATE_S      120

typedef int (*spawn_hand_over_fn)(int socket, void *word, int trap_fd);

struct spawn_spec {
	const char *path;		/* program, absolute or with a slash */
	char *const *argv;
	char *const *envp;
	/* Each points into envp, behind a name such as "LISTEN_PID=", with 11 bytes of room: the
	 * child writes its own pid there. Or NULL. */
	char *listen_pid, *watchdog_pid;
	const char *directory;		/* NULL = stay */
	bool change_user;
	uid_t uid;
	gid_t gid;
	const gid_t *groups;
	int groups_len;
	int group_fd;			/* of cgroup_make(); 0 = none */
	int cpu_group_fd;		/* the same in the version 1 hierarchy of the CPU controller */
	int umask;			/* -1 = inherited */
	uint64_t limit_nofile;		/* UINT64_MAX = nofile_soft of the master at its start */
	bool nofile_is_least; /* limit_nofile only raises, and leaves the hard limit alone */
	uint64_t limit_core;		/* UINT64_MAX = inherited, UINT64_MAX - 1 = unlimited */
	uint64_t tag; /* at least SPAWN_TAG_LEAST; see proc_tag(); 0 = inherited */
	int nice;			/* INT_MIN = inherited */
	int oom_score_adj;		/* INT_MIN = inherited */
	bool set_affinity;
	cpu_set_t affinity;
	bool no_new_privs;
	bool is_confined;		/* see confine_self() */
	int ruleset_fd;			/* its argument */
	bool ignore_sigpipe; /* the program starts with SIGPIPE ignored */
	/* The child waits for SPAWN_GATE_SIGNAL just before execve(), and fails with ETIMEDOUT after SPAWN_GATE_S. */
	bool is_gated;
	int death_signal;		/* PR_SET_PDEATHSIG, 0 = none */
	/* If this is set, bind() and listen() of the child are trapped (lib/spawn/trap.h). The function
	 * passes on trap_fd, the descriptor that receives the calls, or a negative errno if they
	 * can't be trapped, with the word, by the socket. It runs in the child, so it must be
	 * async-signal-safe. It returns 0, or a positive errno if the program must not be executed. */
	spawn_hand_over_fn hand_over;
	unsigned traps; /* see trap_install() */
	int hand_over_socket;
	void *hand_over_word;
	size_t hand_over_len;		/* of the word; a multiple of 8 */
	const int *fds;			/* fds[i] becomes descriptor i of the child; no gaps */
	int fds_len;
};

struct spawn_result {
	pid_t pid;
	int status_fd;			/* read end, non-blocking, close-on-exec: EOF = exec done,
					 * else one struct spawn_failure */
};

struct str;

struct spawn_failure {
	int stage;			/* enum spawn_stage */
	int error;			/* errno */
};

/* Raises the soft limit of descriptors to the hard one and remembers the old soft limit, which
 * workers get back. Call once, first thing. */
void spawn_raise_nofile(void);

/* The soft limit that workers get, UINT64_MAX if spawn_raise_nofile() has changed nothing. A program that is
 * executed in place of this one sets it, since it finds the raised limit. */
uint64_t spawn_get_nofile(void);
void spawn_set_nofile(uint64_t soft);

/* Return the limit that a worker gets: less than wanted if the hard limit of this process is lower and it may
 * not raise it. */
uint64_t spawn_fit_nofile(uint64_t wanted);
uint64_t spawn_fit_core(uint64_t wanted);
/* Return false if this process has no right to set the value. Its workers then keep the value of this
 * process. */
bool spawn_may_set_nice(int nice);
bool spawn_may_set_oom_score(int adj);

/* Takes away the tag that this process inherited, so that it and its children do not count as what a worker of another
 * master has left behind. */
void spawn_drop_tag(void);

/* Names the signals whose actions this process may have changed. Children then reset only these. Without this
 * call they reset all. */
void spawn_set_signals(const sigset_t *changed);

/* 0 and *ret filled, or a negative errno of pipe2/fork (nothing left behind). Blocks all
 * signals across the fork; the child sees none of the parent's handlers run. */
int spawn_process(const struct spawn_spec *spec, struct spawn_result *ret);

/* For helpers/forkserver/forkserver.c: the pipe behind spawn_result.status_fd, whose end [1] belongs to the child. Returns 0 or a
 * negative errno. */
int spawn_open_status(int ret[2]);
/* For helpers/forkserver/forkserver.c: starts the child as a child of this process's parent. Returns its pid or a negative errno. */
pid_t spawn_sibling(const struct spawn_spec *spec, int status_fd);

/* Returns what starts a program that inherits everything but its descriptors: fds[] become 0 to fds_len - 1. */
struct spawn_spec spawn_plain(const char *path, char *const *argv, char *const *envp, const int *fds,
    int fds_len);

/* Executes the master's own program again, as a helper with other arguments. fds[] becomes its standard
 * streams; everything else is inherited. Returns as spawn_process(). */
int spawn_helper(
    char *const *argv, char *const *envp, const int fds[3], struct spawn_result *ret);

/* Reads the status pipe once. 1: exec succeeded (EOF). 0: nothing yet. -1: *ret_failure has
 * stage and errno. Does not close. */
int spawn_read_status(int status_fd, struct spawn_failure *ret_failure);

/* Appends how a program ended: "signal 9", "exit 1", or why it could not be started. status_fd: of
 * spawn_process(). */
void spawn_add_end(struct str *out, int status_fd, int wait_status);

/* "exec", "change to the directory", ... for "could not <stage>: No such file". */
const char *spawn_stage_to_string(int stage);
/* Exit code that goes with a failure: 125, 126 or 127. */
int spawn_failure_exit_code(const struct spawn_failure *f);
/* Failure that time may heal (EAGAIN, ENOMEM, EMFILE, ENFILE of fork, pipe and the like). */
bool spawn_errno_is_transient(int error);

/* These functions find `command` as execvp() would in `directory` (NULL: the current one): a
 * regular file that we may execute. path_list is the value of PATH, or NULL for a default. They
 * return 0 with *ret_path (malloc), or -ENOENT, -EACCES, -EISDIR and the like.
 *
 * spawn_locate() returns what that process would pass to execve(), and what a script sees as $0.
 * spawn_find() returns the same with `directory` before a relative path.
 * spawn_resolve() returns the real path. Use it to inspect a program, never to execute one. */
int spawn_locate(const char *command, const char *directory, const char *path_list, char **ret_path);
int spawn_find(const char *command, const char *directory, const char *path_list, char **ret_path);
int spawn_resolve(const char *command, const char *directory, const char *path_list, char **ret_path);

#endif
