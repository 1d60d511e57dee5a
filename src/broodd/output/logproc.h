/*
 * logproc: the process that writes for a sink whose descriptor may block. It is this program again,
 * started with --log-writer, at the read end of a pipe (helpers/logwriter/logwriter.h). A writer that dies is
 * started again after a pause of 1 s, which doubles up to 60 s. If it was killed, lines wait for
 * the next one. If it exited because it cannot open its file, they are dropped, and the caller of
 * sink_put() counts them.
 */
#ifndef BROOD_OUTPUT_LOGPROC_H
#define BROOD_OUTPUT_LOGPROC_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct logproc;
struct sink;
struct sink_loss;

/* Attaches s to a pipe, from which a writer reads that starts 10 ms later. If s->path is NULL, the writer
 * copies to the master's descriptor s->standard. Returns 0, or a negative errno with e. */
int logproc_start(struct sink *s, struct logproc **ret, struct err *e);
/* Starts that writer at once, if it has not started yet. */
void logproc_start_now(struct logproc *p);
void logproc_reopen(struct logproc *p);
/* While awaits is true, calls sink_flush() now and then, which frees the lines that the writer has read. */
void logproc_await_reading(struct logproc *p, bool awaits);
/* Starts another writer in place of the running one, since the sink's settings have changed. The old one first
 * writes what it has been sent, so that the lines keep their order, and only one process rotates the file. */
void logproc_replace(struct logproc *p);
/* Returns true until that old writer has ended. */
bool logproc_is_being_replaced(const struct logproc *p);
/* Moves the lines that the writer has lost, and has yet to record in its log, to the sink's member `untold`. Call
 * this when the writer has nothing left to write. */
void logproc_take_loss(struct logproc *p);
/* Returns those lines, and leaves them to the writer. */
struct sink_loss logproc_get_loss(struct logproc *p);
/* Returns the CPU time that the writer has used, or 0. */
uint64_t logproc_get_cpu_ns(const struct logproc *p);
/* Returns true if a writer runs, or will read what s has written. */
bool logproc_is_running(const struct logproc *p);
/* Call this repeatedly while the master ends: starts the writer if it has not started yet, as soon as its
 * predecessor has ended. A master that can't start its workers ends so early, and the lines say why. */
void logproc_start_last(struct logproc *p);
/* Waits until the writer has exited, but not past end_us of clock_now_us(). Close its input first. Once the
 * master has exited, a script may read the log, and a container's init exits too, which kills the writer. */
void logproc_wait(const struct logproc *p, uint64_t end_us);
/* Frees p when libuv has closed its handles. The process ends by itself, after its last lines. */
void logproc_close(struct logproc *p);

#endif
