/*
 * next_runs SCHEDULE TIME: prints the next ten times of a schedule after TIME, in seconds since 1970 and for UTC.
 */
#include <stdio.h>
#include <stdlib.h>

#include "lib/format/cron.h"

static int64_t
no_offset(int64_t t)
{
	(void)t;
	return 0;
}

int
main(int argc, char **argv)
{
	struct cron cron;
	int64_t t;

	if (argc != 3 || cron_parse(argv[1], &cron, NULL) < 0)
		return 2;
	t = strtoll(argv[2], NULL, 10);
	for (int i = 0; i < 10; i++) {
		t = cron_next(&cron, t, no_offset);
		printf("%lld\n", (long long)t);
	}
	return 0;
}
