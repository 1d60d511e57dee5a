/*
 * borrow: access to the descriptors and the memory of another process.
 */
#ifndef BROOD_SYS_BORROW_H
#define BROOD_SYS_BORROW_H

#include <stdint.h>
#include <sys/types.h>

/* A close-on-exec copy of descriptor `number` of process pid, if it is the file with that inode;
 * the process may have put another one there. pid must be a child that is not reaped, so that it
 * is nobody else's. -ENOENT: it is another file; -EPERM, -ENOSYS where that is not allowed. */
int borrow_fd(pid_t pid, int number, ino_t inode, int *ret_fd);

/* Copies up to size bytes from the memory of process pid, stopping at an unmapped page.
 * Returns the length or a negative errno. */
ssize_t borrow_memory(pid_t pid, uint64_t address, void *buf, size_t size);

#endif
