/*
 * check_top: the lines of `brood top`: rates from one look to the next, order and filter.
 */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "run_suite.h"
#include "brood-top/columns.h"
#include "brood-top/model.h"
#include "lib/client/findings.h"

#define SEC 1000000ull

static struct top_model model;
static struct instance instance;
static struct instance_list list = {.items = &instance, .len = 1};

static void
setup(void)
{
	model = (struct top_model){0};
	instance = (struct instance){.name = (char *)"shop"};
}

static void
teardown(void)
{
	top_model_done(&model);
	json_decref(instance.status);
}

/* Two apps: web has used web_ms of processor time and answered so many requests, bot 100 ms. */
static void
look(uint64_t now_us, int web_ms, int requests)
{
	char text[1000];

	(void)snprintf(text, sizeof(text),
	    "{\"apps\": ["
	    "{\"name\": \"web\", \"state\": \"ready\", \"ready\": 1, \"workers\": 1, \"slots\": [{"
	    "\"slot\": 0, \"state\": \"serving\", \"restarts\": 2, \"queue\": {\"now\": 3}, \"worker\": {"
	    "\"state\": \"ready\", "
	    "\"pid\": 10, \"cpu_ms\": %d, \"uptime_ms\": 10000, \"memory_bytes\": 1000, \"beat\": {"
	    "\"requests\": %d, \"errors\": %d, \"conns\": 7, \"lag_us\": 1500, \"heap_bytes\": 500}}}],"
	    "\"response_ms\": {\"p50\": 0.05, \"p95\": 42, \"p99\": 1300},"
	    "\"connections\": 6, \"connections_total\": %d},"
	    "{\"name\": \"bot\", \"state\": \"failed\", \"ready\": 0, \"workers\": 1, \"slots\": [{"
	    "\"slot\": 0, \"state\": \"serving\", \"restarts\": 0, \"worker\": {"
	    "\"pid\": 11, \"cpu_ms\": 100, \"uptime_ms\": 10000, \"memory_bytes\": 5000}}]}]}",
	    web_ms, requests, requests / 10, requests * 2);
	json_decref(instance.status);
	instance.status = json_loads(text, 0, NULL);
	ck_assert_ptr_nonnull(instance.status);
	findings_add(&instance, 1);
	ck_assert_int_eq(top_model_take(&model, &list, now_us), 0);
}

START_TEST(rates_are_those_since_the_last_look)
{
	const struct top_row *web;

	look(100 * SEC, 1000, 50);
	web = &model.rows[0];
	ck_assert_str_eq(web->app, "web");
	ck_assert(web->cpu > 9.9 && web->cpu < 10.1); /* 1 s of 10 */
	look(102 * SEC, 2000, 70);
	web = &model.rows[0];
	ck_assert(web->cpu > 49.9 && web->cpu < 50.1); /* 1 s of 2 */
	ck_assert(web->requests > 9.9 && web->requests < 10.1);
	ck_assert(web->errors > 0.9 && web->errors < 1.1);
	ck_assert(web->new_connections > 19.9 && web->new_connections < 20.1);
	ck_assert_int_eq(web->queue, 3);
	ck_assert_int_eq(web->connections, 7);
	ck_assert(model.rows[1].requests < 0); /* it does not say */
	ck_assert_uint_eq(model.memory_bytes, 6000);
	ck_assert_uint_eq(model.in_trouble, 1);
	ck_assert_str_eq(str_text(&model.troubled), "bot");
	ck_assert_str_eq(str_text(&model.findings), "bot: 0 of 1 workers are ready\n");
}
END_TEST

START_TEST(rows_have_an_order_and_a_filter)
{
	model.order = TOP_BY_MEMORY;
	look(100 * SEC, 1000, 0);
	ck_assert_str_eq(model.rows[0].app, "bot");
	model.order = TOP_BY_NAME;
	look(101 * SEC, 1000, 0);
	ck_assert_str_eq(model.rows[0].app, "bot");
	strcpy(model.filter, "WE");
	look(102 * SEC, 1000, 0);
	ck_assert_uint_eq(model.len, 1);
	ck_assert_str_eq(model.rows[0].app, "web");
}
END_TEST

START_TEST(idle_rows_keep_their_places)
{
	look(100 * SEC, 100, 0);
	ck_assert_str_eq(model.rows[0].app, "bot");
	look(102 * SEC, 120, 0);
	ck_assert_str_eq(model.rows[0].app, "bot");
	look(104 * SEC, 220, 0);
	ck_assert_str_eq(model.rows[0].app, "web");
}
END_TEST

START_TEST(workers_have_rows_of_their_own)
{
	model.by_worker = true;
	look(100 * SEC, 1000, 0);
	ck_assert_uint_eq(model.len, 2);
	ck_assert_int_eq(model.rows[0].slot, 0);
	ck_assert_int_eq(model.rows[0].pid, 10);
	ck_assert_str_eq(model.rows[0].state, "ready");
}
END_TEST

START_TEST(narrow_window_shows_whole_columns)
{
	struct columns c;

	look(100 * SEC, 1000, 0);
	columns_choose(&c, &model, 130);
	for (int i = 0; i < COLUMN_MAX; i++)
		ck_assert_int_gt(c.width[i], 0);
	columns_choose(&c, &model, 80);
	ck_assert_int_gt(c.width[COLUMN_UPTIME], 0);
	ck_assert_int_eq(c.width[COLUMN_LAG], 0);
	columns_choose(&c, &model, 20);
	ck_assert_int_gt(c.width[COLUMN_STATE], 0);
	ck_assert_int_eq(c.width[COLUMN_CPU], 0);
}
END_TEST

START_TEST(unknown_figures_are_blank)
{
	static const enum column unknown[] = {COLUMN_HEAP, COLUMN_REQUESTS, COLUMN_ERRORS,
	    COLUMN_CONNECTIONS, COLUMN_QUEUE, COLUMN_LAG, COLUMN_P50, COLUMN_P95, COLUMN_P99};
	char text[32];

	look(100 * SEC, 1000, 0);
	for (size_t i = 0; i < sizeof(unknown) / sizeof(*unknown); i++) {
		column_write(unknown[i], &model.rows[0], text, sizeof(text));
		ck_assert_str_ne(text, "");
		column_write(unknown[i], &model.rows[1], text, sizeof(text));
		ck_assert_str_eq(text, "");
	}
	column_write(COLUMN_READY, &model.rows[1], text, sizeof(text));
	ck_assert_str_eq(text, "0/1");
	model.rows[1].idle = true;
	column_write(COLUMN_READY, &model.rows[1], text, sizeof(text));
	ck_assert_str_eq(text, "");
}
END_TEST

START_TEST(response_times_have_their_unit)
{
	char text[32];

	look(100 * SEC, 1000, 0);
	column_write(COLUMN_P50, &model.rows[0], text, sizeof(text));
	ck_assert_str_eq(text, "<0.1ms");
	column_write(COLUMN_P95, &model.rows[0], text, sizeof(text));
	ck_assert_str_eq(text, "42ms");
	column_write(COLUMN_P99, &model.rows[0], text, sizeof(text));
	ck_assert_str_eq(text, "1.3s");
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, response_times_have_their_unit);
	tcase_add_test(t, narrow_window_shows_whole_columns);
	tcase_add_test(t, unknown_figures_are_blank);
	tcase_add_test(t, rates_are_those_since_the_last_look);
	tcase_add_test(t, rows_have_an_order_and_a_filter);
	tcase_add_test(t, idle_rows_keep_their_places);
	tcase_add_test(t, workers_have_rows_of_their_own);
}

int
main(void)
{
	return run_suite("top", setup, teardown, add_tests);
}
