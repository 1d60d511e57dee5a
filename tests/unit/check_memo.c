/*
 * memo: what was stored is read back, also from earlier releases.
 */
#include <check.h>
#include <stdlib.h>

#include "brood/target/memo.h"
#include "lib/conf/conftext.h"
#include "lib/util/str.h"

static json_t *
parse_line(const char *line)
{
	struct str text = {0};
	json_t *stored;

	conf_text_add_memo(&text, line);
	stored = memo_parse(str_text(&text));
	str_free(&text);
	ck_assert_ptr_nonnull(stored);
	return stored;
}

/* Takes the object, and returns what a later command finds. */
static json_t *
store(json_t *stored)
{
	char *line = json_dumps(stored, JSON_COMPACT | JSON_ENSURE_ASCII);

	ck_assert_ptr_nonnull(line);
	json_decref(stored);
	stored = parse_line(line);
	free(line);
	return stored;
}

START_TEST(an_app_without_a_memo_has_empty_texts)
{
	struct memo m = memo_read(NULL, "web");

	ck_assert_str_eq(m.spelling, "");
	ck_assert_str_eq(m.source, "");
	ck_assert(!m.is_supervisord && !m.is_background && !m.is_for_pm2);
}
END_TEST

START_TEST(a_stored_supervisord_memo_opens_whole)
{
	json_t *stored = parse_line(
	    "{\"spellings\":{\"w\":\"W 1\"},\"groups\":{\"w\":\"g\"},\"digest\":\"ab\","
	    "\"processes\":{\"w\":[\"w_00\"]},\"programs\":{\"w\":\"p\"},\"startsecs\":{\"w\":0},"
	    "\"source\":\"/s.conf\",\"priority\":5,\"hash\":7,\"environment\":[\"A=1\"],"
	    "\"directory\":\"/d\",\"lineage\":\"/l.conf\"}");
	struct memo m = memo_read(stored, "w");
	json_t *again = json_object();

	ck_assert(m.is_supervisord && m.is_background && !m.is_for_pm2 && !m.lacks_startsecs);
	ck_assert_str_eq(m.spelling, "W 1");
	ck_assert_str_eq(m.group, "g");
	ck_assert_str_eq(m.program, "p");
	ck_assert_int_eq(m.startsecs, 0);
	ck_assert_int_eq(m.priority, 5);
	ck_assert_int_eq(m.hash, 7);
	ck_assert_int_lt(memo_read(stored, "other").startsecs, 0);
	m.env = NULL;
	memo_add(again, "w", &m);
	ck_assert(json_equal(again, stored));
	json_decref(again);
	json_decref(stored);
}
END_TEST

START_TEST(a_stored_pm2_memo_opens_whole)
{
	json_t *stored = parse_line(
	    "{\"spellings\":{\"a\":\"a\"},\"groups\":{},\"env\":\"production\",\"digest\":\"ab\","
	    "\"mode_noted\":true,\"scripts\":{\"a\":\"/a.js\"},\"assigned\":{\"X\":true},"
	    "\"home\":0,\"flags\":{\"script\":\"a.js\"}}");
	struct memo m = memo_read(stored, "a");
	json_t *again = json_object();

	ck_assert(m.is_for_pm2 && m.is_mode_noted && !m.is_supervisord);
	ck_assert_str_eq(m.env, "production");
	ck_assert_str_eq(m.script, "/a.js");
	m.group = NULL;
	memo_add(again, "a", &m);
	ck_assert(json_equal(again, stored));
	json_decref(again);
	json_decref(stored);
}
END_TEST

START_TEST(paths_and_variables_need_not_be_utf8)
{
	struct memo m = {.spelling = "w",
	    .is_supervisord = true,
	    .source = "/caf\xe9/s.conf",
	    .is_background = true,
	    .directory = "/caf\xe9",
	    .lineage = "/caf\xe9/l.conf",
	    .environment = json_array()};
	json_t *stored = json_object();

	ck_assert_int_eq(json_array_append_new(m.environment, json_string_nocheck("A=\xff")), 0);
	memo_add(stored, "w", &m);
	json_decref(m.environment);
	stored = store(stored);
	m = memo_read(stored, "w");
	ck_assert_str_eq(m.source, "/caf\xe9/s.conf");
	ck_assert_str_eq(m.directory, "/caf\xe9");
	ck_assert_str_eq(m.lineage, "/caf\xe9/l.conf");
	ck_assert_str_eq(json_string_value(json_array_get(m.environment, 0)), "A=\xff");
	json_decref(stored);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("memo");
	TCase *t = tcase_create("memo");
	SRunner *runner;
	int failed;

	tcase_add_test(t, an_app_without_a_memo_has_empty_texts);
	tcase_add_test(t, a_stored_supervisord_memo_opens_whole);
	tcase_add_test(t, a_stored_pm2_memo_opens_whole);
	tcase_add_test(t, paths_and_variables_need_not_be_utf8);
	suite_add_tcase(s, t);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
