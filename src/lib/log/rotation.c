/*
 * rotation: see rotation.h.
 */
#include "lib/log/rotation.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/util/units.h"

#define OWN_FILE_BYTES (50 * UINT64_C(1048576))
#define WORDS_MAX      64

static const char *const periods[] = {
    [ROTATION_HOURLY] = "hourly", [ROTATION_DAILY] = "daily", [ROTATION_WEEKLY] = "weekly"};

/* Takes a period, or appends the word to the size, which may be two words: "50 MB". */
static int
parse_word(const char *word, struct rotation *r, char size[WORDS_MAX])
{
	size_t len = strlen(size);

	for (int i = ROTATION_HOURLY; i <= ROTATION_WEEKLY; i++) {
		if (strcasecmp(word, periods[i]) != 0)
			continue;
		if (r->period != ROTATION_NO_PERIOD)
			return -EINVAL;
		r->period = (enum rotation_period)i;
		return 0;
	}
	(void)snprintf(size + len, WORDS_MAX - len, "%s%s", len > 0 ? " " : "", word);
	return 0;
}

int
rotation_parse(const char *text, struct rotation *ret)
{
	char copy[WORDS_MAX], size[WORDS_MAX] = "", *rest = copy, *word;
	struct rotation r = *ret;
	int error = 0;

	r.automatic = strcmp(text, "auto") == 0;
	r.bytes = 0;
	r.period = ROTATION_NO_PERIOD;
	if (strlen(text) >= sizeof(copy))
		return -EINVAL;
	if (!r.automatic && strcmp(text, "no") != 0) {
		(void)snprintf(copy, sizeof(copy), "%s", text);
		while (error == 0 && (word = strsep(&rest, " \t,")))
			if (word[0] != '\0')
				error = parse_word(word, &r, size);
		if (error == 0 && size[0] != '\0')
			error = units_parse_size(size, &r.bytes);
		if (error == 0 && size[0] != '\0' && r.bytes < ROTATION_BYTES_MIN)
			error = -ERANGE;
		if (error == 0 && r.bytes == 0 && r.period == ROTATION_NO_PERIOD)
			error = -EINVAL;
	}
	if (error == 0)
		*ret = r;
	return error;
}

void
rotation_format(const struct rotation *r, char *buf, size_t size)
{
	char bytes[32] = "";

	if (r->automatic || !rotation_is_on(r)) {
		(void)snprintf(buf, size, "%s", r->automatic ? "auto" : "no");
		return;
	}
	if (r->bytes > 0)
		units_format_size(r->bytes, bytes, sizeof(bytes));
	(void)snprintf(buf, size, "%s%s%s", bytes, r->bytes > 0 && r->period > 0 ? " " : "",
	    r->period > 0 ? periods[r->period] : "");
}

struct rotation
rotation_settle(const struct rotation *r, bool own_file)
{
	struct rotation settled = *r;

	if (r->automatic)
		settled.bytes = own_file ? OWN_FILE_BYTES : 0;
	return settled;
}

bool
rotation_is_on(const struct rotation *r)
{
	return r->bytes > 0 || r->period != ROTATION_NO_PERIOD;
}

bool
rotation_equal(const struct rotation *a, const struct rotation *b)
{
	return a->automatic == b->automatic && a->bytes == b->bytes && a->period == b->period &&
	       a->keep == b->keep && a->compress == b->compress && a->is_module == b->is_module;
}

/* mktime() puts a day beyond the end of the month, and an hour that the clock skips, right. */
int64_t
rotation_period_end(enum rotation_period period, int64_t now_s)
{
	time_t now = (time_t)now_s, end;
	struct tm tm;

	if (period == ROTATION_NO_PERIOD)
		return INT64_MAX;
	if (!localtime_r(&now, &tm))
		return now_s + 3600;
	if (period == ROTATION_HOURLY)
		return now_s - tm.tm_min * 60 - tm.tm_sec + 3600;
	tm.tm_mday +=
	    period == ROTATION_DAILY ? 1 : 7 - (tm.tm_wday + 6) % 7; /* a week: to Monday */
	tm.tm_hour = tm.tm_min = tm.tm_sec = 0;
	tm.tm_isdst = -1;
	end = mktime(&tm);
	return end > now ? (int64_t)end : now_s + 3600;
}

void
rotation_to_argument(const struct rotation *r, char *buf)
{
	(void)snprintf(buf, ROTATION_ARGUMENT_MAX, "%" PRIu64 ":%d:%u:%d%s", r->bytes,
	    (int)r->period, r->keep, r->compress, r->is_module ? ":pm2" : "");
}

int
rotation_from_argument(const char *text, struct rotation *ret)
{
	static const uint64_t most[] = {UINT64_MAX, ROTATION_WEEKLY, ROTATION_KEEP_MAX, 1};
	char copy[ROTATION_ARGUMENT_MAX], *rest = copy;
	uint64_t values[4];

	if (strlen(text) >= sizeof(copy))
		return -EINVAL;
	(void)snprintf(copy, sizeof(copy), "%s", text);
	for (size_t i = 0; i < 4; i++) {
		const char *word = strsep(&rest, ":");

		if (!word || units_parse_uint(word, most[i], &values[i]) < 0)
			return -EINVAL;
	}
	*ret = (struct rotation){.bytes = values[0],
	    .period = (enum rotation_period)values[1],
	    .keep = (unsigned)values[2],
	    .compress = values[3] == 1,
	    .is_module = rest != NULL};
	return rest && strcmp(rest, "pm2") != 0 ? -EINVAL : 0;
}
