/*
 * backtrace: takes the stack of another thread of this process, without interrupting its system calls.
 */
#ifndef BROOD_WORKER_BACKTRACE_H
#define BROOD_WORKER_BACKTRACE_H

#include <sys/types.h>

struct loopwatch_stack;

/* The capture function of loopwatch_host. Each line is "=ADDRESS FILE", with the hexadecimal address of
 * an instruction in that ELF file; FILE is empty for the program itself. A line starts with "?" instead if
 * the frame may be left over from an earlier call. Only one thread may call this. */
void backtrace_capture(pid_t thread, struct loopwatch_stack *s);

#endif
