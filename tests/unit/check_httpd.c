/* check_httpd: brood-httpd's checks of names, and the figures of the last hour. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "brood-httpd/history.h"
#include "brood-httpd/hosts.h"
#include "run_suite.h"

#define STEP HISTORY_STEP_MS

static struct history *history;
static json_t *page;

static void
set_up(void)
{
	history = history_new();
	ck_assert_ptr_nonnull(history);
}

static void
tear_down(void)
{
	history_free(history);
	json_decref(page);
	page = NULL;
}

/* --- names --------------------------------------------------------------------------------------- */

static const struct {
	const char *host;
	bool is_allowed;
} cases[] = {
    {NULL, true},
    {"", true},
    {"127.0.0.1:9180", true},
    {"127.0.0.1", true},
    {"[::1]:9180", true},
    {"[::1]", true},
    {"[::1", true},
    {"localhost:9180", true},
    {"LocalHost", true},
    {"web.localhost:1", true},
    {"web1.example.com:9180", true},
    {"WEB1.example.com.", true},
    {"web1", true},
    {"status.example.net", true},
    {"second", true},
    {"evil.example", false},
    {"localhost.evil.example", false},
    {"notlocalhost", false},
    {"web", false},
    {"web1.example", false},
    {"status.example.net second", false},
    {"127.0.0.1.evil.example", false},
    {"127.1", false},
    {"[evil.example]", false},
    {":9180", false},
    {".", false},
};

START_TEST(a_name_is_allowed_or_not)
{
	bool is_allowed =
	    hosts_allow(cases[_i].host, "web1.example.com", "status.example.net second");

	ck_assert_msg(is_allowed == cases[_i].is_allowed, "%s", cases[_i].host);
}
END_TEST

START_TEST(a_machine_without_a_name_has_none)
{
	ck_assert(!hosts_allow("evil.example", "", ""));
	ck_assert(!hosts_allow(":1", "", ""));
	ck_assert(hosts_allow("localhost", "", ""));
}
END_TEST

START_TEST(an_endless_name_is_refused)
{
	char host[1000];

	memset(host, 'a', sizeof(host) - 1);
	host[sizeof(host) - 1] = '\0';
	ck_assert(!hosts_allow(host, "a", "a"));
}
END_TEST

/* --- the last hour ------------------------------------------------------------------------------- */

/* One worker: its pid, age, requests, processor time and memory. */
static void
add(uint64_t now_ms, int pid, int uptime_ms, int requests, int cpu_ms, int rss)
{
	json_t *status = json_pack(
	    "{s:[{s:s, s:[{s:{s:i}, s:{s:i, s:i, s:i, s:i, s:{s:i, s:i}}}]}]}", "apps", "name",
	    "web", "slots", "queue", "now", 3, "worker", "pid", pid, "uptime_ms", uptime_ms,
	    "cpu_ms", cpu_ms, "memory_bytes", rss, "beat", "requests", requests, "lag_us", 1500);

	ck_assert_ptr_nonnull(status);
	history_add(history, status, now_ms);
	json_decref(status);
}

/* The figures of web from that step on. */
static const json_t *
figures(uint64_t from)
{
	json_decref(page);
	page = json_pack("{s:[{s:s}, {s:s}]}", "apps", "name", "web", "name", "other");
	history_put(history, page, from);
	return json_object_get(json_array_get(json_object_get(page, "apps"), 0), "history");
}

static void
assert_values(const json_t *history_of_app, const char *figure, const char *expected)
{
	char *text =
	    json_dumps(json_object_get(history_of_app, figure), JSON_COMPACT | JSON_ENCODE_ANY);

	ck_assert_str_eq(text ? text : "nothing", expected);
	free(text);
}

START_TEST(nothing_is_known_at_the_beginning)
{
	ck_assert_ptr_null(figures(0));
	ck_assert_ptr_null(json_object_get(page, "step"));
	add(100 * STEP, 10, 50000, 1000, 5000, 4096);
	assert_values(figures(100), "memory", "[4096.0]");
	assert_values(figures(100), "queue", "[3.0]");
	assert_values(figures(100), "lag", "[1.5]");
	assert_values(figures(100), "requests", "nothing");
	ck_assert_int_eq(json_integer_value(json_object_get(page, "step")), 100);
	ck_assert_int_eq(json_integer_value(json_object_get(page, "from")), 100);
}
END_TEST

static void
add_text(uint64_t now_ms, const char *text)
{
	json_t *status = json_loads(text, 0, NULL);

	ck_assert_ptr_nonnull(status);
	history_add(history, status, now_ms);
	json_decref(status);
}

START_TEST(a_deploy_loses_no_requests_or_errors)
{
	add_text(100 * STEP,
	    "{\"apps\": [{\"name\": \"web\", \"connections_total\": 50, \"slots\": [{\"worker\": "
	    "{\"pid\": 10, \"uptime_ms\": 50000, \"beat\": {\"requests\": 1000, \"errors\": 8}}}]}]}");
	add_text(100 * STEP + 2000,
	    "{\"apps\": [{\"name\": \"web\", \"connections_total\": 70, \"slots\": [{\"worker\": "
	    "{\"pid\": 11, \"uptime_ms\": 1000, \"beat\": {\"requests\": 40, \"errors\": 1}}, "
	    "\"leaving\": [{\"pid\": 10, \"beat\": {\"requests\": 1060, \"errors\": 11}}]}]}]}");
	assert_values(figures(100), "requests", "[50.0]");
	assert_values(figures(100), "errors", "[2.0]");
	assert_values(figures(100), "new_connections", "[10.0]");
}
END_TEST

START_TEST(a_restart_is_a_deploy_only_if_it_changes_the_release)
{
	static const char *const apps[] = {
	    "\"generation\": 1, \"release\": \"/1\"",
	    "\"generation\": 2, \"release\": \"/1\"",
	    "\"generation\": 3, \"release\": \"/1\", \"deployed\": true",
	    "\"generation\": 3, \"release\": \"/1\", \"deployed\": true",
	    "\"generation\": 4, \"release\": \"/2\"",
	};
	char text[128];

	for (size_t i = 0; i < sizeof(apps) / sizeof(*apps); i++) {
		(void)snprintf(
		    text, sizeof(text), "{\"apps\": [{\"name\": \"web\", %s}]}", apps[i]);
		add_text((100 + i) * STEP, text);
	}
	assert_values(figures(100), "deploys", "[null,null,1.0,null,1.0]");
}
END_TEST

START_TEST(counters_become_rates)
{
	add(100 * STEP, 10, 50000, 1000, 5000, 4096);
	add(100 * STEP + 2000, 10, 52000, 1100, 6000, 4096);
	assert_values(figures(100), "requests", "[50.0]");
	assert_values(figures(100), "cpu", "[0.5]");
	/* The rate of a step is that of all its time. */
	add(100 * STEP + 4000, 10, 54000, 1100, 6000, 4096);
	assert_values(figures(100), "requests", "[25.0]");
	add(101 * STEP, 10, 60000, 1700, 6000, 8192);
	assert_values(figures(100), "requests", "[25.0,100.0]");
	assert_values(figures(101), "memory", "[8192.0]");
}
END_TEST

START_TEST(a_new_process_begins_at_zero)
{
	add(100 * STEP, 10, 50000, 1000, 5000, 4096);
	add(100 * STEP + 2000, 11, 1000, 100, 0, 4096);
	assert_values(figures(100), "requests", "[50.0]");
	/* A process that is older than the last answer did most of its work before. */
	add(101 * STEP, 12, 90000, 100000, 0, 4096);
	assert_values(figures(101), "requests", "[0.0]");
}
END_TEST

START_TEST(a_pause_is_a_gap)
{
	add(100 * STEP, 10, 50000, 1000, 5000, 1);
	add(104 * STEP, 10, 90000, 9000, 5000, 2);
	assert_values(figures(100), "memory", "[1.0,null,null,null,2.0]");
	assert_values(figures(100), "requests", "nothing");
	add(104 * STEP + 1000, 10, 91000, 9010, 5000, 2);
	assert_values(figures(104), "requests", "[10.0]");
}
END_TEST

START_TEST(an_hour_is_kept)
{
	for (uint64_t i = 0; i < 2 * HISTORY_STEPS; i++)
		add((100 + i) * STEP, 10, 1, 1, 1, (int)i);
	ck_assert_uint_eq(json_array_size(json_object_get(figures(0), "memory")), HISTORY_STEPS);
	ck_assert_int_eq(json_integer_value(json_object_get(page, "from")), 100 + HISTORY_STEPS);
	/* A client of an earlier server may ask for a step that is still to come. */
	ck_assert_uint_eq(
	    json_array_size(json_object_get(figures(9999999), "memory")), HISTORY_STEPS);
	add((100 + 9 * HISTORY_STEPS) * STEP, 10, 1, 1, 1, 5);
	ck_assert_uint_eq(json_array_size(json_object_get(figures(0), "memory")), HISTORY_STEPS);
	ck_assert(json_is_null(json_array_get(json_object_get(figures(0), "memory"), 0)));
}
END_TEST

START_TEST(an_app_that_is_gone_is_forgotten)
{
	json_t *none = json_pack("{s:[]}", "apps");

	add(100 * STEP, 10, 1, 1, 1, 1);
	history_add(history, none, 101 * STEP);
	json_decref(none);
	ck_assert_uint_eq(json_object_size(figures(0)), 0);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_loop_test(tc, a_name_is_allowed_or_not, 0, (int)(sizeof(cases) / sizeof(*cases)));
	tcase_add_test(tc, a_machine_without_a_name_has_none);
	tcase_add_test(tc, an_endless_name_is_refused);
	tcase_add_test(tc, nothing_is_known_at_the_beginning);
	tcase_add_test(tc, counters_become_rates);
	tcase_add_test(tc, a_deploy_loses_no_requests_or_errors);
	tcase_add_test(tc, a_restart_is_a_deploy_only_if_it_changes_the_release);
	tcase_add_test(tc, a_new_process_begins_at_zero);
	tcase_add_test(tc, a_pause_is_a_gap);
	tcase_add_test(tc, an_hour_is_kept);
	tcase_add_test(tc, an_app_that_is_gone_is_forgotten);
}

int
main(void)
{
	return run_suite("httpd", set_up, tear_down, add_tests);
}
