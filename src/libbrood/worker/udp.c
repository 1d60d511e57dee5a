/*
 * udp: brood_udp_open(), the UDP socket of a worker. The worker itself does nothing with such sockets: a
 * program reads them by tasks.
 */
#include <errno.h>

#include "lib/util/fd.h"
#include "brood.h"
#include "worker/listeners.h"

int
brood_udp_open(const char *name, const char *address)
{
	int fd = listeners_find_udp(name), r;

	if (fd < 0 && (listeners_given() != 0 || address == NULL))
		return fd;
	if (fd < 0)
		return listeners_bind_udp(address);
	r = fd_set_nonblocking(fd, true);
	if (r == 0)
		r = fd_set_cloexec(fd, true);
	return r == 0 ? fd : r;
}
