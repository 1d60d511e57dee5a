/*
 * httpparse: see httpparse.h. llhttp pauses at the end of each request (the callback returns HPE_PAUSED),
 * so that pipelined requests are answered one at a time and in order.
 */
#include "http/httpparse.h"

#include <string.h>
#include <strings.h>

#include "lib/util/array.h"
#include "lib/util/mem.h"

#define TEXT_FIRST    1024
#define HEADERS_FIRST 16
#define BODY_FIRST    4096
/* What a request may leave behind for the next one. */
#define TEXT_KEPT    8192
#define HEADERS_KEPT 64
#define BODY_KEPT    16384
#define HEADER_EXTRA 4 /* ": " and the line end: many empty headers have their price as well */

/* The kinds of each byte: allowed in a token, allowed in a host name, or a control character. The parser looks up
 * each byte of a head once or twice. */
enum { TOKEN = 1, HOST = 2, CONTROL = 4 };
#define BOTH (TOKEN | HOST)

/* clang-format off */
static const uint8_t kinds[256] = {
	[0 ... '\t' - 1] = CONTROL, ['\t' + 1 ... ' ' - 1] = CONTROL, [0x7f] = CONTROL,
	['0' ... '9'] = BOTH, ['A' ... 'Z'] = BOTH, ['a' ... 'z'] = BOTH,
	['!'] = BOTH, ['$'] = BOTH, ['%'] = BOTH, ['&'] = BOTH, ['\''] = BOTH, ['*'] = BOTH,
	['+'] = BOTH, ['-'] = BOTH, ['.'] = BOTH, ['_'] = BOTH, ['~'] = BOTH,
	['#'] = TOKEN, ['^'] = TOKEN, ['`'] = TOKEN, ['|'] = TOKEN,
	['('] = HOST, [')'] = HOST, [','] = HOST, [';'] = HOST, ['='] = HOST,
};
/* clang-format on */

static bool
is_kind(char c, int kind)
{
	return (kinds[(unsigned char)c] & kind) != 0;
}

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t';
}

static struct parse *
parse_of(llhttp_t *parser)
{
	return parser->data;
}

/* Any non-zero value stops llhttp; the status says why. */
static int
refuse(struct parse *p, int status)
{
	if (p->status == 0)
		p->status = status;
	return -1;
}

bool
parse_reserve(char **data, size_t *cap, size_t len, size_t more, size_t first)
{
	return len + more <= *cap ||
	       ARRAY_RESERVE(*data, *cap, len + more > first ? len + more : first) == 0;
}

/* One byte more: text is there also when nothing was added. */
static inline int
add_text(struct parse *p, const char *at, size_t len)
{
	if (p->text_cap - p->text_len <= len &&
	    !parse_reserve(&p->text, &p->text_cap, p->text_len, len + 1, TEXT_FIRST))
		return refuse(p, 503);
	memcpy(p->text + p->text_len, at, len);
	p->text_len += len;
	return 0;
}

static int
count_head(struct parse *p, size_t len, int status)
{
	p->head_bytes += len;
	return p->head_bytes > p->limits->header_max ? refuse(p, status) : 0;
}

static int
on_message_begin(llhttp_t *parser)
{
	parse_of(parser)->begun = true;
	return 0;
}

static int
on_url(llhttp_t *parser, const char *at, size_t len)
{
	struct parse *p = parse_of(parser);

	if (count_head(p, len, 414) != 0)
		return -1;
	return add_text(p, at, len);
}

static int
on_url_complete(llhttp_t *parser)
{
	return add_text(parse_of(parser), "", 1);
}

/* --- headers --------------------------------------------------------------------------------- */

static struct parse_header *
last_header(struct parse *p)
{
	return &p->headers[p->n_headers - 1];
}

static int
add_header(struct parse *p)
{
	if (ARRAY_RESERVE(p->headers, p->headers_cap,
	        p->n_headers < HEADERS_FIRST ? HEADERS_FIRST : p->n_headers + 1) < 0)
		return refuse(p, 503);
	p->headers[p->n_headers++] = (struct parse_header){.name = (uint32_t)p->text_len};
	return 0;
}

/* The name of a header comes in as many parts as there were reads; value 0 marks it unfinished. */
static int
on_header_field(llhttp_t *parser, const char *at, size_t len)
{
	struct parse *p = parse_of(parser);

	if (count_head(p, len, 431) != 0)
		return -1;
	if (p->in_trailer)
		return 0;
	if ((p->n_headers == 0 || last_header(p)->value != 0) && add_header(p) != 0)
		return -1;
	return add_text(p, at, len);
}

static bool
name_is(const struct parse *p, const struct parse_header *h, const char *name, size_t len)
{
	const char *own = p->text + h->name;

	/* Most names of the same length differ in the first letter, and a call costs more than a look. */
	return h->name_len == len && ((*own ^ *name) & ~0x20) == 0 &&
	       strncasecmp(own, name, len) == 0;
}

static int
on_header_field_complete(llhttp_t *parser)
{
	struct parse *p = parse_of(parser);
	struct parse_header *h;

	if (p->in_trailer)
		return 0;
	if (p->n_headers == 0 || last_header(p)->value != 0)
		return refuse(p, 400); /* no name at all */
	h = last_header(p);
	h->name_len = (uint32_t)(p->text_len - h->name);
	if (!parse_is_token(p->text + h->name, h->name_len))
		return refuse(p, 400);
	if (add_text(p, "", 1) != 0)
		return -1;
	h->value = (uint32_t)p->text_len;
	if (name_is(p, h, "host", 4) && p->hosts < 2) {
		p->hosts++;
		p->host = h->value;
	}
	if (name_is(p, h, "transfer-encoding", 17) && p->codings < 2)
		p->codings++;
	return 0;
}

static int
on_header_value(llhttp_t *parser, const char *at, size_t len)
{
	struct parse *p = parse_of(parser);

	if (count_head(p, len, 431) != 0)
		return -1;
	return p->in_trailer ? 0 : add_text(p, at, len);
}

static int
on_header_value_complete(llhttp_t *parser)
{
	struct parse *p = parse_of(parser);

	if (count_head(p, HEADER_EXTRA, 431) != 0)
		return -1;
	if (p->in_trailer)
		return 0;
	while (p->text_len > last_header(p)->value && is_blank(p->text[p->text_len - 1]))
		p->text_len--;
	return add_text(p, "", 1);
}

/* --- the head is whole ----------------------------------------------------------------------- */

/* Returns true if each coding of the list has a valid name. */
static bool
are_codings(const char *list)
{
	size_t len;

	while (*(list += strspn(list, ", \t")) != '\0') {
		len = strcspn(list, ",;");
		while (len > 0 && is_blank(list[len - 1]))
			len--;
		if (!parse_is_token(list, len))
			return false;
		list += strcspn(list, ",");
	}
	return true;
}

/* "chunked" alone is what we know. A coding besides it would leave us with a body that we cannot
 * read; HTTP/1.0 has no codings, so there two servers would differ about the end of the body. */
static int
check_coding(struct parse *p)
{
	const char *value;

	if (p->codings == 0)
		return 0;
	value = parse_header(p, "transfer-encoding");
	if (p->is_http10 || p->codings > 1 || *value == '\0' || !are_codings(value))
		return refuse(p, 400);
	return strcasecmp(value, "chunked") == 0 ? 0 : refuse(p, 501);
}

/* uri-host [":" port] of RFC 9112 3.2, which may be empty. */
static bool
is_host(const char *s)
{
	if (*s == '[') {
		s++;
		s += strspn(s, "0123456789abcdefABCDEF:.");
		if (*s++ != ']')
			return false;
	} else {
		while (is_kind(*s, HOST))
			s++;
	}
	if (*s == ':')
		s += 1 + strspn(s + 1, "0123456789");
	return *s == '\0';
}

/* Whoever expects something waits for our word, but not who has nothing to send and not HTTP/1.0,
 * which does not know the word. */
static int
check_expectation(struct parse *p, bool has_body)
{
	const char *value = p->is_http10 ? NULL : parse_header(p, "expect");

	if (value == NULL)
		return 0;
	if (strcasecmp(value, "100-continue") != 0)
		return refuse(p, 417);
	p->wants_continue = has_body;
	return 0;
}

static bool
is_http_method(const llhttp_t *parser)
{
	/* llhttp knows the methods of RTSP and Icecast as well. */
	return parser->method < HTTP_SOURCE;
}

static bool
has_body(const struct parse *p)
{
	return p->parser.content_length > 0 || (p->parser.flags & F_CHUNKED) != 0;
}

/* A body that is too long is refused here and not after it has come: the client may wait for a 100 or
 * send megabytes. */
static int
check_body(struct parse *p)
{
	if ((p->parser.flags & F_CONTENT_LENGTH) && !p->is_stream &&
	    p->parser.content_length > p->limits->body_max)
		return refuse(p, 413);
	return check_expectation(p, has_body(p));
}

static int
on_headers_complete(llhttp_t *parser)
{
	struct parse *p = parse_of(parser);

	/* We speak no other protocol: whoever asks for an upgrade gets an ordinary answer. */
	parser->upgrade = 0;
	p->in_trailer = true;
	p->is_head = parser->method == HTTP_HEAD;
	p->is_http10 = parser->http_minor == 0;
	if (p->is_folded || p->ends_bare)
		return refuse(p, 400);
	if (parser->http_major != 1)
		return refuse(p, 505);
	if (p->hosts > 1 || (p->hosts == 0 && !p->is_http10) ||
	    (p->hosts == 1 && !is_host(p->text + p->host)))
		return refuse(p, 400);
	/* RTSP and Icecast have no Host. */
	if (!is_http_method(parser) && p->hosts == 0)
		return refuse(p, 400);
	/* Not a proxy; and what follows a CONNECT would be no HTTP. */
	if (!is_http_method(parser) || parser->method == HTTP_CONNECT)
		return refuse(p, 501);
	if (check_coding(p) != 0)
		return -1;
	p->is_at_body = p->limits->stops_at_body && has_body(p);
	return p->is_at_body ? HPE_PAUSED : check_body(p);
}

/* Makes room where a stream was read. */
static void
drop_read(struct parse *p)
{
	if (p->body_at > 0)
		memmove(p->body, p->body + p->body_at, p->body_len - p->body_at);
	p->body_len -= p->body_at;
	p->body_at = 0;
}

static int
on_body(llhttp_t *parser, const char *at, size_t len)
{
	struct parse *p = parse_of(parser);

	/* It did not wait for our word. */
	p->wants_continue = false;
	if (p->is_stream)
		drop_read(p);
	else if (p->body_len > p->limits->body_max || len > p->limits->body_max - p->body_len)
		return refuse(p, 413);
	if (!parse_reserve(&p->body, &p->body_cap, p->body_len, len + 1, BODY_FIRST))
		return refuse(p, 503);
	memcpy(p->body + p->body_len, at, len);
	p->body_len += len;
	p->body[p->body_len] = '\0';
	return 0;
}

static int
on_message_complete(llhttp_t *parser)
{
	struct parse *p = parse_of(parser);

	p->complete = true;
	p->wants_continue = false;
	p->keep_alive = llhttp_should_keep_alive(parser) != 0;
	return HPE_PAUSED;
}

/* --- responses ------------------------------------------------------------------------------- */

/* 1: no body follows, whatever the headers say. llhttp knows this only of some. */
static int
on_response_head(llhttp_t *parser)
{
	struct parse *p = parse_of(parser);
	int status = parser->status_code;

	parser->upgrade = 0;
	p->in_trailer = true;
	if (p->is_folded || parser->http_major != 1)
		return refuse(p, 400);
	if (p->is_head || status < 200 || status == 204 || status == 304)
		return 1;
	if ((parser->flags & F_CONTENT_LENGTH) && !p->is_stream &&
	    parser->content_length > p->limits->body_max)
		return refuse(p, 413);
	return 0;
}

/* --- feeding --------------------------------------------------------------------------------- */

/* The same for everybody, and several threads may have a server: so it is not filled in later. */
static const llhttp_settings_t settings = {
    .on_message_begin = on_message_begin,
    .on_url = on_url,
    .on_url_complete = on_url_complete,
    .on_header_field = on_header_field,
    .on_header_field_complete = on_header_field_complete,
    .on_header_value = on_header_value,
    .on_header_value_complete = on_header_value_complete,
    .on_headers_complete = on_headers_complete,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

static const llhttp_settings_t response_settings = {
    .on_message_begin = on_message_begin,
    .on_header_field = on_header_field,
    .on_header_field_complete = on_header_field_complete,
    .on_header_value = on_header_value,
    .on_header_value_complete = on_header_value_complete,
    .on_headers_complete = on_response_head,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

static void
start(struct parse *p, llhttp_type_t type, const llhttp_settings_t *s,
    const struct parse_limits *limits)
{
	llhttp_init(&p->parser, type, s);
	p->parser.data = p;
	/* A later HTTP/1.x is served as 1.1 (RFC 9110 2.5); on_headers_complete() refuses other versions. */
	p->parser.lenient_flags |= LENIENT_VERSION;
	p->limits = limits;
	p->text_len = p->body_len = p->body_at = p->n_headers = 0;
	p->head_bytes = 0;
	p->raw_bytes = 0;
	p->status = 0;
	p->hosts = p->codings = p->n_held = 0;
	p->begun = p->complete = p->in_trailer = p->keep_alive = false;
	p->is_head = p->is_http10 = p->wants_continue = false;
	p->is_at_body = p->is_stream = false;
	p->line = LINE_NONE;
	p->is_folded = p->is_unknown_method = p->ends_bare = false;
	p->last = '\0';
}

void
parse_start(struct parse *p, const struct parse_limits *limits)
{
	start(p, HTTP_REQUEST, &settings, limits);
}

void
parse_start_response(
    struct parse *p, const struct parse_limits *limits, bool is_head, bool is_stream)
{
	start(p, HTTP_RESPONSE, &response_settings, limits);
	p->is_head = is_head;
	p->is_stream = is_stream;
}

void
parse_trim(struct parse *p)
{
	if (p->text_cap > TEXT_KEPT) {
		mem_free(p->text);
		p->text = NULL;
		p->text_cap = 0;
	}
	if (p->headers_cap > HEADERS_KEPT) {
		mem_free(p->headers);
		p->headers = NULL;
		p->headers_cap = 0;
	}
	if (p->body_cap > BODY_KEPT) {
		mem_free(p->body);
		p->body = NULL;
		p->body_cap = 0;
	}
}

void
parse_done(struct parse *p)
{
	mem_free(p->text);
	mem_free(p->headers);
	mem_free(p->body);
	memset(p, 0, sizeof *p);
}

static char
byte_before(const struct parse *p, const char *data, const char *at)
{
	return at > data ? at[-1] : p->last;
}

/* Finds a line of the head that continues the one before it (obs-fold of RFC 9112 5.2), and an empty line
 * without a CR. llhttp refuses the first since version 9, and joins the lines before. Version 8 takes the second for
 * the end of the head, where a proxy may see a header that begins with LF. */
static void
look_for_fold(struct parse *p, const char *data, size_t len)
{
	const char *begin = data, *end = data + len;

	while (data != NULL && data < end && p->line != LINE_BODY) {
		if (p->line == LINE_INSIDE) {
			data = memchr(data, '\n', (size_t)(end - data));
			if (data != NULL)
				p->line = LINE_BEGIN;
		} else if (*data == '\n') {
			p->ends_bare |=
			    p->line == LINE_BEGIN && byte_before(p, begin, data) != '\r';
			p->line = p->line == LINE_BEGIN ? LINE_BODY : LINE_NONE;
		} else if (*data != '\r') {
			p->is_folded |= p->line == LINE_BEGIN && (*data == ' ' || *data == '\t');
			p->line = LINE_INSIDE;
		}
		if (data != NULL)
			data++;
	}
}

/* The rest of a request line, from inside the method on: token SP target SP "HTTP/" version. */
static bool
is_request_line(const char *s)
{
	size_t method = strcspn(s, " "), target;

	if (s[method] != ' ' || (method > 0 && !parse_is_token(s, method)))
		return false;
	s += method + 1;
	target = strcspn(s, " ");
	s += target;
	return target > 0 && strncmp(s, " HTTP/", 6) == 0 && strspn(s + 6, "0123456789.") == 3 &&
	       s[9] == '\0';
}

/* llhttp stops inside a method that it does not know. The rest of the line tells whether the client
 * speaks HTTP at all: 501, else 400. */
static enum parse_event
read_unknown_method(struct parse *p, const char *data, size_t len)
{
	const char *end = memchr(data, '\n', len);
	size_t part = end != NULL ? (size_t)(end - data) : len, line;

	if (count_head(p, part, 414) != 0 || add_text(p, data, part) != 0)
		return PARSE_BAD;
	line = p->text_len - (p->text_len > 0 && p->text[p->text_len - 1] == '\r');
	if (end == NULL && parse_is_field_value(p->text, line))
		return PARSE_MORE;
	p->text_len = line;
	if (add_text(p, "", 1) == 0)
		(void)refuse(p, end != NULL && is_request_line(p->text) ? 501 : 400);
	return PARSE_BAD;
}

static int
status_of_error(const struct parse *p, llhttp_errno_t e)
{
	if (e == HPE_INVALID_CONSTANT && !is_http_method(&p->parser))
		return 501;
	return e == HPE_INVALID_VERSION || e == HPE_PAUSED_H2_UPGRADE ? 505 : 400;
}

/* The same as look_for_fold() finds, behind the last chunk of a request that ends before end. */
static bool
ends_bare_trailer(const struct parse *p, const char *data, const char *end)
{
	return p->parser.type == HTTP_REQUEST && (p->parser.flags & F_CHUNKED) != 0 && end > data &&
	       byte_before(p, data, end - 1) != '\r';
}

static enum parse_event
feed(struct parse *p, const char *data, size_t len, size_t *ret_used)
{
	llhttp_errno_t e;
	const char *pos;

	*ret_used = len;
	if (p->is_unknown_method)
		return read_unknown_method(p, data, len);
	look_for_fold(p, data, len);
	e = llhttp_execute(&p->parser, data, len);
	pos = e == HPE_OK ? data + len : llhttp_get_error_pos(&p->parser);
	if (e == HPE_INVALID_METHOD &&
	    (*pos != ' ' || (pos > data ? pos[-1] != '\n' : p->raw_bytes > 0))) {
		p->is_unknown_method = true;
		p->parser.method = HTTP_GET; /* its answer has a body, also for HEADER */
		return read_unknown_method(p, pos, len - (size_t)(pos - data));
	}
	*ret_used = (size_t)(pos - data);
	if (e == HPE_PAUSED && p->complete && ends_bare_trailer(p, data, pos)) {
		p->complete = false;
		(void)refuse(p, 400);
		return PARSE_BAD;
	}
	if (e == HPE_PAUSED && p->complete)
		return PARSE_COMPLETE;
	if (e == HPE_PAUSED && p->is_at_body) {
		p->raw_bytes += *ret_used;
		return PARSE_HEAD;
	}
	if (e != HPE_OK) {
		(void)refuse(p, status_of_error(p, e));
		return PARSE_BAD;
	}
	if (len > 0)
		p->last = data[len - 1];
	/* Chunk sizes and extensions reach no callback, so they are bounded here. */
	p->raw_bytes += p->begun ? len : 0;
	if (!p->is_stream && p->raw_bytes / 2 > p->limits->header_max &&
	    p->raw_bytes / 2 - p->limits->header_max > p->limits->body_max) {
		(void)refuse(p, 413);
		return PARSE_BAD;
	}
	return PARSE_MORE;
}

static enum parse_event
feed_held(struct parse *p)
{
	size_t n = p->n_held, used;

	p->n_held = 0;
	return n > 0 ? feed(p, p->held, n, &used) : PARSE_MORE;
}

/* A client must replace obs-fold with a space (RFC 9112 5.2), and llhttp 9 refuses it. So each line end
 * is held back until the next byte shows whether the header continues. Takes at least one byte. */
static enum parse_event
feed_unfolded(struct parse *p, const char *data, size_t len, size_t *ret_used)
{
	bool is_line_start = p->n_held > 0 && p->held[p->n_held - 1] == '\n';
	enum parse_event event;
	size_t n = 0;

	*ret_used = 1;
	if (*data == '\r' || *data == '\n') {
		bool ends_head = *data == '\n' && memchr(p->held, '\n', p->n_held) != NULL;

		p->held[p->n_held++] = *data;
		return ends_head || p->n_held == sizeof p->held ? feed_held(p) : PARSE_MORE;
	}
	if (is_line_start && is_blank(*data) && p->n_headers > 0) {
		p->held[0] = ' ';
		p->n_held = 1;
		return feed_held(p);
	}
	while (n < len && data[n] != '\r' && data[n] != '\n')
		n++;
	event = feed_held(p);
	return event == PARSE_MORE ? feed(p, data, n, ret_used) : event;
}

enum parse_event
parse_feed(struct parse *p, const char *data, size_t len, size_t *ret_used)
{
	enum parse_event event = PARSE_MORE;
	size_t used;

	if (p->parser.type != HTTP_RESPONSE)
		return feed(p, data, len, ret_used);
	for (*ret_used = 0; event == PARSE_MORE && *ret_used < len; *ret_used += used)
		event = (parse_has_head(p) ? feed : feed_unfolded)(
		    p, data + *ret_used, len - *ret_used, &used);
	return event;
}

bool
parse_take_body(struct parse *p, bool is_stream)
{
	p->is_at_body = false;
	p->is_stream = is_stream;
	llhttp_resume(&p->parser);
	return check_body(p) == 0;
}

size_t
parse_unread(const struct parse *p)
{
	return p->body_len - p->body_at;
}

size_t
parse_read_body(struct parse *p, void *data, size_t len)
{
	if (len > parse_unread(p))
		len = parse_unread(p);
	if (len > 0)
		memcpy(data, p->body + p->body_at, len);
	p->body_at += len;
	return len;
}

bool
parse_finish(struct parse *p)
{
	(void)llhttp_finish(&p->parser);
	return p->complete;
}

bool
parse_has_head(const struct parse *p)
{
	return p->in_trailer;
}

bool
parse_is_inside(const struct parse *p)
{
	return p->begun && !p->complete;
}

bool
parse_asks_head(const struct parse *p)
{
	return p->begun && p->parser.method == HTTP_HEAD;
}

/* --- looking at it --------------------------------------------------------------------------- */

const char *
parse_method(const struct parse *p)
{
	return llhttp_method_name((llhttp_method_t)p->parser.method);
}

const char *
parse_target(const struct parse *p)
{
	return p->text;
}

const char *
parse_header(const struct parse *p, const char *name)
{
	size_t len = strlen(name);

	for (size_t i = 0; i < p->n_headers; i++) {
		if (name_is(p, &p->headers[i], name, len))
			return p->text + p->headers[i].value;
	}
	return NULL;
}

bool
parse_header_at(const struct parse *p, size_t i, const char **ret_name, const char **ret_value)
{
	if (i >= p->n_headers)
		return false;
	*ret_name = p->text + p->headers[i].name;
	*ret_value = p->text + p->headers[i].value;
	return true;
}

bool
parse_is_token(const char *s, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		if (!is_kind(s[i], TOKEN))
			return false;
	}
	return len > 0;
}

bool
parse_is_field_value(const char *s, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		if (is_kind(s[i], CONTROL))
			return false;
	}
	return true;
}
