/* check_rotation: what the keys of log rotation mean, and when a day ends on the clock of a place. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/log/rotation.h"

static const struct {
	const char *text;
	int code;
	uint64_t bytes;
	enum rotation_period period;
	const char *written; /* NULL: as text */
} values[] = {
    {"auto", 0, 0, ROTATION_NO_PERIOD, NULL},
    {"no", 0, 0, ROTATION_NO_PERIOD, NULL},
    {"50M", 0, 50 << 20, ROTATION_NO_PERIOD, NULL},
    {"daily", 0, 0, ROTATION_DAILY, NULL},
    {"weekly", 0, 0, ROTATION_WEEKLY, NULL},
    {"50M daily", 0, 50 << 20, ROTATION_DAILY, NULL},
    {"hourly,  1G", 0, 1 << 30, ROTATION_HOURLY, "1G hourly"},
    {"64K", 0, 65536, ROTATION_NO_PERIOD, NULL},
    {"63K", -ERANGE, 0, ROTATION_NO_PERIOD, NULL},
    {"99999999999999G", -ERANGE, 0, ROTATION_NO_PERIOD, NULL},
    {"", -EINVAL, 0, ROTATION_NO_PERIOD, NULL},
    {"0", -ERANGE, 0, ROTATION_NO_PERIOD, NULL},
    {"yes", -EINVAL, 0, ROTATION_NO_PERIOD, NULL},
    {"50M 60M", -EINVAL, 0, ROTATION_NO_PERIOD, NULL},
    {"daily hourly", -EINVAL, 0, ROTATION_NO_PERIOD, NULL},
    {"no daily", -EINVAL, 0, ROTATION_NO_PERIOD, NULL},
    {"1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1 2 3", -EINVAL, 0,
        ROTATION_NO_PERIOD, NULL},
};

START_TEST(values_are_read_and_written)
{
	struct rotation r = {.keep = 7, .compress = true};
	char text[48];

	ck_assert_int_eq(rotation_parse(values[_i].text, &r), values[_i].code);
	ck_assert_uint_eq(r.keep, 7);
	ck_assert_uint_eq(r.bytes, values[_i].bytes);
	ck_assert_int_eq(r.period, values[_i].period);
	if (values[_i].code < 0)
		return;
	rotation_format(&r, text, sizeof(text));
	ck_assert_str_eq(text, values[_i].written ? values[_i].written : values[_i].text);
}
END_TEST

START_TEST(auto_is_for_files_that_nobody_named)
{
	struct rotation r = {.automatic = true, .keep = 3}, own = rotation_settle(&r, true),
	                other = rotation_settle(&r, false);

	ck_assert_uint_eq(own.bytes, 50 << 20);
	ck_assert_uint_eq(own.keep, 3);
	ck_assert(rotation_is_on(&own) && !rotation_is_on(&other));
}
END_TEST

/* Central Europe: +1, and +2 from the last Sunday of March to that of October. */
#define MAR_28_2026_NOON 1774695600 /* a Saturday, 11:00 UTC */
#define OCT_24_2026_NOON 1792836000 /* a Saturday, 10:00 UTC */

static const struct {
	enum rotation_period period;
	int64_t now, hours_left;
} ends[] = {
    {ROTATION_HOURLY, MAR_28_2026_NOON, 1},
    {ROTATION_DAILY, MAR_28_2026_NOON, 12},
    {ROTATION_WEEKLY, MAR_28_2026_NOON, 35}, /* the Sunday has 23 hours */
    {ROTATION_DAILY, MAR_28_2026_NOON + 12 * 3600, 23},
    {ROTATION_DAILY, OCT_24_2026_NOON, 12},
    {ROTATION_WEEKLY, OCT_24_2026_NOON, 37},
    {ROTATION_DAILY, OCT_24_2026_NOON + 12 * 3600, 25},
    {ROTATION_WEEKLY, OCT_24_2026_NOON + 37 * 3600, 7 * 24}, /* Monday, 0:00 */
};

START_TEST(periods_end_by_the_local_clock)
{
	ck_assert_int_eq(setenv("TZ", "CET-1CEST,J088,J298/3", 1), 0);
	tzset();
	ck_assert_int_eq(rotation_period_end(ends[_i].period, ends[_i].now),
	    ends[_i].now + ends[_i].hours_left * 3600);
	ck_assert_int_eq(rotation_period_end(ROTATION_NO_PERIOD, ends[_i].now), INT64_MAX);
}
END_TEST

START_TEST(argument_of_a_log_writer)
{
	static const char *const wrong[] = {
	    "", "1:2:3", "1:2:3:4:5", "1:4:3:1", "1:2:1001:1", "1:2:3:2", "a:2:3:1", "1:2:3:1:"};
	const struct rotation r = {.bytes = UINT64_MAX,
	    .period = ROTATION_WEEKLY,
	    .keep = ROTATION_KEEP_MAX,
	    .compress = true};
	struct rotation back = {0};
	char text[ROTATION_ARGUMENT_MAX];

	rotation_to_argument(&r, text);
	ck_assert_int_eq(rotation_from_argument(text, &back), 0);
	ck_assert(rotation_equal(&r, &back));
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ck_assert_int_eq(rotation_from_argument(wrong[i], &back), -EINVAL);
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("rotation");
	Suite *s = suite_create("rotation");
	SRunner *r;
	int failed;

	tcase_add_loop_test(
	    t, values_are_read_and_written, 0, (int)(sizeof(values) / sizeof(values[0])));
	tcase_add_test(t, auto_is_for_files_that_nobody_named);
	tcase_add_loop_test(
	    t, periods_end_by_the_local_clock, 0, (int)(sizeof(ends) / sizeof(ends[0])));
	tcase_add_test(t, argument_of_a_log_writer);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed > 0;
}
