/*
 * check_findings: each finding, next to the nearest status in which it is gone.
 */
#include <string.h>

#include "run_suite.h"
#include "lib/client/findings.h"
#include "lib/client/member.h"
#include "lib/util/str.h"

#define WORKER(members) "'slots': [{'slot': 1, 'state': 'serving', 'worker': {" members "}}]"
#define RECENT(members) "'recent_errors': [{" members "}]"
#define ALL_FAIL        "'errors': 10, 'responses': 10, "
#define EXITED          "'slots': [{'slot': 0, 'state': 'exited', 'reason': 'exit 1'}]"

/* Members of an app, with ' for ", and part of its only finding as "kind: text; advice.", or NULL. */
static const struct {
	const char *members, *expected;
} cases[] = {
    {"'state': 'ready'", NULL},
    {"'state': 'starting'", NULL},
    {"'state': 'starting', 'down': 'booting'", NULL},
    {"'state': 'starting', 'down': 'retrying', 'waits_for': 'db'", "are ready: waiting for db;"},
    {"'state': 'resting'", NULL},
    {"'state': 'failed', 'slots': [{'slot': 0, 'state': 'backoff', "
     "'reason': 'next start in 2s: exit 3'}, {'slot': 1, 'state': 'failed'}]",
        "not_ready: web.0 and 1 more are down: exit 3;"},
    {"'state': 'degraded', 'ready': 1, 'workers': 2", "not_ready: 1 of 2 workers are ready;"},
    {"'state': 'exited', 'next_run': 'x', " EXITED, "failed_run: the last run failed: exit 1"},
    {"'state': 'scheduled', 'next_run': 'x', " EXITED, NULL},
    {"'state': 'failed', 'step': true, " EXITED, "failed_migration: the migration failed: exit 1"},
    {"'state': 'done', 'step': true, " EXITED, NULL},
    {"'state': 'degraded', " WORKER("'state': 'stalled', 'reason': 'blocked in f'"),
        "stalled: web.1 stalled: blocked in f; see `brood stack web.1`."},
    {WORKER("'state': 'stalled', 'brief_stall': true"), NULL},
    {"'state': 'failed', 'slots': [{'state': 'backoff', 'reason': 'x', 'failure': 'exit 3'}]",
        "is down: exit 3;"},
    {"'long_queue': {'queued': 43}, " WORKER(""), "long_queue: 43 clients are waiting"},
    {"'long_queue': {'queued': 43}, 'state': 'resting'", NULL},
    {"'failed_in_place': true, 'ready': 1", "failed_deploy:"},
    {"'failed_in_place': true, 'ready': 0", NULL},
    {"'crashes_often': true", "crashes_often:"},
    {"'crashes_often': true, 'stopped_for_check': true", "workers that were unhealthy"},
    {"'check_failed': {'status': 503}",
        "failed_check: its health check is failing with status 503;"},
    {"'check_failed': {'status': 0}", "its health check is failing;"},
    {"'crashes_often': false", NULL},
    {RECENT("'errors': 10, 'responses': 200, 'last_ms_ago': 60000"), "http_errors: 10 of 200 "},
    {RECENT("'errors': 10, 'responses': 201"), NULL},
    {RECENT("'errors': 9, 'responses': 9"), NULL},
    {RECENT(ALL_FAIL "'last_ms_ago': 60001"), NULL},
    {RECENT(ALL_FAIL "'deployed_ms_ago': 601000, 'first_ms_ago': 1000"), "after a deploy 10m"},
    {RECENT(ALL_FAIL "'deployed_ms_ago': 601000, 'first_ms_ago': 999"), "were 5xx;"},
    {RECENT(ALL_FAIL "'deployed_ms_ago': 1, 'can_roll_back': true"), "`brood rollback web`."},
    {RECENT(ALL_FAIL "'deployed_ms_ago': 1"), "--level error`."},
    {RECENT("'errors': 1, 'responses': 9}, {'errors': 30, 'responses': 40"), "30 of 40"},
    {WORKER("'open_fds': 900, 'max_fds': 1000"), "few_descriptors: web.1 is using 900 of its 1000"},
    {WORKER("'open_fds': 899, 'max_fds': 1000"), NULL},
    {WORKER("'skipped_runs': 2"), "so 2 runs were skipped"},
    {WORKER("'skipped_runs': 2, 'timeout_ms': 1000"), NULL},
    {"'log_error': {'log': 'a.log', 'text': 'full'}", "being lost: a.log: full;"},
    {"'log_error': {'log': 'a.log', 'text': 'full'}, 'state': 'resting'", NULL},
    {"'release': '/a/releases/1', 'other_release': '/a/releases/2'", "release 2 instead of 1;"},
    {"'rejected_release': '/a/releases/2'", "rejected_release: the link points to release 2,"},
    {"'release': '/a/releases/1'", NULL},
};

START_TEST(a_status_gives_its_finding)
{
	const char *expected = cases[_i].expected;
	json_t *app, *list, *first;
	struct str s = {0};

	str_addf(&s, "{'name': 'web', %s}", cases[_i].members);
	for (char *quote = s.data; (quote = strchr(quote, '\'')); quote++)
		*quote = '"';
	app = json_loads(s.data, 0, NULL);
	ck_assert_ptr_nonnull(app);
	list = findings_list(app);
	ck_assert_uint_eq(json_array_size(list), expected ? 1 : 0);
	first = json_array_get(list, 0);
	str_reset(&s);
	str_addf(&s, "%s: %s; %s.", text_of(first, "kind"), text_of(first, "text"),
	    text_of(first, "advice"));
	ck_assert_msg(!expected || strstr(s.data, expected), "%s", s.data);
	str_free(&s);
	json_decref(list);
	json_decref(app);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_loop_test(
	    t, a_status_gives_its_finding, 0, (int)(sizeof(cases) / sizeof(*cases)));
}

int
main(void)
{
	return run_suite("findings", NULL, NULL, add_tests);
}
