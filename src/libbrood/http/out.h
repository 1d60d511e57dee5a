/*
 * out: what connections send. Bytes are gathered in the server's buffer, which belongs to one connection at
 * a time, and leave in one write. The rest of what a socket did not take is kept in the connection.
 */
#ifndef BROOD_HTTP_OUT_H
#define BROOD_HTTP_OUT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/uio.h>

#define OUT_ANSWER_MAX 2048

struct conn;
struct out;

/* The beginning of an answer, in memory that no other thread uses. */
struct out_answer {
	int fd;
	bool is_last; /* as for out_flush_last() */
	size_t len;
	char data[OUT_ANSWER_MAX];
};

/* Adds to what goes out. 0, or -EPIPE or -ENOMEM, then the connection is closed. At most 3 parts. */
int out_write(struct conn *c, const void *data, size_t len);
int out_writev(struct conn *c, struct iovec *parts, int n);
/* Room for len bytes (at most HTTP_OUT_MAX) in the gathered bytes; the caller adds to out_len what
 * it has filled in. NULL: the connection was closed. */
char *out_room(struct conn *c, size_t len);
/* Writes what is gathered for c. Returns as out_write(). */
int out_flush(struct conn *c);
/* The same, but TCP holds the last packet back for the shutdown(2) that must follow. */
int out_flush_last(struct conn *c);
/* The socket has room again. False: it took nothing after all, or the connection was closed. */
bool out_send_rest(struct conn *c);

/* True if c is busy, and its only unsent bytes are gathered and fit a struct out_answer. */
bool out_can_take(const struct conn *c);
/* Moves those bytes to *ret. */
void out_take(struct conn *c, struct out_answer *ret);
/* Writes a, and then len bytes of body. It needs no lock. If the socket does not take everything, *unsent,
 * which must be NULL, gets the rest for c->out or mem_free(). Returns 0, -EPIPE or -ENOMEM. */
int out_send_answer(struct out_answer *a, const void *body, size_t len, struct out **unsent);

#endif
