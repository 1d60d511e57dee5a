/* check_dotenv: .env files as people write them, line by line, and any values written and read back. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/format/dotenv.h"
#include "lib/util/mem.h"
#include "seed.h"

/* "NAME<value>" of each pair, "NAME<value>?" where there is a doubt, "!LINE" of each line left out. */
static void
read_all(const char *text, size_t len, struct str *out)
{
	enum dotenv_item item;
	struct dotenv d;

	str_add(out, "");
	dotenv_init(&d, text, len);
	while ((item = dotenv_next(&d)) != DOTENV_END) {
		if (item == DOTENV_PAIR)
			str_addf(out, "%s<%s>%s", str_text(&d.name), str_text(&d.value),
			    d.why ? "?" : "");
		else
			str_addf(out, "!%u", d.line);
	}
	ck_assert(!dotenv_failed(&d));
	dotenv_done(&d);
}

static const struct {
	const char *text, *wanted;
} rows[] = {
    {"", ""},
    {"\n# c\n  # d\n \t\r\n", ""},
    {"A=1", "A<1>"},
    {"A=1\r\nB=2\r\n", "A<1>B<2>"},
    {"\xEF\xBB\xBF"
     "A=1\n",
        "A<1>"},
    {"A = 1d\n B\t=\t2 \n", "A<1d>B<2>"},
    {"export A=1\nexport\tB=2\nexport=3\n", "A<1>B<2>export<3>"},
    {"A: 1\nB:2\n", "A<1>!2"},
    {"A=\nB= \nC= # c\nD=#fff\n", "A<>B<>C<>D<#fff>"},
    {"A=x # c\nB=x#y\nC=a b  \nD=x\t# c # d\n", "A<x>B<x#y>C<a b>D<x>"},
    {"A=\"x # y\" # c\nB='x # y' # c\nC=`x # y`\n", "A<x # y>B<x # y>C<x # y>"},
    {"A=\"a\\nb\\tc\\\"d\\\\e\\$f\\q\"\n", "A<a\nb\tc\"d\\e$f\\q>"},
    {"A='a\\nb'\nB=a\\nb\n", "A<a\\nb>B<a\\nb>"},
    {"K=\"-----BEGIN\nabc=\n# x\r\n-----END\" # c\nP=1\n",
        "K<-----BEGIN\nabc=\n# x\n-----END>P<1>"},
    {"A=''\nB=\"\"\n", "A<>B<>"},
    {"A={\"b\": 1}\nB='{\"b\": 1}'\nC=\"{\"b\": 1}\"\n", "A<{\"b\": 1}>B<{\"b\": 1}>C<{\"b\": 1}>"},
    {"A=it's\nB=\"a\" b\nC=5'\n", "A<it's>B<\"a\" b>?C<5'>"},
    {"A=\"x\nB=1\n", "!1B<1>"},
    {"A='x\nB=1\n", "!1B<1>"},
    {"A\nexport B\n=1\nA B=2\nC=3", "!1!2!3!4C<3>"},
    {"http://x/?a=b\n[env]\nA=1\n", "!1!2A<1>"},
    {"U=http://x/?a=b&c=d==\n", "U<http://x/?a=b&c=d==>"},
    {"A=$HOME\nB=${HOME}/x\nC='${HOME}'\nD=\"\\${HOME}\"\n",
        "A<$HOME>B<${HOME}/x>?C<${HOME}>D<${HOME}>?"},
    {"A\xC2\xA0=\xC2\xA0"
     "1\xC2\xA0\n",
        "A<1>"},
    {"# c\rA=1\rB='x\ry'\rC\r", "A<1>B<x\ny>!5"},
    {"A=1\xC2\xA0#\xC2\xA0web\n", "A<1>"},
    {"A=caf\xE9\nB=\xC3\xA9\n", "A<caf\xE9>?B<\xC3\xA9>"},
};

START_TEST(lines_are_read_as_dotenv_compose_and_foreman_do)
{
	struct str out = {0};

	read_all(rows[_i].text, strlen(rows[_i].text), &out);
	ck_assert_str_eq(str_text(&out), rows[_i].wanted);
	str_free(&out);
}
END_TEST

START_TEST(a_nul_byte_costs_its_line)
{
	struct str out = {0};

	read_all("A=1\nB=\0x\nC=3\n", 13, &out);
	ck_assert_str_eq(str_text(&out), "A<1>!2C<3>");
	str_free(&out);
}
END_TEST

/* --- any value, written in any of the ways that can hold it --------------------------------- */

static void
make_value(struct str *value)
{
	static const char common[] = "ab=#'\"`$\\{} \n\r\t%:x";
	unsigned len = seed_draw(12);

	str_reset(value);
	str_add(value, "");
	for (unsigned i = 0; i < len; i++)
		str_add_char(value, seed_draw(8) ? common[seed_draw(sizeof(common) - 1)]
		                                 : (char)(1 + seed_draw(255)));
}

static void
add_in_double_quotes(struct str *out, const char *value)
{
	static const char special[] = "\n\r\t\"\\$", names[] = "nrt\"\\$";

	str_add_char(out, '"');
	for (; *value; value++) {
		const char *at = strchr(special, *value);

		/* Line breaks may stand as they are, too. */
		if (at && !(*value == '\n' && seed_draw(2)))
			str_addf(out, "\\%c", names[at - special]);
		else
			str_add_char(out, *value);
	}
	str_add_char(out, '"');
}

static void
add_line(struct str *out, const char *value)
{
	static const char *const signs[] = {"=", " = ", "=\t", " ="};
	static const char *const ends[] = {"\n", "\r\n", " # it's a \"comment\"\n", "  \n\n# x\n"};

	str_addf(out, "%sV%s", seed_draw(3) ? "" : "export ", signs[seed_draw(4)]);
	if (!strpbrk(value, "'\r") && seed_draw(2))
		str_addf(out, "'%s'", value);
	else if (*value && !value[strspn(value, "abx:%={}$")] && seed_draw(2))
		str_add(out, value);
	else
		add_in_double_quotes(out, value);
	str_add(out, ends[seed_draw(4)]);
}

START_TEST(what_is_written_is_read_back)
{
	struct str text = {0}, value = {0};
	struct dotenv d;

	for (uint64_t seed = 0; seed_next(&seed, 16000);) {
		make_value(&value);
		str_reset(&text);
		add_line(&text, str_text(&value));
		str_add(&text, "NEXT=1\n");
		dotenv_init(&d, text.data, text.len);
		ck_assert_msg(
		    dotenv_next(&d) == DOTENV_PAIR && strcmp(str_text(&d.value), value.data) == 0,
		    SEED_FMT "%s\nis read as <%s>", seed_now, text.data, str_text(&d.value));
		ck_assert_str_eq(str_text(&d.name), "V");
		ck_assert_msg(
		    dotenv_next(&d) == DOTENV_PAIR && strcmp(str_text(&d.name), "NEXT") == 0,
		    SEED_FMT "%s", seed_now, text.data);
		ck_assert_int_eq(dotenv_next(&d), DOTENV_END);
		dotenv_done(&d);
	}
	str_free(&text);
	str_free(&value);
}
END_TEST

START_TEST(a_lack_of_memory_is_told)
{
	struct dotenv d;

	mem_fail_at(1, 1);
	dotenv_init(&d, "A=1\nB=2\n", 8);
	while (dotenv_next(&d) != DOTENV_END)
		continue;
	mem_fail_at(0, 0);
	ck_assert(dotenv_failed(&d));
	dotenv_done(&d);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("dotenv");
	TCase *tc = tcase_create("dotenv");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_loop_test(tc, lines_are_read_as_dotenv_compose_and_foreman_do, 0,
	    (int)(sizeof(rows) / sizeof(rows[0])));
	tcase_add_test(tc, a_nul_byte_costs_its_line);
	tcase_add_test(tc, what_is_written_is_read_back);
	tcase_add_test(tc, a_lack_of_memory_is_told);
	suite_add_tcase(s, tc);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
