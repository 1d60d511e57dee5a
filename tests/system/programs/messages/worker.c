/*
 * worker: the libbrood worker of check.py, which describes its job.
 */
#include <brood.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void
send_all(struct brood_worker *w)
{
	FILE *values = fopen("values.0", "re");
	char *line = NULL;
	size_t size = 0;

	if (!values)
		abort();
	while (getline(&line, &size, values) > 0)
		if (brood_worker_send(w, NULL, line) < 0)
			(void)fputs("libbrood refused a message\n", stderr);
	free(line);
	(void)fclose(values);
}

static void
on_message(struct brood_worker *w, const char *from, const char *json, size_t len, void *data)
{
	(void)data;
	if (strcmp(json, "\"go\"") == 0) {
		send_all(w);
		return;
	}
	(void)printf("[\"%s\",%.*s]\n", from, (int)len, json);
	(void)fflush(stdout);
}

int
main(void)
{
	static const struct brood_worker_handlers handlers = {.on_message = on_message};
	struct brood_loop *loop = brood_loop_new();
	struct brood_worker *w = loop ? brood_worker_open(loop, NULL, &handlers, NULL) : NULL;
	int code = w ? brood_run(loop) : EXIT_FAILURE;

	brood_worker_close(w);
	brood_loop_free(loop);
	return code;
}
