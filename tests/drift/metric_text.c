/*
 * metric_text: prints the metrics of a master without apps, for metrics.tap. That includes every TYPE line.
 */
#include <stdio.h>

#include "lib/client/promtext.h"
#include "lib/util/str.h"

int
main(void)
{
	json_t *status = json_pack("{s:s}", "started", "2026-01-01T00:00:00.000Z");
	struct str text = {0};

	promtext_add(&text, status, 0);
	(void)fputs(str_text(&text), stdout);
	str_free(&text);
	json_decref(status);
	return 0;
}
