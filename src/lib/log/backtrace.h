/*
 * backtrace: recognizes exceptions and their stack traces in a program's output, as Node.js, Python, Ruby,
 * Go, Java and .NET print them. The result decides only what is shown.
 */
#ifndef BROOD_LOG_BACKTRACE_H
#define BROOD_LOG_BACKTRACE_H

#include <stddef.h>

enum backtrace_line {
	BACKTRACE_TEXT, /* not part of a stack trace */
	BACKTRACE_EXCEPTION, /* "TypeError: text", which its frames follow */
	BACKTRACE_CAUSE, /* an exception that explains the lines above it, as "Caused by:" does */
	BACKTRACE_FRAME, /* of a trace that starts with the innermost frame */
	BACKTRACE_PYTHON, /* the heading or a frame of a traceback, which ends with its exception */
	BACKTRACE_DETAIL, /* another line that continues the one above it, such as an indented one */
};

/* The state of one stream. Initialize it to zero. */
struct backtrace {
	enum backtrace_line last;
	bool in_goroutine;
};

/* Classifies the stream's next line. The text has no newline, may have colors, and needs no NUL. */
enum backtrace_line backtrace_next(struct backtrace *b, const char *text, size_t len);

#endif
