/*
 * fuzz_router: the input's lines are patterns, up to an empty line. The rest is sent to a server with
 * those routes. A parameter never contains a zero byte, and never leads out of a directory.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "httpbed.h"

#define ROUTES_MAX 8
#define INPUT_MAX  4096

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct brood_router *router;

static void
check_parameter(struct brood_request *r, void *data)
{
	char value[INPUT_MAX + 3] = "/";
	int len = brood_request_param(r, "v", value + 1, INPUT_MAX);

	(void)data;
	if (len > 0) {
		value[len + 1] = '/';
		if (strlen(value) != (size_t)len + 2 || value[1] == '/' ||
		    strstr(value, "/../") != NULL)
			abort();
	}
	(void)brood_respond(r, 204, NULL, NULL, 0);
}

static void
on_request(struct brood_request *r, void *data)
{
	brood_router_dispatch(router, r, data);
}

static void
serve(const char *requests)
{
	struct text answers = {0};
	struct bed bed;
	int fd;

	bed_open(&bed, &(struct brood_http_options){.on_request = on_request});
	fd = bed_connect(&bed);
	bed_say(&bed, fd, requests);
	(void)shutdown(fd, SHUT_WR);
	bed_read_to_end(&bed, fd, &answers);
	text_free(&answers);
	(void)close(fd);
	bed_close(&bed);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = size > 0 && size <= INPUT_MAX ? strndup((const char *)data, size) : NULL;
	struct brood_route routes[ROUTES_MAX + 1] = {0};
	char *rest = text;

	for (size_t i = 0; i < ROUTES_MAX && rest != NULL && *rest != '\n'; i++)
		routes[i] = (struct brood_route){strsep(&rest, "\n"), check_parameter};
	router = brood_router_new(routes);
	if (router != NULL && rest != NULL)
		serve(rest);
	brood_router_free(router);
	free(text);
	return 0;
}
