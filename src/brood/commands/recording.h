/*
 * recording: the CLI's end of the socket to a worker's recorder (broodd/compat/recorder.cjs), and the file that
 * it fills. The worker is not trusted: its messages are bounded, and it chooses no path.
 */
#ifndef BROOD_CLI_RECORDING_H
#define BROOD_CLI_RECORDING_H

#include <jansson.h>
#include <stdint.h>

#include "lib/util/str.h"

#define RECORDING_LINE_MAX (1024 * 1024)

/* Begin with RECORDING_INIT, and end with recording_done(). */
struct recording {
	int socket; /* owned; -1 until the caller sets it */
	int file;
	struct str path, draft; /* draft is empty if the file is written in place */
	struct str unread;
	uint64_t bytes_due; /* of the file, before the next message */
	uint64_t bytes; /* of the file, so far */
	int file_error; /* a negative errno, if writing the file has failed */
};

#define RECORDING_INIT {.socket = -1, .file = -1}

/* Creates a hidden file with mode 0600 beside path. A device or FIFO is opened instead. Returns 0 or a negative errno. */
int recording_create_file(struct recording *r, const char *path);
/* Gives the file its name. Returns 0 or a negative errno. */
int recording_keep_file(struct recording *r);
/* Closes the socket, which cancels the recording, and removes a file that was not kept. */
void recording_done(struct recording *r);

/* Sends a word. If the worker has gone, recording_next() reports that. */
void recording_send(struct recording *r, const char *word);
/* Waits up to wait_ms for the next message, and copies data to the file. Returns 0 with a new reference in *ret, or:
 * -EAGAIN if there is none yet, -ECONNRESET at the end, -EPROTO for garbage, r->file_error, or another errno. */
int recording_next(struct recording *r, int wait_ms, json_t **ret);

#endif
