/*
 * linelevel: finds out how important a line is that any program wrote.
 */
#ifndef BROOD_BASE_LINELEVEL_H
#define BROOD_BASE_LINELEVEL_H

#include <stddef.h>

#include "lib/log/backtrace.h"

/* Returns the enum log_level that a line names, or -1 if it names none. The usual forms are known:
 *   <3>text                               as sd-daemon(3) has it
 *   2026-11-21 02:29:00 ERROR text        a word in capitals, at the beginning of the line
 *   [error] text    error: text           in small letters only so
 *   level=error     "level":"error"       logfmt and JSON, also "severity" and "levelname"
 *   "level":50                            the numbers of pino and bunyan
 * "fatal", "critical" and the like count as errors, "notice" as info, "trace" as debug. */
int linelevel_find(const char *text, size_t len);

/* The lines of one program in their order. All zero: at the beginning. */
struct linelevel_run {
	int level; /* of the last record; meaningful while is_open */
	bool is_open; /* the next line may belong to the same record */
	bool is_heading; /* the last line named a level or an exception */
	bool is_logged; /* the record began with a level, not with an exception */
	bool is_indented; /* the last line was, and continued a record */
	unsigned message_lines; /* that may still come between an exception and its first frame */
	struct backtrace trace;
};

/* Returns the level of the next line, or -1. A record of several lines, such as an error with its traceback,
 * names its level only in the first one, and has it in all. An exception that names no level is an error. */
int linelevel_next(struct linelevel_run *run, const char *text, size_t len);

#endif
