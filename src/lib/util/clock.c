/*
 * clock: reads the two clocks. Must not cache: a cached time is how timers go wrong after the
 * process was stopped.
 */
#include "lib/util/clock.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LAST_MS UINT64_C(253402300799999) /* 9999-12-31T23:59:59.999Z */

uint64_t
clock_now_us(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_MONOTONIC, &ts); /* Can only fail for a bad clock id. */
	return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

uint64_t
clock_cpu_us(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ts);
	return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

uint64_t
clock_wall_ms(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_REALTIME, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

/* Writes the last `len` digits of value to *at, and after, and moves *at behind them. */
static void
put(char **at, uint64_t value, unsigned len, char after)
{
	for (unsigned i = len; i-- > 0; value /= 10)
		(*at)[i] = (char)('0' + value % 10);
	(*at)[len] = after;
	*at += len + 1;
}

/* gmtime_r() reads the file of the local time zone first. The years here begin in March, so that a leap day is the last
 * of its year, and 400 of them have 146,097 days. */
static void
put_date(char **at, uint64_t days_since_1970)
{
	const uint64_t days = days_since_1970 + 719468, in_era = days % 146097;
	const uint64_t year = (in_era - in_era / 1460 + in_era / 36524 - in_era / 146096) / 365;
	const uint64_t in_year = in_era - (365 * year + year / 4 - year / 100);
	const uint64_t month = (5 * in_year + 2) / 153;

	put(at, days / 146097 * 400 + year + (month >= 10), 4, '-');
	put(at, month < 10 ? month + 3 : month - 9, 2, '-');
	put(at, in_year - (153 * month + 2) / 5 + 1, 2, 'T');
}

void
clock_format_wall(uint64_t wall_ms, char buf[25])
{
	const uint64_t ms = wall_ms > LAST_MS ? LAST_MS : wall_ms;

	put_date(&buf, ms / 86400000);
	put(&buf, ms / 3600000 % 24, 2, ':');
	put(&buf, ms / 60000 % 60, 2, ':');
	put(&buf, ms / 1000 % 60, 2, '.');
	put(&buf, ms % 1000, 3, 'Z');
	*buf = '\0';
}

void
clock_format_stamp(uint64_t wall_ms, bool is_local, char buf[CLOCK_STAMP_SIZE])
{
	const time_t seconds = (time_t)(wall_ms / 1000);
	struct tm tm;
	long minutes;

	/* A machine without a hardware clock boots in 1970, when the local year may be 1969. */
	if (!is_local || !localtime_r(&seconds, &tm) || tm.tm_year < 70) {
		clock_format_wall(wall_ms, buf);
		return;
	}
	minutes = tm.tm_gmtoff / 60;
	clock_format_wall((uint64_t)((int64_t)wall_ms + minutes * 60000), buf);
	buf += strcspn(buf, "Z");
	*buf++ = minutes < 0 ? '-' : '+';
	put(&buf, (uint64_t)labs(minutes) / 60, 2, ':');
	put(&buf, (uint64_t)labs(minutes) % 60, 2, '\0');
}
