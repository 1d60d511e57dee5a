/*
 * uvinit: turns off libuv's io_uring. The only switch is an environment variable, which child processes
 * must not inherit. setenv() could free memory under another thread's getenv(), so a copy of the
 * environment is swapped in instead.
 */
#include "lib/util/uvinit.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#define FIRST_AFFECTED 0x012d00 /* 1.45.0 */
#define FIRST_FIXED    0x013100 /* 1.49.0 */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char **copy; /* never freed, because another thread may still be reading it */

static int
init_first_loop(struct uv_loop_s *loop, int (*init)(struct uv_loop_s *loop))
{
	char **original = environ;
	size_t len = 0;
	int r;

	while (original && original[len])
		len++;
	copy = calloc(len + 2, sizeof(*copy));
	if (!copy)
		return -ENOMEM;
	copy[0] = "UV_USE_IO_URING=0";
	for (size_t i = 0; i < len; i++)
		copy[i + 1] = original[i];
	environ = copy;
	r = init(loop);
	environ = original;
	return r;
}

int
uvinit_loop(struct uv_loop_s *loop, int (*init)(struct uv_loop_s *loop), unsigned version)
{
	int r;

	if (version < FIRST_AFFECTED || version >= FIRST_FIXED)
		return init(loop);
	(void)pthread_mutex_lock(&lock);
	r = copy ? init(loop) : init_first_loop(loop, init);
	(void)pthread_mutex_unlock(&lock);
	return r;
}
