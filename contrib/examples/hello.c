/* hello: serves HTTP. /?name=you greets, /slow answers after 100 ms and holds up nobody meanwhile. */
#include <brood.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void
answer_late(struct brood_loop *loop, void *request)
{
	(void)loop;
	(void)brood_respond(request, 200, "text/plain", "slow\n", 5);
}

static void
slow(struct brood_request *r, void *data)
{
	(void)data;
	if (brood_set_timeout(brood_request_loop(r), 100, answer_late, r) == 0)
		(void)brood_respond(r, 503, NULL, NULL, 0);
}

static void
greet(struct brood_request *r, void *data)
{
	char name[64], text[128];
	const char *who = brood_request_query(r, "name", name, sizeof name) >= 0 ? name : "world";
	int n = snprintf(text, sizeof text, "hello, %s, says %d\n", who, (int)getpid());

	(void)data;
	(void)brood_respond(r, 200, "text/plain; charset=utf-8", text, (size_t)n);
}

static void
not_here(struct brood_request *r, void *data)
{
	(void)data;
	(void)brood_respond(r, 404, "text/plain", "not here\n", 9);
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
	    {"/{$}", greet}, {"/slow", slow}, {"/", not_here}, {NULL, NULL}};
	const char *port = getenv("PORT"); /* for one that is run by hand */
	struct brood_service service = {.on_request = on_request,
	    .data = brood_router_new(routes),
	    .port = port != NULL ? atoi(port) : 8080};
	int code = service.data != NULL ? brood_serve(&service) : 64;

	brood_router_free(service.data);
	return code;
}
