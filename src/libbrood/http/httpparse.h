/*
 * httpparse: bytes of one connection become requests, by llhttp, within limits; and for brood_fetch(),
 * responses.
 *
 * A request is assembled here, text and body, in memory that is kept from one request to the next
 * and given back by parse_trim(). One that wants more than the limits is refused with the status
 * that says so; what two servers could read as different requests (two lengths, a length beside a
 * coding, a coding that is not ours, a header name that is none) is refused as well. It must not
 * read, write or know the time.
 *
 * A body may also be a stream: parse_read_body() takes from the front of it what has come. Its length
 * has no limit then, and whoever feeds the parse does not feed more than is to be kept.
 */
#ifndef BROOD_HTTP_HTTPPARSE_H
#define BROOD_HTTP_HTTPPARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <llhttp.h>

struct parse_limits {
	size_t header_max; /* request line and headers, trailers included */
	size_t body_max;
	bool stops_at_body; /* PARSE_HEAD comes before each body */
};

enum parse_event {
	PARSE_MORE, /* all bytes were taken, the request goes on */
	PARSE_HEAD, /* a body follows: parse_take_body() says how; bytes after the head were left alone */
	PARSE_COMPLETE, /* one request is complete; bytes after it were left alone */
	PARSE_BAD, /* answer p->status and close: the stream cannot be followed any more */
};

/* Where the next byte of the head stands. */
enum parse_line {
	LINE_NONE, /* before the request line */
	LINE_BEGIN,
	LINE_INSIDE,
	LINE_BODY, /* behind the head */
};

/* Offsets into text, each string with a zero behind it. */
struct parse_header {
	uint32_t name, value;
	uint32_t name_len;
};

struct parse {
	llhttp_t parser;
	const struct parse_limits *limits;
	char *text; /* the target, then names and values */
	struct parse_header *headers;
	char *body; /* with a zero behind body_len */
	size_t text_len, text_cap;
	size_t body_len, body_cap;
	size_t body_at; /* what parse_read_body() has taken */
	size_t n_headers, headers_cap;
	size_t head_bytes;
	uint64_t raw_bytes; /* of this request, framing included */
	int status; /* of PARSE_BAD: 400, 413, 414, 417, 431, 501, 503 (no memory) or 505 */
	uint32_t host; /* the value of Host, where there is one: its place in text */
	uint8_t hosts, codings; /* how many such headers; 2: or more */
	enum parse_line line;
	bool is_folded; /* a header goes on in a second line */
	char held[4]; /* line ends of a response's head that llhttp has not seen yet */
	uint8_t n_held;
	bool ends_bare; /* the head ends with LF and not with CR LF */
	char last; /* byte of the read before this one */
	bool is_unknown_method; /* text gets the rest of the request line */
	bool begun; /* at least one byte of the request was seen */
	bool complete;
	bool is_at_body; /* PARSE_HEAD was returned */
	bool is_stream;
	bool in_trailer; /* headers from here on belong to nobody */
	bool keep_alive; /* of the complete request */
	bool is_head;
	bool is_http10;
	bool wants_continue; /* "100 Continue" is due; who has said it turns this off */
};

/* All zero is a parse that holds no memory: then parse_start() for each request. */
void parse_start(struct parse *p, const struct parse_limits *limits);
/* The same for a response; is_head: to a HEAD, so it has no body. */
void parse_start_response(
    struct parse *p, const struct parse_limits *limits, bool is_head, bool is_stream);
/* The stream has ended. True: this completes a response that has no other end. */
bool parse_finish(struct parse *p);
/* Gives memory back that an ordinary request does not need. */
void parse_trim(struct parse *p);
void parse_done(struct parse *p);

/* Takes up to len bytes; *ret_used says how many. After PARSE_COMPLETE and PARSE_BAD never again. */
enum parse_event parse_feed(struct parse *p, const char *data, size_t len, size_t *ret_used);

/* After PARSE_HEAD: goes on with a body that is put together, or is a stream. False: as PARSE_BAD. */
bool parse_take_body(struct parse *p, bool is_stream);
/* Moves up to len bytes of the body to data; returns how many. */
size_t parse_read_body(struct parse *p, void *data, size_t len);
/* Returns how many bytes of the body have come and were not read. */
size_t parse_unread(const struct parse *p);

/* True: the head is complete. */
bool parse_has_head(const struct parse *p);
/* Whether a request has begun and is not complete. */
bool parse_is_inside(const struct parse *p);

/* Whether the answer has no body: known before the request is complete. */
bool parse_asks_head(const struct parse *p);

/* Of a complete request. */
const char *parse_method(const struct parse *p);
const char *parse_target(const struct parse *p);
/* The first of that name, whatever its case, or NULL. */
const char *parse_header(const struct parse *p, const char *name);
/* The i-th, from 0 on. False: there are not so many. */
bool parse_header_at(
    const struct parse *p, size_t i, const char **ret_name, const char **ret_value);

/* Makes room for more bytes at *data, of which len are in use: at first for first of them, then for
 * twice as many. False: no memory. */
bool parse_reserve(char **data, size_t *cap, size_t len, size_t more, size_t first);

/* A header that somebody may send: its name is a token, its value has no control character. */
bool parse_is_token(const char *s, size_t len);
bool parse_is_field_value(const char *s, size_t len);

#endif
