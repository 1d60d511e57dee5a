/*
 * jvm: gets a thread dump the way jcmd does, so that it needs no JDK and stays out of the app's output.
 * When HotSpot gets SIGQUIT while /tmp/.attach_pidPID exists, it starts listening on /tmp/.java_pidPID.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "brood-stack/inspect.h"
#include "lib/linux/cred.h"
#include "lib/linux/proc.h"
#include "lib/util/clock.h"
#include "lib/util/fd.h"

#define RETRY_MS 10
#define TRIES    400

/* Returns a connection to the JVM itself, or -1. */
static int
connect_to_jvm(pid_t pid)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct cred_peer peer;

	(void)snprintf(to.sun_path, sizeof(to.sun_path), "/proc/%d/root/tmp/.java_pid%d", pid, pid);
	if (fd >= 0 && (connect(fd, (struct sockaddr *)&to, sizeof(to)) < 0 ||
	                   cred_peer(fd, &peer) < 0 || peer.pid != pid))
		fd_close(&fd);
	return fd;
}

/* SIGQUIT would kill a JVM that is still starting, or that runs with -Xrs. */
static int
start_listener(pid_t pid)
{
	char path[64];
	int fd = -1, marker;

	(void)snprintf(path, sizeof(path), "/proc/%d/root/tmp/.attach_pid%d", pid, pid);
	marker = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (proc_has_handler(pid, SIGQUIT) && kill(pid, SIGQUIT) == 0)
		for (int i = 0; i < TRIES && (fd = connect_to_jvm(pid)) < 0; i++)
			(void)poll(NULL, 0, RETRY_MS);
	if (marker >= 0)
		(void)unlink(path);
	fd_close(&marker);
	return fd;
}

/* Reads to the end or the deadline. */
static void
read_dump(const struct inspection *in, int fd, struct str *out)
{
	char buf[16384];
	uint64_t now_us;
	ssize_t n;

	while (out->len < INSPECT_OUTPUT_MAX && (now_us = clock_now_us()) < in->deadline_us &&
	       poll(&(struct pollfd){fd, POLLIN, 0}, 1, (int)((in->deadline_us - now_us) / 1000)) >
	           0 &&
	       (n = read(fd, buf, sizeof(buf))) > 0)
		str_add_n(out, buf, (size_t)n);
}

void
inspect_jvm(struct inspection *in)
{
	/* The protocol version, the command and three empty arguments, each ending in a NUL. */
	static const char request[] = "1\0threaddump\0\0\0";
	struct str dump = {0};
	int fd = connect_to_jvm(in->pid);

	if (fd < 0)
		fd = start_listener(in->pid);
	if (fd >= 0 && send(fd, request, sizeof(request), MSG_NOSIGNAL) > 0)
		read_dump(in, fd, &dump);
	fd_close(&fd);
	inspect_feed(in, str_text(&dump));
	if (!strstr(str_text(&dump), " nid="))
		str_add(&in->note,
		    "the JVM did not answer on its attach socket; look for a thread dump in `brood logs`");
	str_free(&dump);
}
