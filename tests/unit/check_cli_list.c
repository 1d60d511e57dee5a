/*
 * Where an app serves, as `brood ls` shows it.
 */
#include <check.h>
#include <jansson.h>

#include "lib/util/str.h"
#include "brood/commands/list.h"
#include "lib/client/usage.h"

static const struct {
	const char *app, *ports;
} rows[] = {
    {"{\"listeners\": [{\"address\": \"tcp:*:8080\", \"port\": 8080}]}", "8080"},
    {"{\"listeners\": [{\"address\": \"tcp:0.0.0.0:80\", \"port\": 80}, "
     "{\"address\": \"tcp:[::]:80\", \"port\": 80}, "
     "{\"address\": \"tcp:*:443\", \"port\": 443}]}",
        "80,443"},
    {"{\"listeners\": [{\"address\": \"unix:/run/a\", \"port\": 0}, "
     "{\"address\": \"unix:/run/b\", \"port\": 0}]}",
        "unix:/run/a,unix:/run/b"},
    /* The program listens elsewhere. */
    {"{\"listeners\": [{\"address\": \"tcp:*:80\", \"port\": 80, \"unused_as\": 81}, "
     "{\"address\": \"tcp:*:81\", \"port\": 81}]}",
        "81"},
    /* The program has not shown whether it takes the port. */
    {"{\"listeners\": [{\"address\": \"tcp:*:80\", \"port\": 80, \"offered\": true}]}", ""},
    {"{\"listeners\": [], \"no_port\": true}", "no port"},
    {"{\"listeners\": [], \"no_port\": false}", ""},
    {"{}", ""},
};

START_TEST(ports_are_short_and_each_is_there_once)
{
	json_t *app = json_loads(rows[_i].app, 0, NULL);
	struct str out = {0};

	ck_assert_ptr_nonnull(app);
	list_add_ports(&out, app);
	ck_assert_str_eq(str_text(&out), rows[_i].ports);
	str_free(&out);
	json_decref(app);
}
END_TEST

START_TEST(memory_has_two_digits_at_least)
{
	char buf[32];

	ck_assert_str_eq(usage_memory_text(0, buf), "");
	ck_assert_str_eq(usage_memory_text(3u << 19, buf), "1.5M");
	ck_assert_str_eq(usage_memory_text(10u << 20, buf), "10M");
	ck_assert_str_eq(usage_memory_text(UINT64_C(3) << 30, buf), "3072M");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("cli_list");
	TCase *t = tcase_create("cli_list");
	SRunner *r;
	int failed;

	tcase_add_loop_test(
	    t, ports_are_short_and_each_is_there_once, 0, (int)(sizeof(rows) / sizeof(rows[0])));
	tcase_add_test(t, memory_has_two_digits_at_least);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
