/*
 * spin: why a server needs more than one process. /spin blocks its worker forever, and the other
 * workers still answer /ping.
 *
 *	./spin &
 *	curl http://127.0.0.1:8080/spin &
 *	curl http://127.0.0.1:8080/ping
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <brood.h>

static void
ping(struct brood_request *r, void *data)
{
	(void)data;
	(void)brood_respond(r, 200, "text/plain", "pong\n", 5);
}

static void
spin(struct brood_request *r, void *data)
{
	(void)r, (void)data;
	(void)fprintf(stderr, "worker %d is stuck\n", (int)getpid());
	for (;;)
		continue;
}

static void
on_request(struct brood_request *r, void *router)
{
	brood_router_dispatch(router, r, NULL);
}

int
main(void)
{
	static const struct brood_route routes[] = {
	    {"GET /ping", ping}, {"GET /spin", spin}, {NULL, NULL}};
	const char *port = getenv("PORT");
	const struct brood_service service = {.on_request = on_request,
	    .data = brood_router_new(routes),
	    .port = port != NULL ? atoi(port) : 8080};
	int code = service.data != NULL ? brood_serve_workers(&service, 4) : 1;

	brood_router_free(service.data);
	return code;
}
