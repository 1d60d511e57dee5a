/*
 * bed: what every process test begins and ends with, in one process each. In the shell, these steps
 * were a third of all processes that a run of the tests started.
 *
 *	bed open ROOT
 *		makes the test's directory with what is in it (see common.bash) and claims a port.
 *		Prints the directory, the port, and the pids below the process ROOT, a line each.
 *
 *	bed close [-c] [-k PID] [-p PORT] [-w MS] DIR ROOT SHELL
 *		prints what the test left, each in a line, and releases its ports. The exit code is 1
 *		when there is anything. Options may be repeated.
 *		-c	the test passed: removes DIR when nothing was left
 *		-k	a process that was there before
 *		-p	a port that the test claimed
 *		-w	milliseconds to wait for processes and ports to go away (default: 20000)
 *		SHELL is the pid of the test's shell.
 */
#include <errno.h>
#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "ports.h"
#include "processes.h"

#define MOST     256
#define PAUSE_MS 20

struct list {
	const char *at[MOST];
	int len;
};

static const char *dir, *shell;
static struct list known, ports;
static int complaints;
static long wait_ms = 20000;

static void
fail(const char *what)
{
	(void)fprintf(stderr, "bed: %s: %s\n", what, strerror(errno));
	exit(1);
}

/* ---- open */

/* The mode does not depend on the umask. */
static void
make_dir(const char *name, mode_t mode)
{
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	if (mkdir(path, mode) < 0 || chmod(path, mode) < 0)
		fail(path);
}

static void
make_file(const char *name, mode_t type, mode_t mode)
{
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	if (mknod(path, type | mode, 0) < 0 || chmod(path, mode) < 0)
		fail(path);
}

static void
print_pid(const char *pid, void *arg)
{
	(void)arg;
	(void)puts(pid);
}

static int
open_bed(const char *root)
{
	const char *tmp = getenv("TMPDIR");
	static char path[4096];
	int port;

	(void)snprintf(path, sizeof(path), "%s/brood.XXXXXX", tmp && *tmp ? tmp : "/tmp");
	dir = mkdtemp(path);
	if (!dir || chmod(dir, 0711) < 0)
		fail(path);
	make_dir("run", 0711);
	make_dir("xdg", 0700);
	make_dir("home", 0755);
	make_dir("state", 0755);
	make_dir("config", 0755);
	make_file("log", S_IFREG, 0644);
	make_file(".never", S_IFIFO, 0644);
	make_file(".bugs", S_IFREG, 0666); /* a master may run as another user */
	port = port_claim();
	if (port == 0)
		return 1;
	(void)printf("%s\n%d\n", dir, port);
	processes_below(root, print_pid, NULL);
	return 0;
}

/* ---- close */

static void
complain(const char *what, const char *text)
{
	complaints++;
	(void)printf("%s: %s\n", what, text);
}

/* arg: an int that counts them; NULL: complains of each. */
static void
look_at_process(const char *pid, void *arg)
{
	char line[4200], command[4096];

	for (int i = 0; i < known.len; i++)
		if (strcmp(known.at[i], pid) == 0)
			return;
	if (!process_is_left(pid, shell, command, sizeof(command)))
		return;
	if (arg) {
		++*(int *)arg;
		return;
	}
	(void)snprintf(line, sizeof(line), "%s %s", pid, command);
	complain("left behind", line);
}

static void
look_at_processes(const char *root)
{
	for (int ms = 0; ms < wait_ms; ms += PAUSE_MS) {
		int left = 0;

		processes_below(root, look_at_process, &left);
		if (left == 0)
			return;
		(void)usleep(PAUSE_MS * 1000);
	}
	processes_below(root, look_at_process, NULL);
}

static bool
ends_with(const char *text, const char *end)
{
	size_t n = strlen(text), m = strlen(end);

	return n >= m && strcmp(text + n - m, end) == 0;
}

/* Locks and configuration stay, and what was found out about steering. */
static int
look_at_file(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	const char *name = path + ftw->base;

	(void)st;
	if (type != FTW_D && type != FTW_DNR && !ends_with(name, ".lock") &&
	    !ends_with(name, ".conf") && strcmp(name, ".steer") != 0)
		complain("left in the run directory", name);
	return 0;
}

static void
look_at_run_dir(void)
{
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/run", dir);
	(void)nftw(path, look_at_file, 16, FTW_PHYS);
}

/* A process that ends looks gone before the kernel has closed its sockets. */
static bool
becomes_free(int port)
{
	for (int ms = 0; !port_is_free(port); ms += PAUSE_MS) {
		if (ms >= wait_ms)
			return false;
		(void)usleep(PAUSE_MS * 1000);
	}
	return true;
}

static void
look_at_ports(void)
{
	for (int i = 0; i < ports.len; i++) {
		int port = (int)strtol(ports.at[i], NULL, 10);

		if (!becomes_free(port))
			complain("still in use: port", ports.at[i]);
		port_release(port);
	}
}

static bool
is_bad(const char *line)
{
	static const char *const signs[] = {"ERROR: AddressSanitizer", "ERROR: LeakSanitizer",
	    "runtime error: ", "ssertion ", "cannot write to BROOD_BUG_LOG"};

	for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++)
		if (strstr(line, signs[i]))
			return true;
	return false;
}

static bool
is_any_line(const char *line)
{
	(void)line;
	return true;
}

/* Skips the FIFOs and devices that some tests use as a log. */
static void
scan_file(const char *path, bool (*is_fault)(const char *line))
{
	char *line = NULL;
	struct stat st;
	size_t size = 0;
	ssize_t n;
	FILE *f;

	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode) || !(f = fopen(path, "re")))
		return;
	while ((n = getline(&line, &size, f)) > 0) {
		line[n - (line[n - 1] == '\n')] = '\0';
		if (is_fault(line))
			complain(path + strlen(dir) + 1, line);
	}
	free(line);
	(void)fclose(f);
}

/* The pattern is relative to the test's directory. */
static void
scan_files(const char *pattern, bool (*is_fault)(const char *line))
{
	char path[4096];
	glob_t found;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, pattern);
	if (glob(path, 0, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		scan_file(found.gl_pathv[i], is_fault);
	globfree(&found);
}

static void
check_bug_log(void)
{
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/.bugs", dir);
	if (access(path, R_OK) < 0)
		complain("cannot read BROOD_BUG_LOG", strerror(errno));
	scan_file(path, is_any_line);
}

static int
remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st;
	(void)type;
	(void)ftw;
	(void)remove(path);
	return 0;
}

static int
close_bed(const char *root, bool passed)
{
	look_at_processes(root);
	look_at_run_dir();
	look_at_ports();
	check_bug_log();
	scan_files("sanitizer.*", is_any_line);
	/* Workers from a configuration file do not get our ASAN_OPTIONS, so they report to a log. */
	scan_files("log", is_bad);
	scan_files("state/brood/*.log", is_bad);
	if (passed && complaints == 0)
		(void)nftw(dir, remove_one, 64, FTW_DEPTH | FTW_PHYS);
	return complaints > 0;
}

static void
add(struct list *list, const char *text)
{
	if (list->len == MOST) {
		errno = E2BIG;
		fail(text);
	}
	list->at[list->len++] = text;
}

int
main(int argc, char **argv)
{
	bool passed = false;
	int c;

	if (argc == 3 && strcmp(argv[1], "open") == 0)
		return open_bed(argv[2]);
	if (argc < 2 || strcmp(argv[1], "close") != 0)
		argc = 0;
	for (optind = 2; argc > 0 && (c = getopt(argc, argv, "ck:p:w:")) != -1;)
		switch (c) {
		case 'c':
			passed = true;
			break;
		case 'k':
			add(&known, optarg);
			break;
		case 'p':
			add(&ports, optarg);
			break;
		case 'w':
			wait_ms = strtol(optarg, NULL, 10);
			break;
		default:
			argc = 0;
		}
	if (argc - optind != 3) {
		(void)fprintf(stderr, "usage: bed open ROOT | close [OPTION...] DIR ROOT SHELL\n");
		return 64;
	}
	dir = argv[optind];
	shell = argv[optind + 2];
	return close_bed(argv[optind + 1], passed);
}
