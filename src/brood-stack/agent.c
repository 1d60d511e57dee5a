/*
 * agent: asks the loopwatch thread of a Node.js or libbrood worker for its stack (lib/util/loopwatch.h),
 * and turns the addresses of native frames into names.
 */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "brood-stack/inspect.h"
#include "lib/linux/cred.h"
#include "lib/linux/elf.h"
#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/util/lineiter.h"
#include "lib/util/loopwatch.h"
#include "lib/util/procfs.h"
#include "lib/util/words.h"

#define RETRY_MS 100
#define TRIES    50

struct native_frame {
	char address[20], path[512]; /* path: by which this process can open the ELF file */
	char module[400]; /* the same, as the worker knows it */
	char source[400]; /* "FILE:LINE", or "" */
	bool is_guessed, is_located;
};

static pid_t
find_watch_thread(pid_t pid)
{
	struct procfs tasks;
	char name[32], comm[32];
	int tid;

	(void)procfs_open(&tasks, pid, "task");
	while ((tid = procfs_next_entry(&tasks)) >= 0) {
		(void)snprintf(name, sizeof(name), "task/%d/comm", tid);
		if (tid != pid && procfs_read(pid, name, comm, sizeof(comm)) > 0 &&
		    strcmp(comm, LOOPWATCH_THREAD "\n") == 0)
			break;
	}
	procfs_close(&tasks);
	return tid;
}

/* Returns the connection from the thread, or -1. Two pending signals merge into one, so it asks again. */
static int
call_thread(const struct inspection *in, pid_t tid)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	int len = snprintf(at.sun_path + 1, sizeof(at.sun_path) - 1, LOOPWATCH_SOCKET, getpid());
	int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), fd = -1;
	struct cred_peer peer;

	if (listener < 0 ||
	    bind(listener, (struct sockaddr *)&at,
	        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len)) < 0 ||
	    listen(listener, 8) < 0)
		fd_close(&listener);
	for (int i = 0; listener >= 0 && fd < 0 && i < TRIES && clock_now_us() < in->deadline_us;
	     i++) {
		if (syscall(SYS_tgkill, in->pid, tid, LOOPWATCH_SIGNAL) < 0)
			break;
		(void)poll(&(struct pollfd){listener, POLLIN, 0}, 1, RETRY_MS);
		fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
		if (fd >= 0 && (cred_peer(fd, &peer) < 0 || peer.pid != in->pid))
			fd_close(&fd);
	}
	fd_close(&listener);
	return fd;
}

/* Gets the source lines of the first frame and all others in its file, if addr2line is installed. */
static void
locate_frames(const struct inspection *in, struct native_frame *frames, size_t len)
{
	const char *argv[LOOPWATCH_FRAMES_MAX + 4] = {"addr2line", "-e", frames->path};
	struct str output = {0};
	struct line_iter l;
	size_t n = 3;

	for (size_t i = 0; i < len; i++)
		if (strcmp(frames[i].path, frames->path) == 0)
			argv[n++] = frames[i].address;
	/* Debug information for system libraries is large, and says little about the app. */
	if (!word_begins(frames->module, "/lib") && !word_begins(frames->module, "/usr/lib"))
		(void)inspect_run(in, argv, &output, NULL);
	l = line_iter_of_string(str_text(&output));
	for (size_t i = 0; i < len; i++) {
		if (strcmp(frames[i].path, frames->path) != 0)
			continue;
		frames[i].is_located = true;
		if (line_iter_next(&l) && l.text[0] == '/')
			(void)snprintf(
			    frames[i].source, sizeof(frames[i].source), "%.*s", (int)l.len, l.text);
	}
	str_free(&output);
}

static void
add_native_frame(struct inspection *in, struct native_frame *f)
{
	int fd = open(f->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	char name[256], *colon = strrchr(f->source, ':');
	long line = colon ? strtol(colon + 1, NULL, 10) : 0;
	json_t *frame;

	if (fd < 0 || !elf_find_function(fd, strtoull(f->address, NULL, 16), name, sizeof(name)))
		(void)snprintf(name, sizeof(name), "%s", f->address);
	fd_close(&fd);
	if (colon)
		*colon = '\0';
	frame = threaddump_add_frame(&in->dump, name, line > 0 ? f->source : f->module, line);
	if (f->is_guessed)
		(void)json_object_set_new(frame, "guessed", json_true());
}

/* The lines are those of libbrood/worker/backtrace.h. */
static void
add_native_frames(struct inspection *in, const char *text)
{
	static struct native_frame frames[LOOPWATCH_FRAMES_MAX];
	size_t len = 0;

	for (struct line_iter l = line_iter_of_string(text);
	     len < LOOPWATCH_FRAMES_MAX && line_iter_next(&l); len++) {
		struct native_frame *f = &frames[len];
		char line[sizeof(f->module)], *file;

		*f = (struct native_frame){.is_guessed = l.text[0] == '?'};
		(void)snprintf(line, sizeof(line), "%.*s", (int)l.len, l.text);
		(void)snprintf(f->address, sizeof(f->address), "0x%llx",
		    strtoull(line + (l.len > 0), &file, 16));
		file += *file == ' ';
		(void)snprintf(f->module, sizeof(f->module), "%s", file);
		(void)snprintf(f->path, sizeof(f->path), "/proc/%d/%s%s", (int)in->pid,
		    !*file         ? "exe"
		    : *file == '/' ? "root"
		                   : "cwd/",
		    file);
		if (!*f->module)
			(void)procfs_readlink(in->pid, "exe", f->module, sizeof(f->module));
	}
	for (size_t i = 0; i < len; i++) {
		if (!frames[i].is_located)
			locate_frames(in, frames + i, len - i);
		add_native_frame(in, &frames[i]);
	}
}

static void
read_answer(struct inspection *in, const char *answer)
{
	const char *frames = strchr(answer, '\n');
	int tid_at = 0;

	if (!frames ||
	    sscanf(answer, "%15[a-z] %15[a-z] %n", in->runtime, in->state, &tid_at) != 2) {
		str_add(&in->note, "the process did not answer the request for its stack");
		return;
	}
	threaddump_add_thread(
	    &in->dump, THREADDUMP_PY_SPY, "event loop", strtol(answer + tid_at, NULL, 10), true);
	if (strcmp(in->runtime, "node") != 0)
		add_native_frames(in, frames + 1);
	else if (frames[1] != '\0')
		inspect_feed(in, frames + 1);
	else if (strcmp(in->state, "idle") != 0)
		str_add(
		    &in->note, "no JavaScript stack is available until the native call returns");
}

bool
inspect_with_agent(struct inspection *in)
{
	pid_t tid = find_watch_thread(in->pid);
	struct str answer = {0};
	int fd;

	if (tid < 0)
		return false;
	fd = call_thread(in, tid);
	if (fd >= 0 && send(fd, &in->since_us, sizeof(in->since_us), MSG_NOSIGNAL) > 0)
		inspect_read_all(in, fd, &answer);
	fd_close(&fd);
	read_answer(in, str_text(&answer));
	str_free(&answer);
	return true;
}
