/*
 * logrecord: the output of a worker on its way from the master to a log writer, which gives it the form that
 * the user wants.
 *
 * In the pipe to a log writer, text and records follow each other. Text is whole lines that are written as they
 * are. A record is this struct with `len` bytes behind it: one or more lines of a worker with their newlines,
 * or a piece of a line that was cut, without one. LOGRECORD_MARK tells a record from text, where control
 * characters are escaped. Both ends are the same program, so that the struct has one layout.
 */
#ifndef BROOD_BASE_LOGRECORD_H
#define BROOD_BASE_LOGRECORD_H

#include <stddef.h>
#include <stdint.h>

struct str;

#define LOGRECORD_MARK     '\001'
#define LOGRECORD_APP_SIZE 49

/* The form of a line in the log:
 *   text   TIME app.slot out TEXT      as broodd/output/output.h has it
 *   json   {"time":"TIME","app":"web","slot":0,"pid":812,"stream":"out","message":"TEXT"}
 *          with "partial":true for a piece of a line
 *   raw    the bytes of the worker */
enum logrecord_form { LOGRECORD_TEXT, LOGRECORD_JSON, LOGRECORD_RAW, LOGRECORD_FORM_MAX };

struct logrecord {
	char mark; /* LOGRECORD_MARK */
	bool is_stderr;
	bool is_partial; /* the piece of a line; more follows */
	uint8_t form; /* enum logrecord_form */
	char app[LOGRECORD_APP_SIZE];
	bool has_local_time; /* TIME has the local offset; only in the form text */
	bool takes_loss; /* no lines; the next writer will record this one's loss */
	uint32_t slot;
	int32_t pid;
	uint32_t len;
	uint64_t lost; /* lines that are missing before this record */
	uint64_t wall_ms;
};

/* Returns the length of the record or line at the beginning of bytes. It may be larger than len if the
 * rest is not there yet; a line without its end has all len bytes. */
size_t logrecord_item_length(const char *bytes, size_t len);

/* Cuts the next line off the bytes of a record, without CR and newline. Returns false at the end. */
bool logrecord_take_line(const char **at, size_t *left, const char **ret_line, size_t *ret_len);

/* Appends the lines of a record in its form until out has `most` bytes. Moves *at and *left, the rest of the
 * record's bytes, behind them. */
void logrecord_add_lines(
    struct str *out, const struct logrecord *r, const char **at, size_t *left, size_t most);
/* Appends a line that says how many lines of the worker are missing (r->lost). The form raw has no such
 * line. */
void logrecord_add_lost(struct str *out, const struct logrecord *r);

#endif
