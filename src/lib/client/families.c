/*
 * families: see the header. There are two ways to find the descendants of a process. /proc has a list of children
 * for each thread, and reading one takes 7 us; a Node program has eleven threads. With many workers it is faster
 * to read the parents of all other processes of the machine. Two threads share the work.
 */
#include "lib/client/families.h"

#include <ctype.h>
#include <dirent.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "lib/linux/proc.h"

#define FAMILY_MAX 1024
#define SHARED_MIN 32 /* a second thread costs as much as a few families */

/* How long the kernel takes for these, in microseconds. Only their ratios matter. */
#define LISTING_US  1 /* one process when /proc is listed */
#define CHILDREN_US 7 /* the children of one thread */
#define STAT_US     10 /* the stat file of a process */

struct family {
	pid_t pid, parent;
	bool is_there;
	struct family_usage usage;
};

struct families {
	/* First those that were added, then, if they are few, all other processes of the machine. Both parts are
	 * sorted by pid once begun. */
	struct family *items;
	size_t len, max;
	size_t asked; /* how many were added */
	/* Guards the two members below, and items until has_chosen is set. */
	pthread_mutex_t choice;
	bool has_chosen;
	bool by_parents; /* the others are in items, too, so nobody asks for children */
	atomic_size_t next; /* the first that no thread has taken */
	pthread_t helper;
	bool has_helper;
};

struct families *
families_new(void)
{
	struct families *f = mem_calloc(1, sizeof(*f));

	if (f)
		(void)pthread_mutex_init(&f->choice, NULL);
	return f;
}

static void
join_helper(struct families *f)
{
	if (f->has_helper)
		(void)pthread_join(f->helper, NULL);
	f->has_helper = false;
}

void
families_free(struct families *f)
{
	if (!f)
		return;
	atomic_store(&f->next, SIZE_MAX / 2); /* nothing is left to read */
	join_helper(f);
	(void)pthread_mutex_destroy(&f->choice);
	mem_free(f->items);
	mem_free(f);
}

void
families_add(struct families *f, pid_t pid)
{
	struct family *items;
	size_t max;

	if (!f)
		return;
	if (f->len == f->max) {
		max = f->max ? 2 * f->max : 128;
		items = mem_realloc(f->items, max * sizeof(*items));
		if (!items)
			return;
		f->items = items;
		f->max = max;
	}
	f->items[f->len++] = (struct family){.pid = pid};
}

void
families_add_children_of(struct families *f, pid_t pid)
{
	pid_t pids[FAMILY_MAX];
	int n = proc_children_of(pid, 1, pids, FAMILY_MAX);

	for (int i = 0; i < n; i++)
		families_add(f, pids[i]);
}

/* Returns the number behind the blank at *at, and moves *at behind the number. */
static long long
take_number(const char **at)
{
	const char *p = *at + (**at == ' ');
	bool negative = *p == '-';
	long long n = 0;

	for (p += negative; *p >= '0' && *p <= '9'; p++)
		n = n * 10 + (*p - '0');
	*at = p;
	return negative ? -n : n;
}

/* Adds one process, and tells its parent and how many threads it has. Returns false if it is not there. */
static bool
add_process(pid_t pid, struct family_usage *u, pid_t *ret_parent, unsigned *ret_threads)
{
	char path[64], buf[1024];
	const char *rest;
	long long fields[25] = {0}; /* by the numbers of proc_pid_stat(5) */

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
	if (proc_read_small(path, buf, sizeof(buf)) <= 0)
		return false;
	/* The second field is the name in parentheses, which may contain anything; the third is a letter. */
	rest = strrchr(buf, ')');
	if (!rest || strlen(rest) < 4)
		return false;
	rest += 3;
	for (size_t i = 4; i < 25; i++)
		fields[i] = take_number(&rest);
	for (size_t i = 14; i <= 17; i++)
		u->ticks += (uint64_t)fields[i];
	u->pages += fields[24] > 0 ? (uint64_t)fields[24] : 0;
	*ret_parent = (pid_t)fields[4];
	*ret_threads = (unsigned)fields[20];
	return true;
}

/* Reading the proportional size walks the page tables, so it is done only for members of a family. */
static uint64_t
memory_of(pid_t pid)
{
	uint64_t bytes = proc_pss_bytes(pid);

	return bytes > 0 ? bytes : proc_rss_bytes(pid);
}

/* Adds all descendants of a process, by the lists of children. */
static void
add_descendants(struct family *f, unsigned threads)
{
	pid_t pids[FAMILY_MAX] = {f->pid}, parent;
	int n = 1, more;

	for (int at = 0; at < n; at++) {
		if (at > 0 && !add_process(pids[at], &f->usage, &parent, &threads))
			continue;
		if (at > 0)
			f->usage.memory_bytes += memory_of(pids[at]);
		more = proc_children_of(pids[at], threads, pids + n, (size_t)(FAMILY_MAX - n));
		n += more > 0 ? more : 0;
	}
}

static int
by_pid(const void *a, const void *b)
{
	pid_t x = ((const struct family *)a)->pid, y = ((const struct family *)b)->pid;

	return (x > y) - (x < y);
}

static struct family *
find_among(struct family *items, size_t len, pid_t pid)
{
	const struct family key = {.pid = pid};

	return len > 0 ? bsearch(&key, items, len, sizeof(*items), by_pid) : NULL;
}

/* Adds all processes that were not asked for. Returns false if they are more than max. */
static bool
add_others(struct families *f, size_t max)
{
	DIR *dir = opendir("/proc");
	const struct dirent *entry;
	pid_t pid;

	while (dir && f->len <= f->asked + max && (entry = readdir(dir))) {
		if (!isdigit((unsigned char)*entry->d_name))
			continue;
		pid = (pid_t)strtol(entry->d_name, NULL, 10);
		/* Threads of the kernel have no session. Each worker leads one. */
		if (getsid(pid) > 0 && !find_among(f->items, f->asked, pid))
			families_add(f, pid);
	}
	if (dir)
		(void)closedir(dir);
	return dir && f->len <= f->asked + max;
}

/* Chooses the faster way to find descendants. One of the processes shows how many threads they have. */
static void
choose_way(struct families *f)
{
	struct family_usage ignored = {0};
	struct sysinfo system;
	unsigned threads = 1;
	size_t by_lists, listing;
	pid_t parent;

	f->has_chosen = true;
	if (f->asked < SHARED_MIN || sysinfo(&system) < 0)
		return;
	(void)add_process(f->items[f->asked / 2].pid, &ignored, &parent, &threads);
	by_lists = f->asked * threads * CHILDREN_US;
	listing = system.procs * LISTING_US;
	f->by_parents = listing < by_lists && add_others(f, (by_lists - listing) / STAT_US);
	if (!f->by_parents)
		f->len = f->asked;
}

/* Reads families, together with any other thread that runs this function. */
static void *
read_families(void *arg)
{
	struct families *f = arg;
	unsigned threads;
	size_t i;

	(void)pthread_mutex_lock(&f->choice);
	if (!f->has_chosen)
		choose_way(f);
	(void)pthread_mutex_unlock(&f->choice);
	while ((i = atomic_fetch_add(&f->next, 1)) < f->len) {
		struct family *one = &f->items[i];

		one->is_there = add_process(one->pid, &one->usage, &one->parent, &threads);
		if (one->is_there && i < f->asked)
			one->usage.memory_bytes = memory_of(one->pid);
		if (one->is_there && !f->by_parents)
			add_descendants(one, threads);
	}
	return NULL;
}

/* Adds what the others use to the family that each belongs to, if it belongs to one. */
static void
join_families(struct families *f)
{
	struct family *others = f->items + f->asked, *head;
	size_t len = f->len - f->asked, generations;
	const struct family *parent;

	for (size_t i = 0; i < len; i++) {
		parent = &others[i];
		head = NULL;
		/* A process that took the pid of a dead one could close a circle. */
		for (generations = 0; parent && !head && generations < len; generations++) {
			head = find_among(f->items, f->asked, parent->parent);
			parent = find_among(others, len, parent->parent);
		}
		if (head) {
			head->usage.ticks += others[i].usage.ticks;
			head->usage.pages += others[i].usage.pages;
			head->usage.memory_bytes += memory_of(others[i].pid);
		}
	}
}

void
families_begin(struct families *f)
{
	int here = sched_getcpu();
	cpu_set_t cpus;

	if (!f || f->len == 0)
		return;
	f->asked = f->len;
	qsort(f->items, f->len, sizeof(*f->items), by_pid);
	/* The kernel would often begin the thread on the CPU of this one, where it only waits. */
	if (f->len < SHARED_MIN || here < 0 || sched_getaffinity(0, sizeof(cpus), &cpus) < 0)
		return;
	CPU_CLR(here, &cpus);
	f->has_helper =
	    CPU_COUNT(&cpus) > 0 && pthread_create(&f->helper, NULL, read_families, f) == 0;
	if (f->has_helper)
		(void)pthread_setaffinity_np(f->helper, sizeof(cpus), &cpus);
}

void
families_finish(struct families *f)
{
	if (!f || f->asked == 0)
		return;
	(void)read_families(f);
	join_helper(f);
	join_families(f);
}

bool
families_has(const struct families *f, pid_t pid)
{
	return f && find_among(f->items, f->asked, pid);
}

const struct family_usage *
families_get(const struct families *f, pid_t pid)
{
	const struct family *found = f ? find_among(f->items, f->asked, pid) : NULL;

	return found && found->is_there ? &found->usage : NULL;
}
