/*
 * logwriter: the process that writes log files, so that a slow or full disk never holds the
 * master up. The master hands it lines over a pipe; it appends, reopens on request, and counts
 * what a full disk makes it drop (F7): one line says so when the disk takes lines again.
 */
#ifndef BROOD_SYS_LOGWRITER_H
#define BROOD_SYS_LOGWRITER_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/log/rotation.h"

struct err;

struct logwriter_settings {
	const char *path;
	const char *fallback; /* takes the place of path once that has no directory; or NULL */
	uid_t user;
	struct rotation rotation;
	uint64_t lost; /* lines that earlier writers have lost, and could not record */
	int lost_error; /* the errno that caused this */
};

/* Opens path for appending as the writer will (O_APPEND|O_CREAT|O_NOFOLLOW, 0640), so that a wrong path is an
 * error at the start. It must be a regular file. Root also refuses a world-writable directory, and follows links
 * by the rule of lib/linux/safepath.h, which explains `user`. Returns 0 or a negative errno. */
int logwriter_check(const char *path, uid_t user, struct err *e);
/* The same without making the file. */
int logwriter_test(const char *path, uid_t user, struct err *e);
/* Creates the missing directories above path, where the same rules allow a file. 0 or negative errno. */
int logwriter_make_directory(const char *path, uid_t user, struct err *e);
/* Reads "LINES:ERRNO" into the members lost and lost_error. Returns 0 or -EINVAL. */
int logwriter_parse_lost(const char *text, struct logwriter_settings *settings);
/* Body of the process: reads descriptor 0 until EOF, appends whole lines to path; SIGUSR1
 * reopens (the old file is kept when that fails, L4, S7); TERM and INT are ignored so that last
 * words get out; ends at EOF. Returns the exit code. path "-": copies to descriptor 1 as it is
 * (blocking, nothing is opened or reopened): for a standard output that the master can't open
 * anew without blocking.
 *
 * When the file is full (lib/log/rotation.h), it is put aside and a new one begun, between two lines.
 * The new file gets the mode, owner and group of the old one. A full disk costs new lines, never a
 * rotated file. A file that was moved or deleted is created again. If a file ends in the middle of a line,
 * that line is ended first.
 *
 * While path cannot be opened, the writer continues in the fallback, or else in the directory of
 * its open file. If that directory has been deleted too, the lines are counted as lost.
 *
 * Under pm2-logrotate, rotated files are called PATH.brood.N, so that those of logrotate are left alone. */
int logwriter_main(const struct logwriter_settings *settings);

#endif
