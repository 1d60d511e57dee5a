/*
 * requestlog: the failing and waiting requests that an app's workers have reported. Paths can hold secrets,
 * so only the method "why" shows them. Times are monotonic, and old entries need no timer to expire.
 */
#ifndef BROOD_API_REQUESTLOG_H
#define BROOD_API_REQUESTLOG_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/proto/msg.h"

#define REQUESTLOG_MINUTES     5 /* how long a wait is shown after it has ended */
#define REQUESTLOG_WAITING_MAX 1024

struct request_note {
	char text[MSG_REQUEST_MAX + 1]; /* "GET /search"; "" = no request */
	uint64_t worker;
	pid_t sender; /* one of the worker's processes; 0 = its channel */
	unsigned slot, generation;
	unsigned status; /* of a failed request */
	uint64_t at_us;
	uint64_t waited_ms; /* by at_us */
};

/* A zero-initialized log is empty. */
struct requestlog {
	struct request_note failed; /* the last one */
	struct request_note waited[REQUESTLOG_MINUTES + 1]; /* the longest to end in each minute */
	struct request_note *waiting; /* the oldest of each sender */
	size_t waiting_len, waiting_cap;
};

void requestlog_done(struct requestlog *log);

/* Ends the sender's previous wait, and starts this one unless its text is empty or there is no room. */
void requestlog_set_waiting(struct requestlog *log, const struct request_note *note);
/* Ends the waits of a worker that has exited. */
void requestlog_end_worker(struct requestlog *log, uint64_t worker, uint64_t now_us);
/* Drops the wait of a process that has exited at an unknown time. */
void requestlog_forget_sender(struct requestlog *log, uint64_t worker, pid_t sender);

/* Adds failed_request and slowest_request to the result of "why", if there are any. has_exited may be NULL;
 * it is asked about senders, whose exits the master does not see. */
void requestlog_put(
    json_t *why, const struct requestlog *log, uint64_t now_us, bool (*has_exited)(pid_t pid));

/* For the next master. Loading skips invalid notes. */
json_t *requestlog_save(const struct requestlog *log);
void requestlog_load(struct requestlog *log, const json_t *saved);

#endif
