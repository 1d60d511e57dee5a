/*
 * table: columns stand under each other, whatever is in them, and fit the terminal.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "run_suite.h"

#include "brood/cli/table.h"
#include "lib/util/str.h"

static const struct column columns[] = {
    {"APP", false, false}, {"PID", true, false}, {"STATE", false, false}, {"NOTE", false, true}};

static struct table *
new_table(const struct term *t)
{
	return table_new(t, columns, sizeof(columns) / sizeof(columns[0]));
}

static void
add_row(struct table *tb, const char *app, long long pid, const char *state, const char *note)
{
	table_add_row(tb);
	table_add(tb, app);
	table_add_number(tb, pid > 0, pid);
	table_add_tinted(tb, TINT_GOOD, state);
	table_addf(tb, "%s", note);
}

/* Prints the table and compares what comes out. */
static void
expect(struct table *tb, const char *wanted)
{
	int before = dup(STDOUT_FILENO);
	FILE *f = tmpfile();
	char text[4096];
	size_t len;

	ck_assert(f != NULL && before >= 0);
	(void)fflush(stdout);
	ck_assert_int_ge(dup2(fileno(f), STDOUT_FILENO), 0);
	table_print(tb);
	(void)fflush(stdout);
	ck_assert_int_ge(dup2(before, STDOUT_FILENO), 0);
	(void)close(before);
	ck_assert_int_eq(fseek(f, 0, SEEK_SET), 0);
	len = fread(text, 1, sizeof(text) - 1, f);
	text[len] = '\0';
	(void)fclose(f);
	ck_assert_str_eq(text, wanted);
}

START_TEST(columns_are_as_wide_as_their_texts)
{
	struct table *tb = new_table(&(struct term){.width = 10});

	add_row(tb, "web", 7, "ready", "a long text that no pipe cuts");
	add_row(tb, "database", 12345, "backoff", "");
	add_row(tb, "x", 0, "", "");
	expect(tb, "APP         PID  STATE    NOTE\n"
	           "web           7  ready    a long text that no pipe cuts\n"
	           "database  12345  backoff\n"
	           "x\n");
}
END_TEST

START_TEST(a_table_without_rows_prints_nothing)
{
	expect(new_table(&(struct term){.width = 80}), "");
}
END_TEST

START_TEST(empty_columns_are_left_out)
{
	struct table *tb = new_table(&(struct term){.width = 80});

	add_row(tb, "web", 0, "stopped", "");
	expect(tb, "APP  STATE\nweb  stopped\n");
}
END_TEST

START_TEST(foreign_text_moves_no_cursor)
{
	struct table *tb = new_table(&(struct term){.width = 80});

	add_row(tb, "a\tb", 1, "\033[2J", "\xff\n");
	add_row(tb, "\xc3\xbc", 1, "\xe6\xbc\xa2", "-");
	expect(tb, "APP     PID  STATE    NOTE\n"
	           "a\\x09b    1  \\x1B[2J  \\xFF\\x0A\n"
	           "\xc3\xbc         1  \xe6\xbc\xa2       -\n");
}
END_TEST

START_TEST(a_narrow_terminal_cuts_the_column_that_may_be_cut)
{
	struct table *tb = new_table(&(struct term){.live = true, .width = 26});

	add_row(tb, "web", 7, "ready", "w\xc3\xb6rds and more");
	expect(tb, "APP  PID  STATE  NOTE\n"
	           "web    7  ready  w\xc3\xb6rds and\n");
	/* Not below the name of the column; then the columns move together. */
	tb = new_table(&(struct term){.live = true, .width = 18});
	add_row(tb, "web", 7, "ready", "words");
	expect(tb, "APP PID STATE NOTE\n"
	           "web   7 ready word\n");
}
END_TEST

START_TEST(a_narrower_terminal_loses_columns)
{
	static const char *const spare[] = {"PID", "STATE", NULL};
	static const struct {
		unsigned width;
		const char *wanted;
	} rows[] = {
	    {18, "APP PID STATE NOTE\nweb   7 ready some\n"},
	    {17, "APP STATE NOTE\nweb ready some wo\n"},
	    {14, "APP STATE NOTE\nweb ready some\n"},
	    {13, "APP NOTE\nweb some word\n"},
	    {5, "APP NOTE\nweb some\n"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct table *tb = new_table(&(struct term){.live = true, .width = rows[i].width});

		table_set_spare(tb, spare);
		add_row(tb, "web", 7, "ready", "some words");
		expect(tb, rows[i].wanted);
	}
}
END_TEST

START_TEST(a_note_that_does_not_fit_goes_below)
{
	struct table *tb = new_table(&(struct term){.live = true, .width = 26});

	table_use_footnotes(tb);
	add_row(tb, "api", 7, "ready", "api.0 is down: exit 3, after 2s");
	add_row(tb, "web", 8, "ready", "just fits");
	expect(tb, "APP  PID  STATE  NOTE\n"
	           "api    7  ready\n"
	           "web    8  ready  just fits\n"
	           "\napi: api.0 is down: exit\n  3, after 2s\n");
}
END_TEST

START_TEST(colour_takes_no_room)
{
	struct table *tb = new_table(&(struct term){.color = true, .width = 80});

	add_row(tb, "web", 7, "ok", "x");
	expect(tb, "APP  PID  STATE  NOTE\n"
	           "web    7  \033[32mok   \033[0m  x\n");
}
END_TEST

START_TEST(a_cut_counts_two_columns_for_a_wide_character)
{
	struct str s = {0};

	term_add_cut(&s,
	    "a\xE6\x97\xA5\xE6\x9C\xAC"
	    "b",
	    4);
	ck_assert_str_eq(str_text(&s), "a\xE6\x97\xA5");
	str_free(&s);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, columns_are_as_wide_as_their_texts);
	tcase_add_test(tc, a_table_without_rows_prints_nothing);
	tcase_add_test(tc, empty_columns_are_left_out);
	tcase_add_test(tc, foreign_text_moves_no_cursor);
	tcase_add_test(tc, a_narrow_terminal_cuts_the_column_that_may_be_cut);
	tcase_add_test(tc, a_narrower_terminal_loses_columns);
	tcase_add_test(tc, a_note_that_does_not_fit_goes_below);
	tcase_add_test(tc, colour_takes_no_room);
	tcase_add_test(tc, a_cut_counts_two_columns_for_a_wide_character);
}

int
main(void)
{
	(void)setenv("LC_ALL", "C.UTF-8", 1);
	return run_suite("table", NULL, NULL, add_tests);
}
