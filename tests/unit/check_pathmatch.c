/* pathmatch: what the patterns of `watch` mean. */
#include <check.h>
#include <stdlib.h>

#include "lib/format/pathmatch.h"
#include "lib/util/words.h"

static const struct {
	const char *patterns, *path;
	bool is_meant;
} rows[] = {
    {"*.py", "app.py", true},
    {"*.py", "shop/models/item.py", true},
    {"*.py", "app.pyc", false},
    {"templates", "templates/mail/new.html", true},
    {"templates/", "shop/templates/new.html", true},
    {"templates", "templates.html", false},
    {"src/*.js", "src/a.js", true},
    {"src/*.js", "src/lib/a.js", false},
    {"src/*.js", "lib/src/a.js", false},
    {"src/**/*.js", "src/a.js", true},
    {"src/**/*.js", "src/lib/deep/a.js", true},
    {"src/**/*.js", "src/lib/deep/a.css", false},
    {"src/**", "src/a", true},
    {"**/test/*.c", "a/b/test/x.c", true},
    {"**/test/*.c", "a/b/testing/x.c", false},
    {"./server", "server", true},
    {"/server", "server", true},
    {"/server", "src/server", false},
    {".", "any/thing.txt", true},
    {"* !*.log", "trace.log", false},
    {"* !*.log", "trace.txt", true},
    {"*.js !dist", "dist/bundle.js", false},
    {"!dist", "src/a.js", true},
    {"!dist", "src/a.css", false},
    {"!dist", "dist/a.js", false},
    {"auto", "bot.rb", true},
    {"auto", "job.sh", true},
    {"auto", "data.json", false},
    {"auto", "archive.js/data", false},
    {"auto *.json", "data.json", true},
    {"*", ".git/index", false},
    {"*", "src/.a.js.swp", false},
    {"*", "node_modules/express/index.js", false},
    {"*.js", "web/node_modules/express/index.js", false},
    {"*", "__pycache__/a.pyc", false},
    {"*", "a.js~", false},
    {"*", "#a.js#", false},
    {"*", "4913", false},
    {"*", "49130", true},
};

START_TEST(a_pattern_means_the_file_or_not)
{
	struct words list = {0};
	const char *rest = rows[_i].patterns;

	while (*rest) {
		size_t len = strcspn(rest, " ");

		words_add_n(&list, rest, len);
		rest += len;
		rest += *rest == ' ';
	}
	ck_assert_msg(pathmatch_file(list.items, rows[_i].path) == rows[_i].is_meant, "%s, %s",
	    rows[_i].patterns, rows[_i].path);
	words_free(&list);
}
END_TEST

START_TEST(directories_are_entered_unless_they_are_excluded)
{
	char *patterns[] = {(char *)"*.js", (char *)"!dist", NULL};

	ck_assert(pathmatch_directory(patterns, "src/lib"));
	ck_assert(!pathmatch_directory(patterns, "dist"));
	ck_assert(!pathmatch_directory(patterns, "src/node_modules"));
	ck_assert(!pathmatch_directory(patterns, ".git"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("pathmatch");
	TCase *tc = tcase_create("pathmatch");
	SRunner *runner;
	int failed;

	tcase_add_loop_test(
	    tc, a_pattern_means_the_file_or_not, 0, (int)(sizeof(rows) / sizeof(rows[0])));
	tcase_add_test(tc, directories_are_entered_unless_they_are_excluded);
	suite_add_tcase(s, tc);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed > 0;
}
