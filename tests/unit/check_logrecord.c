/* check_logrecord: lines of workers in the forms text, json and raw. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "lib/log/logrecord.h"
#include "lib/util/str.h"

#define TIME "2026-11-21T02:29:00.123Z"

static const struct logrecord web = {
    .mark = LOGRECORD_MARK, .app = "web", .slot = 2, .pid = 812, .wall_ms = 1795228140123};

static const struct {
	enum logrecord_form form;
	bool is_stderr, is_partial;
	const char *bytes, *wanted;
} rows[] = {
    {LOGRECORD_TEXT, false, false, "a\nb\r\n\n",
        TIME " web.2 out a\n" TIME " web.2 out b\n" TIME " web.2 out \n"},
    {LOGRECORD_TEXT, true, true, "a", TIME " web.2 err+ a\n"},
    {LOGRECORD_TEXT, true, false, "\033[31mred\033[0m \033[2J \xff\n",
        TIME " web.2 err red  \\xFF\n"},
    {LOGRECORD_JSON, false, false, "say \"hi\" \\ \t\033[31mred\xff\n",
        "{\"time\":\"" TIME "\",\"app\":\"web\",\"slot\":2,\"pid\":812,\"stream\":\"out\","
        "\"message\":\"say \\\"hi\\\" \\\\ \\tred\\\\xFF\"}\n"},
    {LOGRECORD_JSON, true, true, "a",
        "{\"time\":\"" TIME "\",\"app\":\"web\",\"slot\":2,\"pid\":812,\"stream\":\"err\","
        "\"message\":\"a\",\"partial\":true}\n"},
    {LOGRECORD_RAW, false, false, "\033[31mred\xff\nb\n", "\033[31mred\xff\nb\n"},
    {LOGRECORD_RAW, false, true, "a", "a"},
};

START_TEST(lines_get_their_form)
{
	struct logrecord r = web;
	const char *at = rows[_i].bytes;
	size_t left = strlen(at);
	struct str out = {0};

	r.form = (uint8_t)rows[_i].form;
	r.is_stderr = rows[_i].is_stderr;
	r.is_partial = rows[_i].is_partial;
	logrecord_add_lines(&out, &r, &at, &left, 1000);
	ck_assert_uint_eq(left, 0);
	ck_assert_str_eq(str_text(&out), rows[_i].wanted);
	str_free(&out);
}
END_TEST

START_TEST(missing_lines_are_told)
{
	struct logrecord r = web;
	struct str out = {0};

	r.lost = 1;
	logrecord_add_lost(&out, &r);
	ck_assert_str_eq(str_text(&out), TIME " web.2 lost 1 line\n");
	str_reset(&out);
	r.lost = 7;
	r.form = LOGRECORD_JSON;
	logrecord_add_lost(&out, &r);
	ck_assert_ptr_nonnull(
	    strstr(str_text(&out), "\"stream\":\"lost\",\"message\":\"7 lines\"}\n"));
	str_reset(&out);
	r.form = LOGRECORD_RAW;
	logrecord_add_lost(&out, &r);
	ck_assert_str_eq(str_text(&out), "");
	str_free(&out);
}
END_TEST

START_TEST(many_lines_come_in_parts)
{
	const char *at = "one\ntwo\nthree\n";
	size_t left = strlen(at);
	struct logrecord r = web;
	struct str out = {0};

	r.form = LOGRECORD_RAW;
	logrecord_add_lines(&out, &r, &at, &left, 5);
	ck_assert_str_eq(str_text(&out), "one\ntwo\n");
	ck_assert_str_eq(at, "three\n");
	ck_assert_uint_eq(left, 6);
	str_free(&out);
}
END_TEST

START_TEST(items_have_a_length)
{
	struct logrecord r = web;
	char bytes[sizeof(r) + 10];

	r.len = 10;
	memset(bytes, '\n', sizeof(bytes));
	memcpy(bytes, &r, sizeof(r));
	ck_assert_uint_eq(logrecord_item_length(bytes, sizeof(bytes)), sizeof(r) + 10);
	ck_assert_uint_eq(logrecord_item_length(bytes, sizeof(r)), sizeof(r) + 10);
	ck_assert_uint_gt(logrecord_item_length(bytes, 1), 1);
	ck_assert_uint_eq(logrecord_item_length("ab\ncd\n", 6), 3);
	ck_assert_uint_eq(logrecord_item_length("ab", 2), 2);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("logrecord");
	TCase *tc = tcase_create("logrecord");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_loop_test(tc, lines_get_their_form, 0, sizeof(rows) / sizeof(rows[0]));
	tcase_add_test(tc, missing_lines_are_told);
	tcase_add_test(tc, many_lines_come_in_parts);
	tcase_add_test(tc, items_have_a_length);
	suite_add_tcase(s, tc);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
