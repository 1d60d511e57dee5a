/* hello: what its pure parts make of targets and Accept headers. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "brood-hello/route.h"

START_TEST(query_names_time_and_method)
{
	static const struct {
		const char *target;
		int ms; /* -1: invalid */
	} rows[] = {
	    {"/io?ms=0", 0},
	    {"http://host/io?ms=60000", 60000},
	    {"/io?a&ms=7&b", 7},
	    {"/io?ms=60001", -1},
	    {"/io?ms=-1", -1},
	    {"/io?ms=", -1},
	    {"/io?ms=1&ms=1", -1},
	    {"/io?ms=99999999999999999999", -1},
	    {"/io", -1},
	};
	bool is_thread;
	unsigned ms;

	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		ck_assert_int_eq(route_ms(rows[i].target, 60000, &ms) ? (int)ms : -1, rows[i].ms);
	ck_assert(route_by("/cpu-offload?ms=100", &is_thread) && !is_thread);
	ck_assert(route_by("/cpu-offload?by=offload&ms=100", &is_thread) && !is_thread);
	ck_assert(route_by("/cpu-offload?ms=100&by=thread", &is_thread) && is_thread);
	ck_assert(!route_by("/cpu-offload?by=threads", &is_thread));
	ck_assert(!route_by("/cpu-offload?by=", &is_thread));
	ck_assert(!route_by("/cpu-offload?by=thread&by=thread", &is_thread));
}
END_TEST

START_TEST(page_only_for_who_prefers_it)
{
	static const struct {
		const char *accept;
		bool page;
	} rows[] = {
	    {"", false},
	    {"*/*", false},
	    {"text/html", true},
	    {"TEXT/HTML", true},
	    {"text/*", true},
	    {"application/json", false},
	    {"text/html, application/json", false},
	    {"text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", true},
	    {"text/html;q=0.2, */*;q=0.1", true},
	    {"text/html;q=0.1, */*;q=0.2", false},
	    {"text/html;level=1;q=0.7, application/json;q=0.6", true},
	    {"text/html;q=0, */*", false},
	    {"*/*;q=0.5, application/json;q=0", true},
	    {"text/htmlx", false},
	    {",,;q=,", false},
	};

	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		ck_assert_msg(
		    route_wants_page(rows[i].accept) == rows[i].page, "%s", rows[i].accept);
}
END_TEST

int
main(void)
{
	Suite *suite = suite_create("hello");
	TCase *tc = tcase_create("hello");
	SRunner *runner;
	int failed;

	tcase_add_test(tc, query_names_time_and_method);
	tcase_add_test(tc, page_only_for_who_prefers_it);
	suite_add_tcase(suite, tc);
	runner = srunner_create(suite);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
