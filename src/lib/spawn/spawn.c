/*
 * spawn: see spawn.h for the order of steps and why it is that one.
 *
 * Everything named child_* runs between fork and exec: system calls and plain memory, no malloc,
 * no stdio, no locks. A child_ function returns 0 or an errno (positive); child_run() turns that
 * into the record the parent reads. Nothing here knows what a worker is.
 */
#include "lib/spawn/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/procfs.h"
#include "lib/util/str.h"
#include "lib/linux/confine.h"
#include "lib/linux/proc.h"
#include "lib/spawn/trap.h"

#define SIGNAL_LAST  64
#define SIGNAL_GLIBC 32 /* this one and the next are glibc's own */
#define GATE_BIT     (UINT64_C(1) << (SPAWN_GATE_SIGNAL - 1))

/* What the parent works out for the child beyond the specification itself. */
struct plan {
	const struct spawn_spec *spec;
	int *sources; /* scratch copy of spec->fds that the child may change */
	int status_fd;
	pid_t parent;
	bool has_terminal; /* see fork_through_leader() */
	char oom_score[16];
};

static rlim_t nofile_soft;
static bool nofile_raised;
static uint64_t changed_signals = UINT64_MAX; /* bit 0: signal 1 */

void
spawn_raise_nofile(void)
{
	struct rlimit limit;

	if (nofile_raised || getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	nofile_soft = limit.rlim_cur;
	limit.rlim_cur = limit.rlim_max;
	nofile_raised = setrlimit(RLIMIT_NOFILE, &limit) == 0;
}

uint64_t
spawn_get_nofile(void)
{
	return nofile_raised ? nofile_soft : UINT64_MAX;
}

void
spawn_set_nofile(uint64_t soft)
{
	nofile_raised = soft != UINT64_MAX;
	nofile_soft = (rlim_t)soft;
}

static rlim_t
core_limit(uint64_t limit)
{
	return limit == UINT64_MAX - 1 ? RLIM_INFINITY : (rlim_t)limit;
}

/* Returns what a child gets if it wants that limit. Only an attempt shows whether the kernel allows more than
 * the hard limit. */
static rlim_t
fit_limit(int resource, rlim_t wanted)
{
	struct rlimit own, more;

	if (getrlimit(resource, &own) < 0 || wanted <= own.rlim_max)
		return wanted;
	more = (struct rlimit){.rlim_cur = own.rlim_cur, .rlim_max = wanted};
	if (setrlimit(resource, &more) < 0)
		return own.rlim_max;
	(void)setrlimit(resource, &own);
	return wanted;
}

uint64_t
spawn_fit_nofile(uint64_t wanted)
{
	return fit_limit(RLIMIT_NOFILE, (rlim_t)wanted);
}

uint64_t
spawn_fit_core(uint64_t wanted)
{
	rlim_t limit = core_limit(wanted), fit = fit_limit(RLIMIT_CORE, limit);

	return fit == limit ? wanted : fit;
}

bool
spawn_may_set_nice(int nice)
{
	int own = getpriority(PRIO_PROCESS, 0);

	if (nice >= own)
		return true;
	if (setpriority(PRIO_PROCESS, 0, nice) < 0)
		return false;
	(void)setpriority(PRIO_PROCESS, 0, own);
	return true;
}

bool
spawn_may_set_oom_score(int adj)
{
	int fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC);
	char own[16] = "", wanted[16];
	bool may = true;

	if (fd < 0)
		return errno != EACCES;
	(void)snprintf(wanted, sizeof(wanted), "%d", adj);
	if (read(fd, own, sizeof(own) - 1) > 0 && adj < (int)strtol(own, NULL, 10)) {
		may = write(fd, wanted, strlen(wanted)) > 0;
		if (may)
			(void)!write(fd, own, strlen(own));
	}
	(void)close(fd);
	return may;
}

void
spawn_drop_tag(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_RTTIME, &limit) < 0 || limit.rlim_cur < (rlim_t)SPAWN_TAG_LEAST)
		return;
	limit.rlim_cur = limit.rlim_max;
	(void)setrlimit(RLIMIT_RTTIME, &limit);
}

void
spawn_set_signals(const sigset_t *changed)
{
	for (int sig = 1; sig <= SIGNAL_LAST; sig++)
		if (sig != SIGNAL_GLIBC && sig != SIGNAL_GLIBC + 1 && !sigismember(changed, sig))
			changed_signals &= ~(UINT64_C(1) << (sig - 1));
}

/* The raw call, because glibc's sigaction() refuses 32 and 33, which a launcher may have left
 * ignored as well. A kernel sigaction of zeros is SIG_DFL on every architecture. signals: bit 0
 * is signal 1. */
static int
child_reset_signals(uint64_t signals)
{
	unsigned long zeros[16] = {0};

	for (int sig = 1; sig <= SIGNAL_LAST; sig++) {
		if (sig == SIGKILL || sig == SIGSTOP || !(signals >> (sig - 1) & 1))
			continue;
		if (syscall(SYS_rt_sigaction, sig, zeros, NULL, (size_t)SIGNAL_LAST / 8) < 0)
			return errno;
	}
	return 0;
}

/* A process that lacks its tag is still found by its session or its environment, so this can't fail. */
static void
child_set_tag(uint64_t tag)
{
	struct rlimit limit;

	if (tag == 0 || getrlimit(RLIMIT_RTTIME, &limit) < 0 || limit.rlim_max < (rlim_t)tag)
		return;
	limit.rlim_cur = (rlim_t)tag;
	(void)setrlimit(RLIMIT_RTTIME, &limit);
}

/* Sets the soft and the hard limit. A process that may not raise its hard limit gets that one. */
static int
child_set_limit(int resource, rlim_t wanted)
{
	struct rlimit limit = {.rlim_cur = wanted, .rlim_max = wanted};

	if (setrlimit(resource, &limit) == 0)
		return 0;
	if (errno != EPERM || getrlimit(resource, &limit) < 0)
		return errno;
	limit.rlim_cur = limit.rlim_max;
	return setrlimit(resource, &limit) < 0 ? errno : 0;
}

/* The final limit of descriptors comes only once they are in place (child_lower_nofile): the
 * master may hold more of them than the worker may have. What needs privilege, raising the hard
 * limit, is done here, while there is some. */
static int
child_set_limits(const struct spawn_spec *spec)
{
	struct rlimit limit;
	int error;

	child_set_tag(spec->tag);
	if (spec->limit_core != UINT64_MAX &&
	    (error = child_set_limit(RLIMIT_CORE, core_limit(spec->limit_core))) != 0)
		return error;
	if (spec->limit_nofile == UINT64_MAX)
		return 0;
	if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return errno;
	if ((rlim_t)spec->limit_nofile <= limit.rlim_max)
		return 0;
	return child_set_limit(RLIMIT_NOFILE, (rlim_t)spec->limit_nofile);
}

static int
child_lower_nofile(const struct spawn_spec *spec)
{
	struct rlimit limit;

	if (spec->nofile_is_least) {
		if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
			return errno;
		if (nofile_raised)
			limit.rlim_cur = nofile_soft;
		if (limit.rlim_cur < (rlim_t)spec->limit_nofile)
			limit.rlim_cur = (rlim_t)spec->limit_nofile;
		if (limit.rlim_cur > limit.rlim_max)
			limit.rlim_cur = limit.rlim_max;
	} else if (spec->limit_nofile != UINT64_MAX) {
		return child_set_limit(RLIMIT_NOFILE, (rlim_t)spec->limit_nofile);
	} else if (nofile_raised) {
		if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
			return errno;
		limit.rlim_cur = nofile_soft;
	} else {
		return 0;
	}
	return setrlimit(RLIMIT_NOFILE, &limit) < 0 ? errno : 0;
}

static int
child_set_oom_score(const char *text)
{
	int fd, error = 0;

	if (text[0] == '\0')
		return 0;
	fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	if (write(fd, text, strlen(text)) < 0)
		error = errno;
	(void)close(fd);
	return error;
}

/* With autogrouping (sched(7)), sessions share the CPU according to a nice value of their own. Without
 * CAP_SYS_ADMIN, the kernel accepts only one change every 100 ms, from all processes together. */
static void
child_set_session_nice(int nice)
{
	const char text[] = {nice < 0 ? '-' : '+', (char)('0' + abs(nice) / 10), (char)('0' + abs(nice) % 10)};
	int fd = open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	for (int i = 0; i < 50 && write(fd, text, sizeof(text)) < 0 && errno == EAGAIN; i++)
		(void)poll(NULL, 0, 50);
	(void)close(fd);
}

static int
child_set_groups(const struct spawn_spec *spec)
{
	gid_t real, effective, saved;

	if (setgroups((size_t)spec->groups_len, spec->groups) < 0)
		return errno;
	if (getgroups(0, NULL) != spec->groups_len)
		return EPERM;
	if (setresgid(spec->gid, spec->gid, spec->gid) < 0)
		return errno;
	if (getresgid(&real, &effective, &saved) < 0)
		return errno;
	return real == spec->gid && effective == spec->gid && saved == spec->gid ? 0 : EPERM;
}

/* A setuid() that reports success and leaves a way back is the classic hole (X3), so the way
 * back is tried. */
static int
child_set_user(const struct spawn_spec *spec)
{
	uid_t real, effective, saved;

	if (setresuid(spec->uid, spec->uid, spec->uid) < 0)
		return errno;
	if (getresuid(&real, &effective, &saved) < 0)
		return errno;
	if (real != spec->uid || effective != spec->uid || saved != spec->uid)
		return EPERM;
	if (spec->uid != 0 && setuid(0) == 0)
		return EPERM;
	return 0;
}

/* A parent that died before the prctl took effect sends nothing (M3), so look again after. With
 * pid 1 as the parent of a namespace the comparison holds too: it cannot be replaced. */
static int
child_watch_parent(const struct plan *plan)
{
	int sig = plan->spec->death_signal;

	if (sig == 0)
		return 0;
	if (prctl(PR_SET_PDEATHSIG, (unsigned long)sig, 0UL, 0UL, 0UL) < 0)
		return errno;
	return getppid() == plan->parent ? 0 : ESRCH;
}

/* No stdio between fork and exec. */
static void
child_write_pid(char *at)
{
	char digits[12];
	pid_t pid = getpid();
	int n = 0;

	do {
		digits[n++] = (char)('0' + pid % 10);
		pid /= 10;
	} while (pid > 0);
	while (n > 0)
		*at++ = digits[--n];
	*at = '\0';
}

/* Closes everything from first on that /proc/self/fd lists. Close-on-exec would be too late for a
 * gated child, whose copy of a socket would hide the master's death. Returns 0 or an errno. */
static int
child_close_listed(unsigned first)
{
	struct procfs fds;
	int fd = procfs_open(&fds, PROCFS_SELF, "fd");

	if (fd < 0)
		return -fd;
	while ((fd = procfs_next_entry(&fds)) >= 0)
		if ((unsigned)fd >= first && fd != fds.fd)
			(void)close(fd);
	procfs_close(&fds);
	return fd == -ENOENT ? 0 : EIO;
}

/* Old kernels have no close_range and seccomp filters refuse what they do not know (X7). */
static int
child_close_from(unsigned first)
{
	struct rlimit limit;

	if (syscall(__NR_close_range, first, ~0U, 0U) == 0)
		return 0;
	if (child_close_listed(first) == 0)
		return 0;
	if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return errno;
	for (rlim_t fd = first; fd < limit.rlim_cur; fd++)
		(void)close((int)fd);
	return 0;
}

/* Sources may lie where targets will be, so those are first moved out of the way. The status
 * pipe ends up right behind the last target, and everything above it goes. O_NONBLOCK is left
 * alone throughout: it belongs to the description that the master shares. */
static int
child_place_descriptors(struct plan *plan)
{
	int n = plan->spec->fds_len, *sources = plan->sources;

	if (plan->status_fd < n) {
		plan->status_fd = fcntl(plan->status_fd, F_DUPFD_CLOEXEC, n);
		if (plan->status_fd < 0)
			return errno;
	}
	for (int i = 0; i < n; i++) {
		if (sources[i] < 0 || sources[i] >= n)
			continue;
		sources[i] = fcntl(sources[i], F_DUPFD_CLOEXEC, n);
		if (sources[i] < 0)
			return errno;
	}
	for (int i = 0; i < n; i++) {
		if (sources[i] < 0)
			(void)close(i);
		else if (dup2(sources[i], i) < 0)
			return errno;
	}
	if (plan->status_fd != n) {
		if (dup3(plan->status_fd, n, O_CLOEXEC) < 0)
			return errno;
		plan->status_fd = n;
	}
	return child_close_from((unsigned)n + 1);
}

/* Session, limits and scheduling: what is best done while the master's rights are still there. A worker runs
 * without a priority that the master may not give it. */
static int
child_prepare(struct plan *plan, int *stage)
{
	const struct spawn_spec *spec = plan->spec;
	int error;

	*stage = SPAWN_STAGE_SIGNALS;
	/* Resetting the gate's signal would discard it if it is already pending. */
	if ((error = child_reset_signals(changed_signals & ~(spec->is_gated ? GATE_BIT : 0))) != 0)
		return error;
	if (spec->ignore_sigpipe)
		(void)sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	*stage = SPAWN_STAGE_SESSION;
	if ((plan->has_terminal ? setpgid(0, 0) : setsid()) < 0)
		return errno;
	if (spec->group_fd > 0)
		(void)!write(spec->group_fd, "0", 1); /* it can go on without a group of its own */
	if (spec->cpu_group_fd > 0)
		(void)!write(spec->cpu_group_fd, "0", 1);
	*stage = SPAWN_STAGE_LIMITS;
	if ((error = child_set_limits(spec)) != 0)
		return error;
	*stage = SPAWN_STAGE_OOM_SCORE;
	error = child_set_oom_score(plan->oom_score);
	if (error != 0 && error != EACCES && error != EPERM)
		return error;
	*stage = SPAWN_STAGE_NICE;
	if (spec->nice != INT_MIN && setpriority(PRIO_PROCESS, 0, spec->nice) < 0 &&
	    errno != EACCES && errno != EPERM)
		return errno;
	if (spec->nice != INT_MIN)
		child_set_session_nice(spec->nice);
	*stage = SPAWN_STAGE_AFFINITY;
	if (spec->set_affinity && sched_setaffinity(0, sizeof(cpu_set_t), &spec->affinity) < 0)
		return errno;
	if (spec->umask >= 0)
		(void)umask((mode_t)spec->umask);
	*stage = SPAWN_STAGE_PARENT;
	return child_watch_parent(plan);
}

/* Rights away, and then what must be done with the worker's rights only. */
static int
child_drop(struct plan *plan, int *stage)
{
	const struct spawn_spec *spec = plan->spec;
	/* With CAP_SYS_ADMIN the trap needs no no_new_privs. Without both the kernel refuses it,
	 * and the child tries again below. */
	int error, trap_fd = spec->hand_over ? trap_install(spec->traps) : -1;

	if (spec->change_user) {
		*stage = SPAWN_STAGE_GROUPS;
		if ((error = child_set_groups(spec)) != 0)
			return error;
		*stage = SPAWN_STAGE_USER;
		if ((error = child_set_user(spec)) != 0)
			return error;
	}
	*stage = SPAWN_STAGE_PRIVILEGES;
	if (spec->no_new_privs && prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) < 0)
		return errno;
	*stage = SPAWN_STAGE_TRAP;
	if (trap_fd == -EACCES && spec->no_new_privs)
		trap_fd = trap_install(spec->traps);
	if (spec->hand_over &&
	    (error = spec->hand_over(spec->hand_over_socket, spec->hand_over_word, trap_fd)) != 0)
		return error;
	*stage = SPAWN_STAGE_PARENT;
	if ((error = child_watch_parent(plan)) != 0)
		return error;
	*stage = SPAWN_STAGE_DIRECTORY;
	if (spec->directory && chdir(spec->directory) < 0)
		return errno;
	*stage = SPAWN_STAGE_SANDBOX;
	if (spec->is_confined && (error = confine_self(spec->ruleset_fd)) != 0)
		return -error;
	*stage = SPAWN_STAGE_DESCRIPTORS;
	if ((error = child_place_descriptors(plan)) != 0)
		return error;
	*stage = SPAWN_STAGE_LIMITS;
	return child_lower_nofile(spec);
}

/* All signals have been blocked since the fork, so one that arrived early is still pending. */
static int
child_await_gate(void)
{
	const struct timespec limit = {.tv_sec = SPAWN_GATE_S};
	sigset_t gate;

	(void)sigemptyset(&gate);
	(void)sigaddset(&gate, SPAWN_GATE_SIGNAL);
	while (sigtimedwait(&gate, NULL, &limit) < 0)
		if (errno != EINTR)
			return ETIMEDOUT;
	return child_reset_signals(changed_signals & GATE_BIT);
}

static int
child_exec(const struct spawn_spec *spec, int *stage)
{
	sigset_t none;
	int error;

	*stage = SPAWN_STAGE_PARENT;
	if (spec->is_gated && (error = child_await_gate()) != 0)
		return error;
	if (spec->listen_pid)
		child_write_pid(spec->listen_pid);
	if (spec->watchdog_pid)
		child_write_pid(spec->watchdog_pid);
	*stage = SPAWN_STAGE_SIGNALS;
	(void)sigemptyset(&none);
	if (sigprocmask(SIG_SETMASK, &none, NULL) < 0)
		return errno;
	*stage = SPAWN_STAGE_EXEC;
	(void)execve(spec->path, spec->argv, spec->envp);
	return errno;
}

static void __attribute__((noreturn)) child_run(struct plan *plan)
{
	struct spawn_failure failure = {.stage = SPAWN_STAGE_NONE};

	failure.error = child_prepare(plan, &failure.stage);
	if (failure.error == 0)
		failure.error = child_drop(plan, &failure.stage);
	if (failure.error == 0)
		failure.error = child_exec(plan->spec, &failure.stage);
	/* Shorter than PIPE_BUF, so the parent sees all of it or nothing. Nobody is there to tell
	 * when it fails. */
	if (write(plan->status_fd, &failure, sizeof(failure)) < 0)
		_exit(125);
	_exit(spawn_failure_exit_code(&failure));
}

static int
plan_init(struct plan *plan, const struct spawn_spec *spec)
{
	*plan = (struct plan){.spec = spec, .status_fd = -1};
	if (spec->oom_score_adj != INT_MIN)
		(void)snprintf(plan->oom_score, sizeof(plan->oom_score), "%d", spec->oom_score_adj);
	if (spec->fds_len == 0)
		return 0;
	plan->has_terminal = isatty(spec->fds[0]);
	plan->sources = mem_alloc((size_t)spec->fds_len * sizeof(int));
	if (!plan->sources)
		return -ENOMEM;
	memcpy(plan->sources, spec->fds, (size_t)spec->fds_len * sizeof(int));
	return 0;
}

/* fork() with the flags of clone(2). Returns 0 in the child, and its pid or a negative errno in the caller. */
static pid_t
fork_with(int flags)
{
	pid_t pid;

	if (flags != 0)
#ifdef __s390__ /* the stack comes first */
		pid = (pid_t)syscall(SYS_clone, 0, flags | SIGCHLD, 0, 0, 0);
#else
		pid = (pid_t)syscall(SYS_clone, flags | SIGCHLD, 0, 0, 0, 0);
#endif
	else
		pid = fork();
	return pid < 0 ? -errno : pid;
}

/* Like fork_with(), but the child is in a new session that it does not lead. A leader that opens a terminal, as
 * bash does, makes it the controlling terminal, and its exit then kills its children with SIGHUP. So an
 * intermediate process starts the session, forks the child as its own sibling, and exits. CLONE_VFORK suspends
 * the caller until then. */
static pid_t
fork_through_leader(int flags)
{
	pid_t *result =
	    mmap(NULL, sizeof(*result), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t leader, pid;

	if (result == MAP_FAILED)
		return -errno;
	*result = -ECHILD;
	leader = fork_with(flags | CLONE_VFORK);
	if (leader == 0) {
		pid = setsid() < 0 ? -errno : fork_with(CLONE_PARENT);
		if (pid == 0)
			return 0;
		*result = pid;
		_exit(0);
	}
	if (leader > 0 && !(flags & CLONE_PARENT))
		(void)waitpid(leader, NULL, 0);
	pid = leader < 0 ? leader : *result;
	(void)munmap(result, sizeof(*result));
	return pid;
}

/* With all signals blocked no handler of the parent can run in the child on the descriptors that
 * both share (S1). flags: 0 or CLONE_PARENT. */
static pid_t
fork_blocked(struct plan *plan, int flags)
{
	sigset_t all, old;
	pid_t pid;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &old);
	pid = plan->has_terminal ? fork_through_leader(flags) : fork_with(flags);
	if (pid == 0)
		child_run(plan);
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	return pid;
}

int
spawn_open_status(int ret[2])
{
	int error;

	if (pipe2(ret, O_CLOEXEC) < 0)
		return -errno;
	error = fd_set_nonblocking(ret[0], true);
	if (error < 0) {
		fd_close(&ret[0]);
		fd_close(&ret[1]);
	}
	return error;
}

/* Returns 0 if `count` more copies of fd can be open at once, or a negative errno. */
static int
try_copies(int fd, int count)
{
	int copy, r;

	if (count == 0)
		return 0;
	copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (copy < 0)
		return -errno;
	r = try_copies(fd, count - 1);
	fd_close(&copy);
	return r;
}

/* The child inherits a table of descriptors that may be full, and opens the trap and the copies of
 * child_place_descriptors(). Failing there would look like a broken program instead of a shortage. */
static int
check_room(const struct spawn_spec *spec, int status_fd)
{
	int count = (spec->hand_over != NULL) + (status_fd < spec->fds_len);

	for (int i = 0; i < spec->fds_len; i++)
		count += spec->fds[i] >= 0 && spec->fds[i] < spec->fds_len;
	return try_copies(status_fd, count);
}

static pid_t
start(const struct spawn_spec *spec, int status_fd, pid_t parent, int flags)
{
	struct plan plan;
	pid_t pid = check_room(spec, status_fd);

	if (pid == 0)
		pid = plan_init(&plan, spec);
	if (pid < 0)
		return pid;
	plan.status_fd = status_fd;
	plan.parent = parent;
	pid = fork_blocked(&plan, flags);
	mem_free(plan.sources);
	return pid;
}

pid_t
spawn_sibling(const struct spawn_spec *spec, int status_fd)
{
	return start(spec, status_fd, getppid(), CLONE_PARENT);
}

int
spawn_process(const struct spawn_spec *spec, struct spawn_result *ret)
{
	int status[2], error = spawn_open_status(status);
	pid_t pid;

	if (error < 0)
		return error;
	pid = start(spec, status[1], getpid(), 0);
	fd_close(&status[1]);
	if (pid < 0) {
		fd_close(&status[0]);
		return pid;
	}
	ret->pid = pid;
	ret->status_fd = status[0];
	return 0;
}

struct spawn_spec
spawn_plain(const char *path, char *const *argv, char *const *envp, const int *fds, int fds_len)
{
	return (struct spawn_spec){
	    .path = path,
	    .argv = argv,
	    .envp = envp,
	    .umask = -1,
	    .limit_nofile = UINT64_MAX,
	    .limit_core = UINT64_MAX,
	    .nice = INT_MIN,
	    .oom_score_adj = INT_MIN,
	    .fds = fds,
	    .fds_len = fds_len,
	};
}

int
spawn_helper(char *const *argv, char *const *envp, const int fds[3], struct spawn_result *ret)
{
	struct spawn_spec spec = spawn_plain(proc_self_path(), argv, envp, fds, 3);

	return spawn_process(&spec, ret);
}

int
spawn_read_status(int status_fd, struct spawn_failure *ret_failure)
{
	struct spawn_failure failure;
	ssize_t got = read(status_fd, &failure, sizeof(failure));

	if (got == 0)
		return 1;
	if (got < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (got == (ssize_t)sizeof(failure))
		*ret_failure = failure;
	else
		*ret_failure = (struct spawn_failure){SPAWN_STAGE_NONE, got < 0 ? errno : EIO};
	return -1;
}

void
spawn_add_end(struct str *out, int status_fd, int wait_status)
{
	struct spawn_failure failure;

	if (spawn_read_status(status_fd, &failure) < 0)
		str_addf(out, "%s: %s", spawn_stage_to_string(failure.stage), strerror(failure.error));
	else if (WIFSIGNALED(wait_status))
		str_addf(out, "signal %d", WTERMSIG(wait_status));
	else
		str_addf(out, "exit %d", WEXITSTATUS(wait_status));
}

const char *
spawn_stage_to_string(int stage)
{
	static const char *const names[SPAWN_STAGE_MAX] = {
	    [SPAWN_STAGE_NONE] = "start a process",
	    [SPAWN_STAGE_FORK] = "fork",
	    [SPAWN_STAGE_SIGNALS] = "reset signals",
	    [SPAWN_STAGE_SESSION] = "start a session",
	    [SPAWN_STAGE_LIMITS] = "set resource limits",
	    [SPAWN_STAGE_OOM_SCORE] = "set oom_score_adj",
	    [SPAWN_STAGE_NICE] = "set the nice value",
	    [SPAWN_STAGE_AFFINITY] = "set the CPU affinity",
	    [SPAWN_STAGE_GROUPS] = "change the group",
	    [SPAWN_STAGE_USER] = "change the user",
	    [SPAWN_STAGE_PRIVILEGES] = "drop privileges",
	    [SPAWN_STAGE_TRAP] = "set up bind() interception",
	    [SPAWN_STAGE_PARENT] = "set the parent-death signal",
	    [SPAWN_STAGE_DIRECTORY] = "change to the directory",
	    [SPAWN_STAGE_DESCRIPTORS] = "set up file descriptors",
	    [SPAWN_STAGE_EXEC] = "exec",
	    [SPAWN_STAGE_SANDBOX] = "enter the sandbox",
	};

	return stage < 0 || stage >= SPAWN_STAGE_MAX ? "start a process" : names[stage];
}

int
spawn_failure_exit_code(const struct spawn_failure *f)
{
	if (f->stage != SPAWN_STAGE_EXEC)
		return 125;
	return f->error == ENOENT ? 127 : 126;
}

bool
spawn_errno_is_transient(int error)
{
	switch (error < 0 ? -error : error) {
	case EAGAIN:
	case ENOMEM:
	case EMFILE:
	case ENFILE:
	case ENOBUFS:
		return true;
	default:
		return false;
	}
}
