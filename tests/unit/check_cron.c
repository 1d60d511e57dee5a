/*
 * check_cron: schedules as text, and their next times over the nights on which the clock changes.
 * The zone of these tests is Central Europe's in 2026: the clock jumps from 2:00 to 3:00 on 29 March
 * and from 3:00 back to 2:00 on 25 October, both at 1:00 UTC.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/format/cron.h"
#include "lib/util/err.h"
#include "run_suite.h"

#define SUMMER_BEGINS 1774746000 /* 2026-03-29 01:00 UTC */
#define SUMMER_ENDS   1792890000 /* 2026-10-25 01:00 UTC */

static int64_t
europe(int64_t t)
{
	return t >= SUMMER_BEGINS && t < SUMMER_ENDS ? 7200 : 3600;
}

static int64_t
utc(int64_t t)
{
	(void)t;
	return 0;
}

static void
setup(void)
{
}

static void
teardown(void)
{
}

/* "2026-03-29 01:00" in UTC becomes seconds since 1970. */
static int64_t
at(const char *text)
{
	struct tm tm = {0};

	ck_assert_int_eq(sscanf(text, "%d-%d-%d %d:%d", &tm.tm_year, &tm.tm_mon, &tm.tm_mday,
	                     &tm.tm_hour, &tm.tm_min),
	    5);
	tm.tm_year -= 1900;
	tm.tm_mon--;
	return timegm(&tm);
}

/* Checks the next times of a schedule, all in UTC; the list ends with NULL. */
static void
expect(const char *schedule, cron_offset_fn offset, const char *after, const char *const *times)
{
	struct cron c;
	struct err e = {0};
	int64_t t = at(after);

	ck_assert_msg(cron_parse(schedule, &c, &e) == 0, "%s: %s", schedule, e.text);
	for (; *times; times++) {
		char found[32];
		time_t next;
		struct tm tm;

		t = cron_next(&c, t, offset);
		next = (time_t)t;
		(void)strftime(found, sizeof(found), "%Y-%m-%d %H:%M", gmtime_r(&next, &tm));
		ck_assert_msg(t % 60 == 0 && strcmp(found, *times) == 0, "%s after %s: %s, not %s",
		    schedule, after, found, *times);
	}
}

#define EXPECT(schedule, offset, after, ...) \
	expect(schedule, offset, after, (const char *const[]){__VA_ARGS__, NULL})

START_TEST(fields_name_times)
{
	EXPECT("0 3 * * *", utc, "2026-02-28 03:00", "2026-03-01 03:00", "2026-03-02 03:00");
	EXPECT("*/20 * * * *", utc, "2026-12-31 23:39", "2026-12-31 23:40", "2027-01-01 00:00");
	EXPECT("5,10-12 8-18/5 * * *", utc, "2026-01-01 08:05", "2026-01-01 08:10",
	    "2026-01-01 08:11", "2026-01-01 08:12", "2026-01-01 13:05");
	EXPECT("0 0 29 2 *", utc, "2026-01-01 00:00", "2028-02-29 00:00", "2032-02-29 00:00");
	EXPECT("0 0 29 2 *", utc, "2097-01-01 00:00", "2104-02-29 00:00");
	EXPECT("30 6 * jan,Dec Mon-Fri", utc, "2026-12-31 06:30", "2027-01-01 06:30",
	    "2027-01-04 06:30");
	EXPECT("0 12 * * 7", utc, "2026-12-21 00:00", "2026-12-27 12:00");
	EXPECT("0 12 * * sat-sun", utc, "2026-12-21 00:00", "2026-12-26 12:00", "2026-12-27 12:00",
	    "2027-01-02 12:00");
	EXPECT("0 12 * * 6-0", utc, "2026-12-21 00:00", "2026-12-26 12:00", "2026-12-27 12:00");
}
END_TEST

START_TEST(day_of_month_or_of_week)
{
	EXPECT("0 0 13 * 5", utc, "2026-12-01 00:00", "2026-12-04 00:00", "2026-12-11 00:00",
	    "2026-12-13 00:00");
	EXPECT("0 0 */2 * 1", utc, "2026-12-01 00:00", "2026-12-07 00:00", "2026-12-21 00:00");
}
END_TEST

START_TEST(names_and_intervals)
{
	EXPECT("@hourly", utc, "2026-01-01 00:00", "2026-01-01 01:00");
	EXPECT("@daily", utc, "2026-01-01 00:00", "2026-01-02 00:00");
	EXPECT("@weekly", utc, "2026-12-21 00:00", "2026-12-27 00:00");
	EXPECT("@monthly", utc, "2026-12-21 00:00", "2027-01-01 00:00");
	EXPECT("@yearly", utc, "2026-12-21 00:00", "2027-01-01 00:00");
	EXPECT("every 15m", utc, "2026-01-01 00:01", "2026-01-01 00:15", "2026-01-01 00:30");
	EXPECT("every 2h", europe, "2026-03-28 23:59", "2026-03-29 00:00", "2026-03-29 02:00");
}
END_TEST

START_TEST(time_zone_stands_at_the_end)
{
	struct cron c, other;
	struct err e = {0};

	ck_assert_int_eq(cron_parse("0 3 * * * Europe/Berlin", &c, &e), 0);
	ck_assert_str_eq(c.zone, "Europe/Berlin");
	ck_assert_int_eq(cron_parse("@daily  Etc/GMT+5", &c, &e), 0);
	ck_assert_str_eq(c.zone, "Etc/GMT+5");
	ck_assert_int_eq(cron_parse("@daily", &other, &e), 0);
	ck_assert_str_eq(other.zone, "");
	ck_assert(!cron_is_equal(&c, &other));
	ck_assert_int_eq(cron_parse("0 3 * * * ../../etc/passwd", &c, &e), -EINVAL);
	ck_assert_int_eq(cron_parse("0 3 * * * Europe/Berlin x", &c, &e), -EINVAL);
	ck_assert_int_eq(cron_parse("0 3 * * 1 *", &c, &e), -EINVAL);
	ck_assert_int_eq(cron_parse("@dailyx", &c, &e), -EINVAL);
}
END_TEST

START_TEST(fixed_time_in_the_missing_hour_comes_after_the_jump)
{
	EXPECT("30 2 * * *", europe, "2026-03-28 00:00", "2026-03-28 01:30", "2026-03-29 01:00",
	    "2026-03-30 00:30");
	EXPECT("0 3 * * *", europe, "2026-03-28 12:00", "2026-03-29 01:00", "2026-03-30 01:00");
}
END_TEST

START_TEST(fixed_time_in_the_repeated_hour_comes_once)
{
	EXPECT("30 2 * * *", europe, "2026-10-24 12:00", "2026-10-25 00:30", "2026-10-26 01:30");
	/* Also for a master that started between the two. */
	EXPECT("30 2 * * *", europe, "2026-10-25 01:10", "2026-10-26 01:30");
	EXPECT("0 3 * * *", europe, "2026-10-25 01:10", "2026-10-25 02:00");
}
END_TEST

START_TEST(wildcards_follow_the_clock)
{
	EXPECT("30 * * * *", europe, "2026-03-29 00:00", "2026-03-29 00:30", "2026-03-29 01:30");
	EXPECT("30 * * * *", europe, "2026-10-25 00:00", "2026-10-25 00:30", "2026-10-25 01:30",
	    "2026-10-25 02:30");
	EXPECT("*/30 2 * * *", europe, "2026-03-28 12:00", "2026-03-30 00:00");
	EXPECT("*/30 2 * * *", europe, "2026-10-24 12:00", "2026-10-25 00:00", "2026-10-25 00:30",
	    "2026-10-25 01:00", "2026-10-25 01:30", "2026-10-26 01:00");
}
END_TEST

START_TEST(wrong_schedules_are_explained)
{
	static const struct {
		const char *text, *said;
	} cases[] = {{"", "minute is missing"}, {"0 3 * *", "day of the week is missing"},
	    {"60 * * * *", "not a valid minute"}, {"* 24 * * *", "not a valid hour"},
	    {"* * 0 * *", "not a valid day of the month"}, {"* * * foo *", "not a valid month"},
	    {"* * * * 8", "not a valid day of the week"}, {"5/15 * * * *", "not a valid minute"},
	    {"9-5 * * * *", "not a valid minute"}, {"1, * * * *", "not a valid minute"},
	    {"*/0 * * * *", "not a valid minute"}, {"1x * * * *", "not a valid minute"},
	    {"0 3 * * * backup", "unexpected \"backup\""}, {"0 0 31 2 *", "no month has that day"},
	    {"@reboot", "@daily"}, {"every 90s", "whole minutes"}, {"every 0m", "whole minutes"},
	    {"every day", "whole minutes"}, {"0 0 3 * * *", "Spring, use 0 3 * * *"},
	    {"0 0 3 * * MON-FRI", "use 0 3 * * MON-FRI"}, {"*/10 * * * * *", "second 0 only"},
	    {"0 3 * * ? 2027", "too many fields"}, {"*/90 * * * *", "use every 90m instead"}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct cron c;
		struct err e = {0};

		ck_assert_int_eq(cron_parse(cases[i].text, &c, &e), -EINVAL);
		ck_assert_msg(
		    strstr(e.text, cases[i].said) != NULL, "%s: %s", cases[i].text, e.text);
	}
}
END_TEST

START_TEST(a_step_may_span_its_whole_field)
{
	struct cron c;

	ck_assert_int_eq(cron_parse("*/60 */24 * * *", &c, NULL), 0);
	ck_assert_uint_eq(c.minutes, 1);
	ck_assert_uint_eq(c.hours, 1);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, fields_name_times);
	tcase_add_test(t, a_step_may_span_its_whole_field);
	tcase_add_test(t, day_of_month_or_of_week);
	tcase_add_test(t, names_and_intervals);
	tcase_add_test(t, time_zone_stands_at_the_end);
	tcase_add_test(t, fixed_time_in_the_missing_hour_comes_after_the_jump);
	tcase_add_test(t, fixed_time_in_the_repeated_hour_comes_once);
	tcase_add_test(t, wildcards_follow_the_clock);
	tcase_add_test(t, wrong_schedules_are_explained);
}

int
main(void)
{
	return run_suite("cron", setup, teardown, add_tests);
}
