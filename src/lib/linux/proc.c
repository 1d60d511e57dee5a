/*
 * proc: see proc.h. Everything is read in small pieces through stack buffers; whatever cannot be
 * read is "not known", never an error that stops the master (X7).
 */
#include "lib/linux/proc.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/mem.h"

#define CGROUP_ROOT "/sys/fs/cgroup"
#define ENVIRON_MAX ((size_t)8 << 20)
#define CPUS_MAX    8192

extern char **environ;

ssize_t
proc_read_small(const char *path, char *buf, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	ssize_t got;

	if (fd < 0)
		return -errno;
	got = read(fd, buf, size - 1);
	if (got < 0)
		got = -errno;
	fd_close(&fd);
	buf[got > 0 ? got : 0] = '\0';
	return got;
}

static unsigned
affinity_cpus(void)
{
	size_t size = CPU_ALLOC_SIZE(CPUS_MAX);
	cpu_set_t *set = mem_alloc(size);
	unsigned n = 1;

	if (!set)
		return 1;
	if (sched_getaffinity(0, size, set) == 0)
		n = (unsigned)CPU_COUNT_S(size, set);
	mem_free(set);
	return n > 0 ? n : 1;
}

/* Whether a comma-separated list of controllers has this one. */
static bool
list_has(const char *list, size_t len, const char *name)
{
	size_t n = strlen(name);

	for (size_t at = 0; at < len;) {
		const char *comma = memchr(list + at, ',', len - at);
		size_t word = comma ? (size_t)(comma - list) - at : len - at;

		if (word == n && memcmp(list + at, name, n) == 0)
			return true;
		at += word + 1;
	}
	return false;
}

#define CGROUPS_SIZE 8192

/* Reads /proc/self/cgroup, whose lines are "ID:CONTROLLERS:PATH". Without it, text is empty. */
static void
read_cgroups(char text[CGROUPS_SIZE])
{
	if (proc_read_small("/proc/self/cgroup", text, CGROUPS_SIZE) < 0)
		text[0] = '\0';
}

/* Finds the path of our own cgroup in such a text: of version 2 when controller is NULL, else in that hierarchy
 * of version 1. */
static int
own_cgroup(const char *text, const char *controller, char *ret, size_t size)
{
	for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line != '\0') {
		size_t len = strcspn(line, "\n");
		const char *list = memchr(line, ':', len), *path;

		list = list ? list + 1 : NULL;
		path = list ? memchr(list, ':', len - (size_t)(list - line)) : NULL;
		if (!path || (controller ? !list_has(list, (size_t)(path - list), controller)
		                         : list != path))
			continue;
		path++;
		len -= (size_t)(path - line);
		if (len >= size)
			return -ENAMETOOLONG;
		memcpy(ret, path, len);
		ret[len] = '\0';
		return 0;
	}
	return -ENOENT;
}

/* CPUs by quota and period, rounded up; 0 = no limit. */
static unsigned
quota_cpus(long long quota, long long period)
{
	long long cpus;

	if (quota <= 0 || period <= 0)
		return 0;
	cpus = quota / period + (quota % period != 0);
	return cpus > CPUS_MAX ? CPUS_MAX : (unsigned)cpus;
}

static unsigned
quota_v2(const char *dir)
{
	char path[PATH_MAX], text[64];
	long long quota, period;

	(void)snprintf(path, sizeof(path), "%.4000s/cpu.max", dir);
	if (proc_read_small(path, text, sizeof(text)) <= 0 ||
	    sscanf(text, "%lld %lld", &quota, &period) != 2)
		return 0;
	return quota_cpus(quota, period);
}

static unsigned
quota_v1(const char *dir)
{
	char path[PATH_MAX], text[64];
	long long quota;

	(void)snprintf(path, sizeof(path), "%.4000s/cpu.cfs_quota_us", dir);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return 0;
	quota = strtoll(text, NULL, 10);
	(void)snprintf(path, sizeof(path), "%.4000s/cpu.cfs_period_us", dir);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return 0;
	return quota_cpus(quota, strtoll(text, NULL, 10));
}

/* The tightest quota between our cgroup and the root of the hierarchy. In a container without a
 * cgroup namespace the path may name directories that are not there; they are passed over, and
 * the root of the mount, which is then the container's own cgroup, is looked at in the end. */
static unsigned
least_quota(const char *mount, const char *cgroup, unsigned (*read_quota)(const char *), unsigned n)
{
	char dir[PATH_MAX];
	size_t root = strlen(mount);

	if ((size_t)snprintf(dir, sizeof(dir), "%s%s", mount, cgroup) >= sizeof(dir) ||
	    strcmp(cgroup, "/") == 0)
		dir[root] = '\0';
	for (;;) {
		unsigned quota = read_quota(dir);
		char *slash = strrchr(dir, '/');

		if (quota > 0 && quota < n)
			n = quota;
		if (strlen(dir) <= root || !slash)
			return n;
		*slash = '\0';
	}
}

unsigned
proc_usable_cpus(void)
{
	static const char *const mounts_v2[] = {CGROUP_ROOT, CGROUP_ROOT "/unified"};
	static const char *const mounts_v1[] = {
	    CGROUP_ROOT "/cpu", CGROUP_ROOT "/cpu,cpuacct", CGROUP_ROOT "/cpuacct,cpu"};
	const size_t len_v1 = sizeof(mounts_v1) / sizeof(mounts_v1[0]);
	unsigned n = affinity_cpus();
	char cgroup[PATH_MAX / 2], all[CGROUPS_SIZE];
	size_t i = 0;

	read_cgroups(all);
	/* A controller belongs to one hierarchy, which may be mounted under several names. */
	if (own_cgroup(all, "cpu", cgroup, sizeof(cgroup)) == 0) {
		while (i < len_v1 && access(mounts_v1[i], F_OK) != 0)
			i++;
		return i < len_v1 ? least_quota(mounts_v1[i], cgroup, quota_v1, n) : n;
	}
	if (own_cgroup(all, NULL, cgroup, sizeof(cgroup)) == 0)
		for (; i < sizeof(mounts_v2) / sizeof(mounts_v2[0]); i++)
			n = least_quota(mounts_v2[i], cgroup, quota_v2, n);
	return n;
}

/* Without /proc by the name that we were executed by; a new file of that name is then taken. */
const char *
proc_self_path(void)
{
	static const char self[] = "/proc/self/exe";
	const char *name = (const char *)getauxval(AT_EXECFN);

	return access(self, X_OK) < 0 && name ? name : self;
}

void
proc_be_patient(bool yes)
{
	static bool is_patient;
	const struct sched_param none = {0};

	if (yes == is_patient || (yes && sched_getscheduler(0) != SCHED_OTHER))
		return;
	if (sched_setscheduler(0, yes ? SCHED_BATCH : SCHED_OTHER, &none) == 0)
		is_patient = yes;
}

int
proc_become_subreaper(void)
{
	return prctl(PR_SET_CHILD_SUBREAPER, 1UL, 0UL, 0UL, 0UL) < 0 ? -errno : 0;
}

bool
proc_is_subreaper(void)
{
	int is_one = 0;

	return getpid() == 1 ||
	       (prctl(PR_GET_CHILD_SUBREAPER, (unsigned long)&is_one, 0UL, 0UL, 0UL) == 0 &&
	           is_one);
}

/* Reads the link of a descriptor in /proc, such as "pipe:[4711]". */
static bool
read_fd_link(pid_t pid, int fd, char *ret, size_t size)
{
	char path[64];
	ssize_t len;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
	len = readlink(path, ret, size - 1);
	ret[len > 0 ? len : 0] = '\0';
	return len > 0;
}

bool
proc_is_piped(pid_t writer, pid_t reader)
{
	char in[64], out[64];

	if (!read_fd_link(reader, 0, in, sizeof(in)) || strncmp(in, "pipe:", 5) != 0)
		return false;
	for (int fd = 1; fd <= 2; fd++)
		if (read_fd_link(writer, fd, out, sizeof(out)) && strcmp(in, out) == 0)
			return true;
	return false;
}

/* Numbers separated by blanks, however the reads cut them. */
static int
read_pids(const char *path, pid_t *pids, size_t max)
{
	char buf[1024];
	size_t n = 0;
	pid_t pid = 0;
	ssize_t got = sizeof(buf);
	int fd;

	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	/* The kernel fills the buffer unless the list ends. */
	while (got == sizeof(buf) && (got = read(fd, buf, sizeof(buf))) > 0) {
		for (ssize_t i = 0; i < got; i++) {
			if (isdigit((unsigned char)buf[i])) {
				pid = pid * 10 + (buf[i] - '0');
				continue;
			}
			if (pid > 0 && n < max)
				pids[n++] = pid;
			pid = 0;
		}
	}
	if (got < 0)
		n = 0;
	got = got < 0 ? -errno : (ssize_t)n;
	fd_close(&fd);
	return (int)got;
}

static int
children_by_list(pid_t *pids, size_t max)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/self/task/%ld/children", syscall(SYS_gettid));
	return read_pids(path, pids, max);
}

/* PF_EXITING and PF_SIGNALED of the kernel, which no header exports. */
#define TASK_EXITING  0x004u
#define TASK_SIGNALED 0x400u

struct stat_line {
	char state;
	pid_t parent;
	unsigned flags;
};

/* Reads /proc/PID/stat. The name in parentheses is chosen by the process and may hold anything, so
 * the fields are counted from its last ')'. */
static bool
read_stat(const char *pid, struct stat_line *ret)
{
	char path[64], text[512];
	const char *after;

	(void)snprintf(path, sizeof(path), "/proc/%.20s/stat", pid);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return false;
	after = strrchr(text, ')');
	return after && sscanf(after + 1, " %c %d %*d %*d %*d %*d %u", &ret->state, &ret->parent,
	                    &ret->flags) == 3;
}

static bool
is_dead(const struct stat_line *st)
{
	return st->state == 'Z' || st->state == 'X';
}

static pid_t
parent_of(const char *pid)
{
	struct stat_line st;

	return read_stat(pid, &st) ? st.parent : -1;
}

pid_t
proc_parent(pid_t pid)
{
	char name[24];

	(void)snprintf(name, sizeof(name), "%d", (int)pid);
	return parent_of(name);
}

int
proc_each(void (*fn)(void *arg, pid_t pid), void *arg)
{
	struct dirent *entry;
	DIR *dir = opendir("/proc");

	if (!dir)
		return -errno;
	while ((entry = readdir(dir)))
		if (isdigit((unsigned char)entry->d_name[0]))
			fn(arg, (pid_t)strtol(entry->d_name, NULL, 10));
	(void)closedir(dir);
	return 0;
}

bool
proc_has_ended(pid_t pid)
{
	struct stat_line st;
	char name[24];

	(void)snprintf(name, sizeof(name), "%d", (int)pid);
	return !read_stat(name, &st) || is_dead(&st);
}

/* Returns 1 if the signal is in the set that follows label in /proc/PID/status, 0 if it is not, or -1 if that
 * can't be read. */
static int
status_has_signal(pid_t pid, const char *label, int signal)
{
	char path[64], text[4096];
	const char *line;
	uint64_t set;

	(void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return -1;
	line = strstr(text, label);
	if (!line || sscanf(line + strlen(label), "%" SCNx64, &set) != 1)
		return -1;
	return set >> (signal - 1) & 1;
}

bool
proc_is_stopped(pid_t pid)
{
	struct stat_line st;
	char name[24];

	(void)snprintf(name, sizeof(name), "%d", (int)pid);
	return read_stat(name, &st) && (st.state == 'T' || st.state == 't');
}

bool
proc_is_dying(pid_t pid)
{
	struct stat_line st;
	char name[24];

	(void)snprintf(name, sizeof(name), "%d", (int)pid);
	if (!read_stat(name, &st) || is_dead(&st))
		return false;
	/* A killed process gets the flags only when it runs again. */
	return (st.flags & (TASK_EXITING | TASK_SIGNALED)) ||
	       status_has_signal(pid, "\nShdPnd:", SIGKILL) == 1;
}

bool
proc_has_handler(pid_t pid, int signal)
{
	return status_has_signal(pid, "\nSigCgt:", signal) == 1;
}

bool
proc_has_default_action(pid_t pid, int signal)
{
	char path[64], function[64];

	if (status_has_signal(pid, "\nSigCgt:", signal) != 0 ||
	    status_has_signal(pid, "\nSigIgn:", signal) != 0 ||
	    status_has_signal(pid, "\nSigBlk:", signal) != 0)
		return false;
	/* During sigwait() the kernel unblocks the signals that the thread is waiting for. */
	(void)snprintf(path, sizeof(path), "/proc/%d/wchan", (int)pid);
	return proc_read_small(path, function, sizeof(function)) <= 0 ||
	       !strstr(function, "sigtimedwait");
}

static int
children_by_scan(pid_t parent, pid_t *pids, size_t max)
{
	DIR *dir = opendir("/proc");
	struct dirent *entry;
	bool any = false;
	size_t n = 0;

	if (!dir)
		return -errno;
	while (n < max && (entry = readdir(dir))) {
		if (!isdigit((unsigned char)entry->d_name[0]))
			continue;
		any = true;
		if (parent_of(entry->d_name) == parent)
			pids[n++] = (pid_t)strtol(entry->d_name, NULL, 10);
	}
	(void)closedir(dir);
	return any ? (int)n : -ENOENT; /* an empty directory where not even we are */
}

int
proc_children(pid_t *pids, size_t max)
{
	int n = children_by_list(pids, max);

	return n == -ENOENT ? children_by_scan(getpid(), pids, max) : n;
}

/* Children of all threads of a process; none of one that has gone. */
static size_t
children_of(pid_t pid, pid_t *pids, size_t max)
{
	char path[64], list[128];
	struct dirent *entry;
	size_t n = 0;
	DIR *tasks;
	int got;

	(void)snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
	tasks = opendir(path);
	if (!tasks)
		return 0;
	while (n < max && (entry = readdir(tasks))) {
		if (!isdigit((unsigned char)entry->d_name[0]))
			continue;
		(void)snprintf(list, sizeof(list), "%s/%.20s/children", path, entry->d_name);
		got = read_pids(list, pids + n, max - n);
		if (got > 0)
			n += (size_t)got;
	}
	(void)closedir(tasks);
	return n;
}

/* Returns true if the kernel lists the children of a thread in /proc. */
static bool
has_child_lists(void)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/self/task/%ld/children", syscall(SYS_gettid));
	return access(path, F_OK) == 0;
}

int
proc_children_of(pid_t pid, unsigned threads, pid_t *pids, size_t max)
{
	char path[64];
	int n = -ENOENT;

	if (threads == 1) {
		(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)pid, (int)pid);
		n = read_pids(path, pids, max);
	}
	if (n != -ENOENT)
		return n;
	return has_child_lists() ? (int)children_of(pid, pids, max)
	                         : children_by_scan(pid, pids, max);
}

struct kinship {
	pid_t pid, parent;
};

/* All processes and their parents (malloc). The count, or a negative errno. */
static ssize_t
list_all(struct kinship **ret)
{
	struct kinship *all = NULL, *bigger;
	size_t n = 0, cap = 0;
	struct dirent *entry;
	DIR *dir = opendir("/proc");

	if (!dir)
		return -errno;
	while ((entry = readdir(dir))) {
		if (!isdigit((unsigned char)entry->d_name[0]))
			continue;
		if (n == cap) {
			cap = cap ? 2 * cap : 256;
			bigger = mem_realloc(all, cap * sizeof(*all));
			if (!bigger) {
				mem_free(all);
				(void)closedir(dir);
				return -ENOMEM;
			}
			all = bigger;
		}
		all[n].pid = (pid_t)strtol(entry->d_name, NULL, 10);
		all[n++].parent = parent_of(entry->d_name);
	}
	(void)closedir(dir);
	*ret = all;
	return (ssize_t)n;
}

/* A generation at a time: pids is also the list of those whose children are still to be found. */
static int
descendants_by_scan(pid_t pid, pid_t *pids, size_t max)
{
	struct kinship *all = NULL;
	ssize_t len = list_all(&all);
	size_t n = 0;

	if (len < 0)
		return (int)len;
	for (size_t at = 0;; at++) {
		for (ssize_t i = 0; i < len && n < max; i++)
			if (all[i].parent == pid)
				pids[n++] = all[i].pid;
		if (at == n)
			break;
		pid = pids[at];
	}
	mem_free(all);
	return (int)n;
}

int
proc_descendants(pid_t pid, pid_t *pids, size_t max)
{
	size_t n;

	if (!has_child_lists())
		return descendants_by_scan(pid, pids, max);
	n = children_of(pid, pids, max);
	for (size_t i = 0; i < n; i++)
		n += children_of(pids[i], pids + n, max - n);
	return (int)n;
}

const char *
proc_environ_find(const char *bytes, size_t len, const char *name)
{
	size_t name_len = strlen(name);

	for (size_t at = 0; at < len; at += strnlen(bytes + at, len - at) + 1)
		if (len - at > name_len && memcmp(bytes + at, name, name_len) == 0 &&
		    bytes[at + name_len] == '=')
			return bytes + at + name_len + 1;
	return NULL;
}

int
proc_environ(pid_t pid, char **ret_bytes, size_t *ret_len)
{
	char path[64], *bytes = NULL;
	size_t len = 0, size = 4096;
	ssize_t got;
	int fd, error = 0;

	(void)snprintf(path, sizeof(path), "/proc/%d/environ", (int)pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	for (;;) {
		char *bigger = size > ENVIRON_MAX ? NULL : mem_realloc(bytes, size);

		if (!bigger) {
			error = -ENOMEM;
			break;
		}
		bytes = bigger;
		got = read(fd, bytes + len, size - len);
		if (got <= 0) {
			error = got < 0 ? -errno : 0;
			break;
		}
		len += (size_t)got;
		if (len == size)
			size *= 2;
	}
	fd_close(&fd);
	if (error < 0) {
		mem_free(bytes);
		return error;
	}
	*ret_bytes = bytes;
	*ret_len = len;
	return 0;
}

int
proc_environ_has(pid_t pid, const char *name, const char *value)
{
	size_t len, name_len = strlen(name), value_len = strlen(value);
	char *bytes;
	int found = 0, error;

	error = proc_environ(pid, &bytes, &len);
	if (error < 0)
		return error;
	for (size_t at = 0; at < len && !found;) {
		size_t n = strnlen(bytes + at, len - at);

		found = n == name_len + 1 + value_len && memcmp(bytes + at, name, name_len) == 0 &&
		        bytes[at + name_len] == '=' &&
		        memcmp(bytes + at + name_len + 1, value, value_len) == 0;
		at += n + 1;
	}
	mem_free(bytes);
	return found;
}

uint64_t
proc_tag(pid_t pid)
{
	static const char title[] = "\nMax realtime timeout";
	char path[64], text[4096];
	const char *line;
	uint64_t tag;

	(void)snprintf(path, sizeof(path), "/proc/%d/limits", (int)pid);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return 0;
	line = strstr(text, title);
	return line && sscanf(line + sizeof(title) - 1, "%" SCNu64, &tag) == 1 ? tag : 0;
}

uint64_t
proc_rss_bytes(pid_t pid)
{
	char path[64], text[128];
	uint64_t pages;

	(void)snprintf(path, sizeof(path), "/proc/%d/statm", (int)pid);
	if (proc_read_small(path, text, sizeof(text)) <= 0 || sscanf(text, "%*u %" SCNu64, &pages) != 1)
		return 0;
	return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

uint64_t
proc_pss_bytes(pid_t pid)
{
	char path[64], text[1024];
	const char *line;
	uint64_t kib;

	(void)snprintf(path, sizeof(path), "/proc/%d/smaps_rollup", (int)pid);
	if (proc_read_small(path, text, sizeof(text)) <= 0)
		return 0;
	line = strstr(text, "\nPss:");
	return line && sscanf(line + 5, "%" SCNu64, &kib) == 1 ? kib * 1024 : 0;
}

/* The number behind "oom_kill " at the start of a line. */
int
proc_oom_kills(int fd, uint64_t *ret)
{
	char text[1024], *line, *rest = NULL;
	ssize_t len = pread(fd, text, sizeof(text) - 1, 0);

	if (len < 0)
		return -errno;
	text[len] = '\0';
	for (line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
		if (sscanf(line, "oom_kill %" SCNu64, ret) == 1)
			return 0;
	return -ENOENT;
}

static int
open_oom_file(const char *dir, const char *cgroup, const char *file)
{
	char path[PATH_MAX];
	uint64_t kills;
	int fd;

	(void)snprintf(path, sizeof(path), "%s%s/%s", dir, cgroup, file);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	if (fd >= 0 && proc_oom_kills(fd, &kills) != 0)
		fd_close(&fd);
	return fd;
}

int
proc_oom_open(const char *dir)
{
	static const struct {
		const char *controller, *mount, *file;
	} places[] = {
	    {NULL, CGROUP_ROOT, "memory.events"},
	    {NULL, CGROUP_ROOT "/unified", "memory.events"},
	    {"memory", CGROUP_ROOT "/memory", "memory.oom_control"},
	};
	char cgroup[PATH_MAX / 2], all[CGROUPS_SIZE];
	int fd = dir ? open_oom_file(dir, "", "memory.events") : -1;

	if (fd < 0)
		read_cgroups(all);
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]) && fd < 0; i++) {
		if (own_cgroup(all, places[i].controller, cgroup, sizeof(cgroup)) < 0)
			continue;
		fd = open_oom_file(places[i].mount, cgroup, places[i].file);
		/* In a container the root of the mount may be our cgroup. */
		if (fd < 0)
			fd = open_oom_file(places[i].mount, "", places[i].file);
	}
	return fd >= 0 ? fd : -ENOENT;
}
