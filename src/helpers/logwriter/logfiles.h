/*
 * logfiles: the full files of a log, beside the current one: PATH.1 is the newest. Each is either
 * plain or compressed (PATH.1.gz). For the log writer: everything here may wait for a slow disk.
 *
 * gzip compresses a file while the log writer goes on. It reads from a descriptor, so the file may
 * get another number meanwhile. Only one gzip runs at a time, and the other plain files wait for it.
 */
#ifndef BROOD_SYS_LOGFILES_H
#define BROOD_SYS_LOGFILES_H

#include <sys/types.h>

struct err;
struct stat;

struct logfiles {
	const char
	    *path; /* of the current file, in the working directory; must outlive the struct */
	bool is_module; /* under pm2-logrotate, where the full files are called PATH.brood.N */
	unsigned keep; /* full files that are kept; 0 = none */
	bool compress;
	pid_t gzip; /* 0 = not running */
	unsigned at; /* the file that gzip reads: its number, its inode and its size */
	ino_t ino;
	off_t size;
	int part_fd; /* the file that gzip writes; valid while it runs */
	ino_t emptied; /* the file that was last copied and emptied, or 0 */
};

/* Puts the current file aside as PATH.1, and removes what is one too many.
 * fd: the descriptor by which the caller writes to PATH; if
 * PATH is another file by now, somebody else has put it aside, and nothing is done. Afterwards the
 * caller opens PATH anew. 0, or a negative errno with e: PATH is then where it was.
 *
 * With is_module, a file that may be open elsewhere is copied and emptied instead of renamed. The check takes
 * a lease, so the caller must ignore SIGIO. If the file has a hole after it was emptied, it is renamed after
 * all, and not compressed. */
int logfiles_turn(struct logfiles *f, int fd, struct err *e);
/* With f->compress, starts gzip on the newest rotated file that is still plain. Does nothing while gzip runs. */
void logfiles_compress(struct logfiles *f);
/* Creates a file as openat() with O_CREAT | O_EXCL does, and gives it the mode, owner and group of model, as far as
 * this process is allowed to. Returns the descriptor, or -1 with errno set. */
int logfiles_create(int dir, const char *name, int flags, const struct stat *model);
/* Call this after SIGCHLD: a compressed file takes the place of the plain one, and gzip starts on the next. */
void logfiles_on_child(struct logfiles *f);
/* Ends gzip, if it runs; the file stays as it was. */
void logfiles_done(struct logfiles *f);

#endif
