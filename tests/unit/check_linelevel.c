/* check_linelevel: the level of a line is found in the forms that loggers write, and not in its text. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "lib/log/linelevel.h"
#include "lib/log/log.h"

#define NONE (-1)

static const struct {
	int level;
	const char *line;
} rows[] = {
    {LOG_LEVEL_ERROR, "2026-11-21 02:29:00,123 ERROR shop.orders: no stock"},
    {LOG_LEVEL_ERROR, "ERROR:root:no stock"},
    {LOG_LEVEL_ERROR, "2026/11/21 02:29:00 [error] 12#12: *1 connect() failed"},
    {LOG_LEVEL_ERROR, "E, [2026-11-21T02:29:00.123 #12] ERROR -- : no stock"},
    {LOG_LEVEL_ERROR, "Error: connect ECONNREFUSED 127.0.0.1:5432"},
    {LOG_LEVEL_ERROR, "npm ERR! missing script: start"},
    {LOG_LEVEL_ERROR, "2026-11-21 02:29:00.123 UTC [12] FATAL:  the database is starting up"},
    {LOG_LEVEL_ERROR, "ts=2026-11-21T02:29:00Z level=error msg=\"no stock\""},
    {LOG_LEVEL_ERROR, "{\"msg\":\"no stock\",\"level\":\"error\"}"},
    {LOG_LEVEL_ERROR, "{\"severity\": \"CRITICAL\", \"message\": \"no stock\"}"},
    {LOG_LEVEL_ERROR, "{\"level\":50,\"time\":1700000000000,\"msg\":\"no stock\"}"},
    {LOG_LEVEL_ERROR, "[2026-11-21 02:29:00,123: ERROR/MainProcess] no stock"},
    {LOG_LEVEL_ERROR, "<3>no stock"},
    {LOG_LEVEL_ERROR, "12:00 \033[31mERROR\033[0m no stock"},
    {LOG_LEVEL_ERROR, "\033[1;31merror\033[0m: no stock"},
    {LOG_LEVEL_WARN, "{\"level\":40,\"msg\":\"slow\"}"},
    {LOG_LEVEL_WARN, "02:29:00.123 [main] WARN  c.example.Shop - slow"},
    {LOG_LEVEL_WARN, "warning: this is old"},
    {LOG_LEVEL_WARN, "<4>slow"},
    {LOG_LEVEL_INFO, "INFO:     127.0.0.1:40000 - \"GET / HTTP/1.1\" 200 OK"},
    {LOG_LEVEL_INFO, "{\"level\":\"info\",\"message\":\"an error: none\"}"},
    {LOG_LEVEL_DEBUG, "[DEBUG] 3 rows"},
    {NONE, "hello"},
    {NONE, ""},
    {NONE, "there was no error in the last hour"},
    {NONE, "GET /ERROR.html 200"},
    {NONE, "GET /ERROR/1 200"},
    {NONE, "ERRORS 0"},
    {NONE, "{\"message\":\"[error] quoted\"}"},
    {NONE, "<9>text"},
};

START_TEST(a_level_is_found_where_loggers_put_it)
{
	ck_assert_msg(linelevel_find(rows[_i].line, strlen(rows[_i].line)) == rows[_i].level, "%s",
	    rows[_i].line);
}
END_TEST

/* The text need not be terminated. */
START_TEST(nothing_behind_the_line_counts)
{
	ck_assert_int_eq(linelevel_find("WARNING", 4), LOG_LEVEL_WARN);
	ck_assert_int_eq(linelevel_find("{\"level\":\"error\"}", 12), NONE);
	ck_assert_int_eq(linelevel_find("<3>", 2), NONE);
}
END_TEST

/* Each line has the level of its record. */
START_TEST(a_traceback_has_the_level_of_its_record)
{
	static const struct {
		int level;
		const char *line;
	} log[] = {
	    {NONE, "loading"},
	    {LOG_LEVEL_ERROR, "[2026-12-24 13:07:57] ERROR in app: Exception on /boom [GET]"},
	    {LOG_LEVEL_ERROR, "Traceback (most recent call last):"},
	    {LOG_LEVEL_ERROR, "  File \"app.py\", line 18, in boom"},
	    {LOG_LEVEL_ERROR, "    log(\"INFO: boom\")"},
	    {LOG_LEVEL_ERROR, "KeyError: 'x'"},
	    {LOG_LEVEL_ERROR, ""},
	    {LOG_LEVEL_ERROR,
	        "During handling of the above exception, another exception occurred:"},
	    {LOG_LEVEL_ERROR, ""},
	    {LOG_LEVEL_ERROR, "Traceback (most recent call last):"},
	    {LOG_LEVEL_ERROR, "  File \"app.py\", line 20, in boom"},
	    {LOG_LEVEL_ERROR, "shop.OutOfStock: none left"},
	    {NONE, "going on"},
	    {LOG_LEVEL_INFO, "INFO: 127.0.0.1 - GET /"},
	    {LOG_LEVEL_INFO, "  with more about it"},
	    {LOG_LEVEL_ERROR, "Traceback (most recent call last):"},
	    {LOG_LEVEL_ERROR, "  File \"bot.py\", line 1, in <module>"},
	    {LOG_LEVEL_ERROR, "ConnectionRefusedError: [Errno 111] Connection refused"},
	    {LOG_LEVEL_WARN, "12:00 [main] WARN c.example.Shop - slow"},
	    {LOG_LEVEL_WARN, "java.lang.IllegalStateException: no stock"},
	    {LOG_LEVEL_WARN, "\tat c.example.Shop.main(Shop.java:12)"},
	    {LOG_LEVEL_WARN, "Caused by: java.io.IOException"},
	    {LOG_LEVEL_WARN, "\t... 12 more"},
	    {LOG_LEVEL_INFO, "      INFO   Started server process [31694]"},
	    {NONE, "tick 1"},
	    {LOG_LEVEL_WARN, "WARNING:root:ConnectionError: retrying"},
	    {LOG_LEVEL_DEBUG, "12:00\tDEBUG\tdb.go:12\tlastError: nil"},
	    {LOG_LEVEL_ERROR, "Traceback (most recent call last):"},
	    {LOG_LEVEL_ERROR, "  File \"bot.py\", line 3, in f"},
	    {LOG_LEVEL_ERROR, "f.<locals>.Closed: late"},
	    {LOG_LEVEL_ERROR, "12:00 [main] ERROR c.example.Shop - checkout failed"},
	    {LOG_LEVEL_ERROR, ""},
	    {LOG_LEVEL_ERROR, "java.lang.IllegalStateException: no stock"},
	    {LOG_LEVEL_ERROR, "\tat c.example.Shop.pay(Shop.java:7)"},
	    {LOG_LEVEL_ERROR, "Original Stack Trace:"},
	    {LOG_LEVEL_ERROR, "\t\tat c.example.Shop.main(Shop.java:12)"},
	    {LOG_LEVEL_ERROR, "ERROR query failed: insert into t ("},
	    {LOG_LEVEL_ERROR, "  a, b"},
	    {LOG_LEVEL_ERROR, ") values (1, 2)"},
	    {NONE, "tick 2"},
	};
	struct linelevel_run run = {0};

	for (size_t i = 0; i < sizeof(log) / sizeof(log[0]); i++)
		ck_assert_msg(
		    linelevel_next(&run, log[i].line, strlen(log[i].line)) == log[i].level, "%s",
		    log[i].line);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("linelevel");
	TCase *tc = tcase_create("linelevel");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(tc, a_traceback_has_the_level_of_its_record);
	tcase_add_loop_test(
	    tc, a_level_is_found_where_loggers_put_it, 0, sizeof(rows) / sizeof(rows[0]));
	tcase_add_test(tc, nothing_behind_the_line_counts);
	suite_add_tcase(s, tc);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
