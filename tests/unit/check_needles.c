/*
 * check_needles: a search of a log finds the same lines with needles as without them.
 */
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "run_suite.h"
#include "seed.h"

#include "brood/logs/logstore.h"
#include "brood/logs/needles.h"
#include "lib/client/target.h"
#include "lib/log/log.h"
#include "lib/log/logrecord.h"
#include "lib/util/str.h"

#define LENGTH(a) (sizeof(a) / sizeof(*(a)))
#define LOG_LINES 6000 /* several blocks of the reader */

static const char *const texts[] = {"a", "b", "ab", "order", " ", "47", ".", "*", "|", "(", ")",
    "[", "]", "{2}", "\"", "\\", "\t", "\xC3\xA9", "ERROR ", "    at "};

static const struct {
	const char *pattern, *needles;
} examples[] = {
    {"needle", "needle"},
    {"ord.r [0-9]+", "ord"},
    {"timed? out|refused", "time|refused"},
    {"^GET /(a|b)/items$", "/items"},
    {"10\\.0\\.0\\.1\\b", "10.0.0.1"},
    {"[]a|[:digit:]]x{2,3}yz", "yz"},
    {"caf\xC3\xA9?", "caf"},
    {"\"level\":50", "level"},
    {"error|", ""},
    {"[0-9]+", ""},
    {"a|b|c|d|e|f|g|h|i", ""},
};

START_TEST(each_alternative_gives_its_longest_plain_text)
{
	struct needles n = needles_of_pattern(examples[_i].pattern);
	struct str all = {0};

	for (size_t i = 0; i < n.len; i++)
		str_addf(&all, "%s%s", i > 0 ? "|" : "", n.items[i]);
	ck_assert_str_eq(str_text(&all), examples[_i].needles);
	str_free(&all);
}
END_TEST

static void
draw_text(struct str *out)
{
	str_reset(out);
	for (unsigned n = seed_draw(9); n > 0; n--)
		str_add(out, texts[seed_draw(LENGTH(texts))]);
}

/* Draws patterns until one compiles. */
static void
draw_pattern(struct str *pattern, regex_t *ret)
{
	static const char *const syntax[] = {"?", "+", "{0,2}", "^", "$", "\\.", "\\|", "\\\\",
	    "\\b", "[^]a]", "[[:digit:]|]", "(a|b)", "(order)?"};

	do {
		str_reset(pattern);
		for (unsigned n = 1 + seed_draw(6); n > 0; n--)
			str_add(pattern, seed_draw(4) == 0 ? syntax[seed_draw(LENGTH(syntax))]
			                                   : texts[seed_draw(LENGTH(texts))]);
	} while (regcomp(ret, str_text(pattern), REG_EXTENDED | REG_NOSUB) != 0);
}

START_TEST(every_match_contains_a_needle)
{
	struct str pattern = {0}, text = {0};
	unsigned matches = 0;

	ck_assert_ptr_nonnull(setlocale(LC_CTYPE, _i == 0 ? "C" : "C.UTF-8"));
	for (uint64_t seed = 0; seed_next(&seed, 3000);) {
		struct needles needles;
		regex_t regex;

		draw_pattern(&pattern, &regex);
		needles = needles_of_pattern(str_text(&pattern));
		for (int i = 0; i < 50; i++) {
			draw_text(&text);
			if (needles.len == 0 || regexec(&regex, str_text(&text), 0, NULL, 0) != 0)
				continue;
			matches++;
			ck_assert_msg(needles_may_match(&needles, str_text(&text)),
			    SEED_FMT "%s matches %s", seed_now, str_text(&pattern),
			    str_text(&text));
		}
		regfree(&regex);
	}
	ck_assert(matches > 1000 || getenv("BROOD_SEED"));
	str_free(&pattern);
	str_free(&text);
}
END_TEST

/* Most lines are dull, so that whole blocks have no needle. */
static void
write_log(int fd, enum logrecord_form form)
{
	struct str log = {0}, text = {0};

	for (unsigned i = 0; i < LOG_LINES; i++) {
		struct logrecord r = {.form = form,
		    .app = "web",
		    .slot = seed_draw(2),
		    .wall_ms = UINT64_C(1790000000000) + i};
		const char *at;
		size_t left;

		str_reset(&text);
		if (i % 2000 < 60)
			draw_text(&text);
		else
			str_add(
			    &text, "000000000000000000000000000000000000000000000000000000000000");
		str_add_char(&text, '\n');
		at = text.data;
		left = text.len;
		logrecord_add_lines(&log, &r, &at, &left, SIZE_MAX);
	}
	ck_assert_int_eq(write(fd, log.data, log.len), (ssize_t)log.len);
	str_free(&log);
	str_free(&text);
}

static void
search(struct logfilter filter, const struct logstore_app *app, size_t most, struct str *out)
{
	struct logstore *store = logstore_new(&filter);
	const struct logline *line;
	const char *instance;

	ck_assert_int_eq(logstore_add(store, app, NULL), 0);
	str_addf(out, "%zu\n", logstore_rewind(store, most));
	for (; (line = logstore_peek(store, &instance)); logstore_take(store))
		str_addf(out, "%s %s\n", line->time, line->text);
	logstore_free(store);
}

START_TEST(a_search_finds_the_same_lines_without_needles)
{
	static const enum logrecord_form forms[] = {LOGRECORD_TEXT, LOGRECORD_JSON, LOGRECORD_RAW};
	static const size_t counts[] = {1, 5, 100, SIZE_MAX};

	for (uint64_t seed = 0; seed_next(&seed, 40);) {
		char path[] = "/tmp/check_needles.XXXXXX";
		struct logstore_app app = {.instance = "shop",
		    .app = "web",
		    .slot = TARGET_ALL_SLOTS,
		    .path = path,
		    .is_raw = forms[_i] == LOGRECORD_RAW,
		    .stream = "",
		    .after = "",
		    .until = ""};
		struct logfilter filter = {
		    .level = seed_draw(4) == 0 ? LOG_LEVEL_ERROR : -1, .has_pattern = true};
		size_t most = counts[seed_draw(LENGTH(counts))];
		struct str pattern = {0}, slow = {0}, fast = {0};
		int fd = mkstemp(path);

		write_log(fd, forms[_i]);
		draw_pattern(&pattern, &filter.pattern);
		search(filter, &app, most, &slow);
		filter.needles = needles_of_pattern(str_text(&pattern));
		search(filter, &app, most, &fast);
		ck_assert(unlink(path) == 0 && close(fd) == 0);
		ck_assert_msg(strcmp(str_text(&slow), str_text(&fast)) == 0,
		    SEED_FMT "the results for %s differ", seed_now, str_text(&pattern));
		regfree(&filter.pattern);
		str_free(&pattern);
		str_free(&slow);
		str_free(&fast);
	}
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_loop_test(tc, each_alternative_gives_its_longest_plain_text, 0, LENGTH(examples));
	tcase_add_loop_test(tc, every_match_contains_a_needle, 0, 2);
	tcase_add_loop_test(tc, a_search_finds_the_same_lines_without_needles, 0, 3);
}

int
main(void)
{
	return run_suite("needles", NULL, NULL, add_tests);
}
