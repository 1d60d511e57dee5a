/*
 * borrow: see the header.
 */
#include "lib/linux/borrow.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/procfs.h"

int
borrow_fd(pid_t pid, int number, ino_t inode, int *ret_fd)
{
	int pidfd = (int)syscall(SYS_pidfd_open, pid, 0), fd, r = 0;
	struct stat st;

	if (pidfd < 0)
		return -errno;
	fd = (int)syscall(__NR_pidfd_getfd, pidfd, number, 0);
	if (fd < 0)
		r = errno == EBADF ? -ENOENT : -errno;
	else if (fstat(fd, &st) != 0)
		r = -errno;
	else if (st.st_ino != inode)
		r = -ENOENT;
	fd_close(&pidfd);
	if (r < 0)
		fd_close(&fd);
	else
		*ret_fd = fd;
	return r;
}

ssize_t
borrow_memory(pid_t pid, uint64_t address, void *buf, size_t size)
{
	/* process_vm_readv() need not split an iovec at an unmapped page. */
	const size_t to_page_end = 4096 - (size_t)(address % 4096);
	const size_t first = to_page_end < size ? to_page_end : size;
	const struct iovec here = {buf, size};
	const struct iovec there[] = {{(void *)(uintptr_t)address, first},
	    {(void *)(uintptr_t)(address + first), size - first}};
	ssize_t n = process_vm_readv(pid, &here, 1, there, 2, 0);
	int error = errno;
	struct procfs mem;

	if (n >= 0)
		return n;
	/* The default seccomp profile of Docker 20.10 refuses the call, but leaves /proc readable. */
	if ((error != EPERM && error != ENOSYS) || procfs_open(&mem, pid, "mem") < 0)
		return -error;
	n = pread(mem.fd, buf, size, (off_t)address);
	procfs_close(&mem);
	return n < 0 ? -EFAULT : n;
}
