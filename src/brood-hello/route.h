/*
 * route: what a query and an Accept header ask for. Pure text work, no I/O.
 */
#ifndef BROOD_HELLO_ROUTE_H
#define BROOD_HELLO_ROUTE_H

#include <stdbool.h>

#define ROUTE_IO_MAX_MS  600000
#define ROUTE_CPU_MAX_MS 60000

/* False: the target's query does not have exactly one ms, from 0 to max. */
bool route_ms(const char *target, unsigned max, unsigned *ret_ms);
/* False: it has several by, or one that is neither "offload" nor "thread". */
bool route_by(const char *target, bool *ret_is_thread);

/* Whether a page is wanted rather than JSON: text/html has the higher quality in this Accept
 * header. A tie, no header or a header that names neither mean JSON, as for curl. */
bool route_wants_page(const char *accept);

#endif
