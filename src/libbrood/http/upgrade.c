/*
 * upgrade: brood_request_take_fd(), by which a connection leaves HTTP: for WebSocket and other
 * protocols that begin as a request.
 */
#include <errno.h>
#include <string.h>

#include "brood.h"
#include "http/conn.h"
#include "http/httprequest.h"
#include "http/respond.h"
#include "http/server.h"

/* A client has to wait for the 101 before it sends anything in the new protocol (RFC 9110, 7.8). The
 * server may have read earlier bytes already, and the new owner would miss them. */
static bool
can_take(const struct brood_request *r, const char *protocol)
{
	if (!r->parse.complete || r->has_begun || conn_has_read_more(r->conn))
		return false;
	return protocol == NULL ||
	       (!r->parse.is_http10 && parse_header(&r->parse, "upgrade") != NULL &&
	           parse_is_field_value(protocol, strlen(protocol)));
}

int
brood_request_take_fd(struct brood_request *r, const char *protocol)
{
	IN_SERVER(r->http);
	struct conn *c = r->conn;
	int result = 0;

	if (conn_is_closing(c))
		result = -EPIPE;
	else if (!can_take(r, protocol))
		result = -EPROTO;
	else if (protocol != NULL)
		result = respond_switching(r, protocol);
	if (result == 0)
		result = conn_take_fd(c);
	if (result == -EPROTO && !r->has_begun)
		(void)brood_respond(r, 400, NULL, NULL, 0);
	else if (result < 0)
		(void)brood_respond_end(r);
	return result;
}
