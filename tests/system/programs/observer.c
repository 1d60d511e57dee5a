/*
 * observer FILE [PORT [WORD...]]: writes what a process can find out about its environment, one
 * "NAME VALUE" per line, and exits. The names are those that brood-internals(7) uses. With a PORT, it
 * serves that instead of exiting, until SIGUSR2 makes it exit with code 3.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dirent.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

static FILE *out;

static void
write_variables(void)
{
	for (char **e = environ; *e; e++) {
		int len = (int)strcspn(*e, "=");

		(void)fprintf(out, "%.*s %s\n", len, *e, *e + len);
	}
}

static long
number_in(const char *variable)
{
	const char *value = getenv(variable);

	return value ? strtol(value, NULL, 10) : 0;
}

static void
write_descriptors(void)
{
	static const char *const standard[] = {"stdin", "stdout", "stderr"};
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *e;

	while (dir && (e = readdir(dir))) {
		int fd = (int)strtol(e->d_name, NULL, 10), flags = fcntl(fd, F_GETFL);
		const char *name = "descriptors";
		struct stat st;

		if (e->d_name[0] == '.' || fd == dirfd(dir) || fd == fileno(out) ||
		    fstat(fd, &st) < 0)
			continue;
		if (fd < 3)
			name = standard[fd];
		else if (fd < 3 + number_in("LISTEN_FDS") || fd == number_in("BROOD_CHANNEL_FD"))
			name = "sockets";
		(void)fprintf(out, "%s %d %o\n", name, fd, st.st_mode & S_IFMT);
		if (fd < 3)
			(void)fprintf(out, "%s-nonblocking %d\n", name, flags & O_NONBLOCK);
	}
	if (dir)
		closedir(dir);
}

/* Copies the lines of /proc/self/status that a process inherits. */
static void
write_status(void)
{
	static const char *const rows[][2] = {{"Umask:", "umask"}, {"Uid:", "uid"}, {"Gid:", "gid"},
	    {"Groups:", "groups"}, {"SigPnd:", "pending-signals"}, {"ShdPnd:", "pending-signals"},
	    {"SigBlk:", "signal-mask"}, {"SigIgn:", "ignored-signals"}, {"Cap", "capabilities"},
	    {"NoNewPrivs:", "no_new_privs"}, {"Seccomp", "seccomp"}, {"Specul", "speculation"},
	    {"Cpus_allowed:", "affinity"}, {"THP_enabled:", "huge-pages"}};
	FILE *f = fopen("/proc/self/status", "re");
	char line[4096];

	while (f && fgets(line, sizeof(line), f))
		for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
			if (strncmp(line, rows[i][0], strlen(rows[i][0])) == 0)
				(void)fprintf(out, "%s %s", rows[i][1], line);
	if (f)
		(void)fclose(f);
}

static void
write_first_line(const char *name, const char *path)
{
	FILE *f = fopen(path, "re");
	char line[4096];

	if (f && fgets(line, sizeof(line), f))
		(void)fprintf(out, "%s %s", name, line);
	if (f)
		(void)fclose(f);
}

static void
write_limits(void)
{
	for (int i = 0; i < RLIM_NLIMITS; i++) {
		struct rlimit r = {0};

		getrlimit(i, &r);
		if (i == RLIMIT_RTTIME)
			(void)fputs("RLIMIT_RTTIME", out);
		else
			(void)fprintf(out, "limit-%d", i);
		(void)fprintf(out, " %llu %llu\n", (unsigned long long)r.rlim_cur,
		    (unsigned long long)r.rlim_max);
	}
}

static void
write_process(void)
{
	char cwd[4096];
	int death_signal = 0, is_subreaper = 0;
	struct itimerval timer = {0};

	prctl(PR_GET_PDEATHSIG, &death_signal);
	prctl(PR_GET_CHILD_SUBREAPER, &is_subreaper);
	getitimer(ITIMER_REAL, &timer);
	(void)fprintf(out, "pid %d\nparent %d\n", (int)getpid(), (int)getppid());
	(void)fprintf(out, "session %d %d\n", (int)getsid(0), (int)getpgrp());
	(void)fprintf(out, "directory %s\n", getcwd(cwd, sizeof(cwd)) ? cwd : "");
	(void)fprintf(out, "PR_SET_PDEATHSIG %d\nsubreaper %d\n", death_signal, is_subreaper);
	(void)fprintf(out, "dumpable %d\n", prctl(PR_GET_DUMPABLE));
	(void)fprintf(out, "timer-slack %d\n", prctl(PR_GET_TIMERSLACK));
	(void)fprintf(out, "alarm %ld\n", (long)timer.it_value.tv_sec);
	(void)fprintf(out, "personality %d\n", personality(0xffffffff));
	(void)fprintf(
	    out, "scheduling %d %d\n", sched_getscheduler(0), getpriority(PRIO_PROCESS, 0));
	write_first_line("oom_score_adj", "/proc/self/oom_score_adj");
	write_first_line("coredump_filter", "/proc/self/coredump_filter");
}

static void
write_arguments(char **argv)
{
	/* The path that execve() got, which a script would see as $0. */
	(void)fprintf(out, "program %s\n", (char *)getauxval(AT_EXECFN)); // NOLINT(*-int-to-ptr)
	for (int i = 0; argv[i]; i++)
		(void)fprintf(out, "argument-%d %s\n", i, argv[i]);
}

static void
on_signal(int signal)
{
	(void)signal;
	_exit(3);
}

/* Returns the listening socket, or -1. */
static int
open_port(const char *port)
{
	const struct sockaddr_in address = {.sin_family = AF_INET,
	    .sin_port = htons((uint16_t)strtol(port, NULL, 10)),
	    .sin_addr = {htonl(INADDR_LOOPBACK)}};
	int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
	struct stat before, after;

	if (fd < 0 || fstat(fd, &before) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 || listen(fd, 8) < 0 ||
	    fstat(fd, &after) < 0 || signal(SIGUSR2, on_signal) == SIG_ERR)
		return -1;
	(void)fprintf(out, "listener %s\n", before.st_ino == after.st_ino ? "own" : "replaced");
	(void)fprintf(out, "server %d\n", (int)getpid());
	(void)puts("observer: standard output");
	(void)fputs("observer: standard error\n", stderr);
	(void)fflush(stdout);
	return fd;
}

int
main(int argc, char **argv)
{
	char path[4096];
	int fd = -1;

	if (argc < 2)
		return 2;
	(void)snprintf(path, sizeof(path), "%s.new", argv[1]);
	out = fopen(path, "we");
	if (!out)
		return 1;
	write_arguments(argv);
	write_variables();
	write_descriptors();
	write_status();
	write_limits();
	write_process();
	if ((argc > 2 && (fd = open_port(argv[2])) < 0) || fclose(out) != 0 ||
	    rename(path, argv[1]) < 0) {
		perror("observer");
		return 1;
	}
	if (fd < 0)
		return 0;
	for (;;)
		(void)close(accept(fd, NULL, NULL));
}
