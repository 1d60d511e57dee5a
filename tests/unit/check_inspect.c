/*
 * inspect: where Node's inspector would listen, and the ports of the other workers.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cmdline/inspect.h"

static const struct {
	const char *options;
	char *argv[5];
	bool given;
	const char *host;
	unsigned port;
	size_t last;
} cases[] = {
    {NULL, {"node", "app.js"}, false, "", 9229, 0},
    {NULL, {"node", "--inspect", "app.js"}, true, "", 9229, 1},
    {NULL, {"node", "--inspect=7000", "app.js"}, true, "", 7000, 1},
    {NULL, {"node", "--inspect=0.0.0.0:7000", "app.js"}, true, "0.0.0.0", 7000, 1},
    {NULL, {"node", "--inspect-brk=[::1]:7000", "app.js"}, true, "::1", 7000, 1},
    {NULL, {"node", "--inspect=localhost", "app.js"}, true, "localhost", 9229, 1},
    {NULL, {"node", "--inspect_port", "7000", "--inspect", "app.js"}, true, "", 7000, 3},
    {NULL, {"node", "--inspect=0", "app.js"}, true, "", 0, 1},
    {NULL, {"node", "app.js", "--inspect=7000"}, false, "", 9229, 0},
    {NULL, {"node", "-r", "--inspect", "app.js"}, false, "", 9229, 0},
    {NULL, {"node", "--inspector", "app.js"}, false, "", 9229, 0},
    {NULL, {"./tool", "--inspect=7000"}, false, "", 9229, 0},
    {"--no-warnings  --inspect=7000", {"./tool"}, true, "", 7000, 0},
    {"--inspect-port 7000 --inspect", {"node", "app.js"}, true, "", 7000, 0},
    {"--inspect=7000", {"node", "--inspect=7001", "app.js"}, true, "", 7001, 1},
};

START_TEST(options_are_read_as_node_does)
{
	struct inspect in;

	inspect_read(cases[_i].options, cases[_i].argv, &in);
	ck_assert(in.given == cases[_i].given);
	ck_assert_str_eq(in.host, cases[_i].host);
	ck_assert_uint_eq(in.port, cases[_i].port);
	ck_assert_uint_eq(in.last, cases[_i].last);
}
END_TEST

START_TEST(each_slot_has_the_next_port)
{
	ck_assert_uint_eq(inspect_port(9229, 0, 4, 0), 9229);
	ck_assert_uint_eq(inspect_port(9229, 3, 4, 0), 9232);
	ck_assert_uint_eq(inspect_port(9229, 0, 4, 1), 9233);
	ck_assert_uint_eq(inspect_port(65535, 0, 4, 0), 65535);
	ck_assert_uint_eq(inspect_port(65535, 1, 4, 0), 1024);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("inspect");
	TCase *t = tcase_create("inspect");
	SRunner *runner;
	int failed;

	tcase_add_loop_test(t, options_are_read_as_node_does, 0, sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(t, each_slot_has_the_next_port);
	suite_add_tcase(s, t);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
