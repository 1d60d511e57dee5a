/*
 * Fails a starting worker whose health check keeps answering 500.
 */
#include "broodd/core/badstart.h"

#include "broodd/core/actionlist.h"
#include "broodd/core/cluster.h"
#include "broodd/core/readiness.h"

#define SERVER_ERROR   500 /* 502, 503 and 504 mean that it is waiting for something */
#define SERVER_ERROR_S 10

static bool
may_fail_early(const struct worker *w)
{
	const struct conf_app *conf = w->generation->conf;

	return w->state == WORKER_STARTING && !w->slot->spare && conf->ready_timeout_unset &&
	       !conf->ready_assumed;
}

void
badstart_on_attempt(struct worker *w, int status)
{
	struct worker_startup *up = &w->startup;
	uint64_t now_us = w->app->core->now_us;
	char text[ACTION_TEXT_MAX];

	if (status != SERVER_ERROR || !may_fail_early(w)) {
		up->erring_us = 0;
	} else if (up->erring_us == 0) {
		up->erring_us = now_us;
	} else if (now_us - up->erring_us >= SERVER_ERROR_S * UINT64_C(1000000)) {
		text_format(text, "not ready: its health check has been failing for %ds: %s",
		    SERVER_ERROR_S, up->probe_error);
		ready_fail(w, CAUSE_READY_TIMEOUT, text);
	}
}
