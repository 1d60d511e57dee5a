/*
 * address: writes the address of a listener in the syntax of BROOD_BIND (brood-bind/bind.h).
 */
#include <string.h>

#include "lib/util/str.h"
#include "lib/conf/conf.h"
#include "broodd/listener/listener.h"

void
listen_add_address(struct str *out, const struct conf_listen *c, uint16_t port)
{
	if (c->kind != LISTEN_UNIX) {
		str_addf(out, strchr(c->host, ':') ? "%s:[%s]:%u" : "%s:%s:%u",
		    c->kind == LISTEN_UDP ? "udp" : "tcp", c->host, (unsigned)port);
		if (c->as != 0)
			str_addf(out, "?as=%u", (unsigned)c->as);
		return;
	}
	str_add(out, "unix:");
	for (const char *at = c->path; *at != '\0'; at++) {
		if (strchr("%;", *at))
			str_addf(out, "%%%02X", (unsigned)(unsigned char)*at);
		else
			str_add_char(out, *at);
	}
}
