/*
 * leaf: a libbrood worker that hangs at "GET /spin", in a function that calls no other. Build it without
 * optimization, so that nothing is inlined.
 */
#include <brood.h>
#include <string.h>

static void
spin_in_leaf(void)
{
	for (;;)
		continue;
}

static void
on_request(struct brood_request *r, void *data)
{
	(void)data;
	if (strcmp(brood_request_target(r), "/spin") == 0)
		spin_in_leaf();
	(void)brood_respond(r, 200, NULL, NULL, 0);
}

int
main(void)
{
	return brood_serve(&(struct brood_service){.on_request = on_request});
}
