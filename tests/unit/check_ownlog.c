/* ownlog: which lines of an app's own log are shown, and how old they are said to be. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "run_suite.h"
#include "seed.h"

#include "brood/logs/ownlog.h"
#include "lib/client/member.h"
#include "lib/client/when.h"

static int fd;
static json_t *found;

static void
setup(void)
{
	fd = memfd_create("log", MFD_CLOEXEC);
	ck_assert_int_ge(fd, 0);
}

static void
teardown(void)
{
	json_decref(found);
	found = NULL;
	(void)close(fd);
}

static const json_t *
find_error(void)
{
	char path[32];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	json_decref(found);
	found = ownlog_search_file(path, 0, 1);
	return json_object_get(found, "last_error");
}

/* Writes a record as Python, Ruby, structlog, nginx, zap or pino does. */
static void
write_record(unsigned form, time_t when, const char *level)
{
	char stamp[32];
	struct tm tm;

	(void)gmtime_r(&when, &tm);
	(void)strftime(stamp, sizeof(stamp),
	    form == 0   ? "%F %T"
	    : form == 3 ? "%Y/%m/%d %T"
	                : "%FT%T",
	    &tm);
	if (form == 0)
		(void)dprintf(fd, "%s,123 %s no stock\n", stamp, level);
	else if (form == 1)
		(void)dprintf(fd, "%c, [%s.123456 #7] %s -- : no stock\n", *level, stamp, level);
	else if (form == 2)
		(void)dprintf(fd, "{\"level\": \"%s\", \"timestamp\": \"%sZ\"}\n", level, stamp);
	else if (form == 3)
		(void)dprintf(fd, "%s [%s] 7#7: no stock\n", stamp, level);
	else if (form == 4)
		(void)dprintf(fd, "{\"level\":\"%s\",\"ts\":%lld.1}\n", level, (long long)when);
	else
		(void)dprintf(fd, "{\"level\":\"%s\",\"time\":%lld123}\n", level, (long long)when);
}

START_TEST(only_recent_errors_count_in_any_time_zone)
{
	for (uint64_t seed = 0; seed_next(&seed, 100);) {
		time_t now = time(NULL), local = now + ((time_t)seed_draw(104) - 48) * 900;
		const struct timespec mtime[2] = {{.tv_sec = now}, {.tv_sec = now}};
		unsigned form = seed_draw(6), recent = seed_draw(3);
		const json_t *error;
		uint64_t ms = 0;

		teardown();
		setup();
		(void)dprintf(fd, "KeyError: the end of an old traceback\n");
		write_record(form, local - 301 - (time_t)seed_draw(100000), "ERROR");
		for (unsigned i = 0; i < recent; i++)
			write_record(form, local - 60, "ERROR");
		write_record(form, local, "INFO");
		ck_assert_int_eq(futimens(fd, mtime), 0);
		error = find_error();
		(void)when_parse(text_of(error, "time"), &ms);
		ck_assert_msg(number_of(error, "count") == recent &&
		                  ms / 1000 == (recent > 0 ? (uint64_t)now - 60 : 0) &&
		                  json_array_size(json_object_get(found, "log")) == 0,
		    SEED_FMT, seed_now);
	}
}
END_TEST

START_TEST(an_error_long_after_the_last_timestamp_has_no_time)
{
	write_record(0, time(NULL) - 4000, "INFO");
	(void)dprintf(fd, "KeyError: cart\n");
	ck_assert_str_eq(text_of(find_error(), "line"), "KeyError: cart");
	ck_assert_ptr_null(json_object_get(find_error(), "time"));
}
END_TEST

START_TEST(a_date_in_the_future_hides_no_other_line)
{
	write_record(2, time(NULL) + 3000000, "INFO");
	write_record(0, time(NULL), "ERROR");
	ck_assert_ptr_nonnull(json_object_get(find_error(), "time"));
	write_record(2, time(NULL) + 3000000, "INFO");
	ck_assert_ptr_nonnull(find_error());
}
END_TEST

START_TEST(a_date_in_the_past_revives_no_old_error)
{
	write_record(0, time(NULL) - 4000, "ERROR");
	write_record(0, time(NULL), "INFO");
	write_record(0, time(NULL) - 9000, "INFO");
	ck_assert_ptr_null(find_error());
}
END_TEST

START_TEST(only_the_end_is_read_and_binary_data_is_left_out)
{
	static const char end[] = "\n\033[31mERROR\033[0m caf\xE9\a\r\nERROR a row\0\1\2\n";

	(void)dprintf(fd, "ERROR too far back\n");
	ck_assert_int_ge(lseek(fd, 1 << 30, SEEK_SET), 0);
	ck_assert_int_eq(write(fd, end, sizeof(end) - 1), sizeof(end) - 1);
	ck_assert_str_eq(text_of(find_error(), "line"), "ERROR caf\\xE9\\x07");
	ck_assert_uint_eq(json_array_size(json_object_get(found, "log")), 0);
	ck_assert_ptr_null(ownlog_search_file("/dev/zero", 0, 1));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, only_recent_errors_count_in_any_time_zone);
	tcase_add_test(tc, an_error_long_after_the_last_timestamp_has_no_time);
	tcase_add_test(tc, a_date_in_the_future_hides_no_other_line);
	tcase_add_test(tc, a_date_in_the_past_revives_no_old_error);
	tcase_add_test(tc, only_the_end_is_read_and_binary_data_is_left_out);
	tcase_set_timeout(tc, 120);
}

int
main(void)
{
	return run_suite("ownlog", setup, teardown, add_tests);
}
