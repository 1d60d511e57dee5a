/*
 * cluster: brood_serve_workers(), for a program that starts its own master. The program executes `brood run`
 * with its own command line. The master starts it again as each of the workers, which then serve.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "lib/util/pathsearch.h"
#include "lib/util/str.h"
#include "lib/util/words.h"
#include "brood.h"
#include "worker/listeners.h"

/* Every worker of brood has a channel. Other masters hand over listening sockets. */
static bool
has_master(void)
{
	return getenv("BROOD_CHANNEL_FD") != NULL || listeners_given() != 0;
}

/* --- where programs are ---------------------------------------------------------------------- */

/* Writes DIR/name to path. True: this is a program. */
static bool
find_in(const char *list, const char *name, char path[PATH_MAX])
{
	struct path_search s = {.name = name, .list = list, .base = "."};
	struct stat st;

	while (path_search_next(&s))
		if (stat(s.path, &st) == 0 && S_ISREG(st.st_mode) && access(s.path, X_OK) == 0) {
			memcpy(path, s.path, PATH_MAX);
			return true;
		}
	return false;
}

/* self: the absolute path of this program. */
static bool
find_brood(const char *self, char path[PATH_MAX])
{
	char sibling[PATH_MAX];

	(void)snprintf(sibling, sizeof(sibling), "%.*sbrood", (int)(path_base(self) - self), self);
	return find_in(NULL, sibling, path) || find_in(getenv("PATH"), "brood", path) ||
	       find_in(BINDIR, "brood", path);
}

static bool
is_this_program(const char *path)
{
	struct stat a, b;

	return stat(path, &a) == 0 && stat("/proc/self/exe", &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

/* Returns the name by which the user has called this program, if it still leads here: a reload then finds
 * a new release behind a link. Otherwise returns self. */
static const char *
choose_name(const char *called, const char *self)
{
	char path[PATH_MAX];

	return called != NULL && find_in(getenv("PATH"), called, path) && is_this_program(path)
	           ? called
	           : self;
}

/* --- the command line ------------------------------------------------------------------------ */

/* Reads the command line of this process, in which each argument ends with a zero byte. */
static int
read_command_line(struct str *line)
{
	char buf[4096];
	int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
	ssize_t n;

	if (fd < 0)
		return -errno;
	while ((n = read(fd, buf, sizeof buf)) > 0)
		str_add_n(line, buf, (size_t)n);
	if (n < 0)
		n = -errno;
	close(fd);
	return str_failed(line) ? -ENOMEM : (int)n;
}

/* Writes the arguments to argv, unless that is NULL. Returns how many there are. */
static size_t
split_command_line(const struct str *line, const char **argv)
{
	size_t n = 0;

	for (size_t at = 0; at < line->len; at += strlen(line->data + at) + 1) {
		if (argv != NULL)
			argv[n] = line->data + at;
		n++;
	}
	return n;
}

/* Executes `brood run -n workers -l address -- THIS PROGRAM`. Returns a negative errno if that fails. */
static int
execute_brood(const char *brood, const char *self, const char *workers, const char *address)
{
	const char *const run[] = {brood, "run", "-n", workers, "-l", address, "--"};
	const size_t n_run = sizeof run / sizeof *run;
	struct str line = {0};
	const char **argv = NULL;
	int r = read_command_line(&line);

	if (r == 0) {
		argv = mem_calloc(n_run + split_command_line(&line, NULL) + 2, sizeof *argv);
		r = argv != NULL ? 0 : -ENOMEM;
	}
	if (r == 0) {
		memcpy(argv, run, sizeof run);
		(void)split_command_line(&line, argv + n_run);
		argv[n_run] = choose_name(argv[n_run], self);
		(void)fflush(NULL); /* output that still waits in a buffer would be lost */
		(void)execv(brood, (char *const *)argv);
		r = -errno;
	}
	mem_free(argv);
	str_free(&line);
	return r;
}

int
brood_serve_workers(const struct brood_service *s, unsigned n)
{
	char self[PATH_MAX], brood[PATH_MAX], address[LISTENERS_ADDRESS_MAX], workers[16] = "auto";
	char port[16];
	ssize_t len;
	int r;

	if (has_master())
		return brood_serve(s);
	r = listeners_write_address(address, s->host, s->port);
	if (r < 0) {
		(void)fprintf(stderr, "cannot serve port %d: %s\n", s->port, strerror(-r));
		return EX_USAGE;
	}
	if (n > 0)
		(void)snprintf(workers, sizeof workers, "%u", n);
	len = readlink("/proc/self/exe", self, sizeof self - 1);
	self[len > 0 ? len : 0] = '\0';
	if (!find_brood(self, brood)) {
		(void)fprintf(stderr,
		    "cannot start workers: brood was not found next to %s, in PATH, or in %s\n",
		    self, BINDIR);
		return EX_UNAVAILABLE;
	}
	/* brood(1) appends this to the instance name if another copy is running. */
	(void)snprintf(port, sizeof port, "%d", s->port);
	r = setenv("BROOD_INSTANCE_SUFFIX", port, 1) < 0 ? -errno : 0;
	if (r == 0)
		r = execute_brood(brood, self, workers, address);
	(void)fprintf(stderr, "cannot execute %s: %s\n", brood, strerror(-r));
	return EX_OSERR;
}
