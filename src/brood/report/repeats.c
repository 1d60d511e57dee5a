/*
 * Compares attempts as sets of lines, because standard output and standard error arrive in any order.
 */
#include "brood/report/repeats.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/client/member.h"
#include "lib/util/fnv.h"
#include "lib/util/str.h"
#include "lib/util/words.h"

/* Output beyond these limits is shown even if it repeats. */
#define KNOWN_LINES_MAX 1024
#define HELD_BYTES_MAX  (256 * 1024)

#define DIGITS           "0123456789"
#define UNIX_TIME_DIGITS 10

struct repeats {
	struct repeats *next;
	char app[64];
	json_int_t slot;
	uint64_t known[KNOWN_LINES_MAX]; /* hashes of the lines that were shown */
	size_t known_len;
	bool is_holding; /* the last attempt failed, and this one has printed nothing new */
	bool has_announced; /* that attempts are being left out */
	json_int_t pid; /* of this attempt */
	struct str held;
};

/* Returns the length of the address, time, duration or process ID that text begins with, or 0. Other
 * numbers matter, because they may be error codes or line numbers. */
static size_t
volatile_len(const char *text, json_int_t pid)
{
	size_t digits = strspn(text, DIGITS), decimal = strspn(text, DIGITS ".");
	/* In s, ms, us or ns. The 14 digits that name a Knex or Rails migration are none of these. */
	bool is_unix_time = digits >= UNIX_TIME_DIGITS && (digits - UNIX_TIME_DIGITS) % 3 == 0;

	if (word_begins(text, "0x"))
		return strspn(text, DIGITS "xabcdefABCDEF");
	if (digits == 2 && strspn(text, DIGITS ":_") >= strlen("12:00:00") && text[2] == text[5])
		return strspn(text, DIGITS ":_.,");
	if (is_unix_time || text[decimal] == 's' || word_begins(text + decimal, "ms"))
		return decimal;
	return strtoll(text, NULL, 10) == pid ? digits : 0;
}

static uint64_t
hash_line(const char *text, json_int_t pid)
{
	uint64_t hash = FNV_BEGIN;

	for (size_t len; *text; text += len) {
		bool is_number = isdigit((unsigned char)*text);

		len = is_number ? volatile_len(text, pid) : 0;
		if (len > 0)
			continue;
		len = is_number ? strspn(text, DIGITS ".") : strcspn(text, DIGITS);
		hash = fnv_add(hash, text, len);
	}
	return hash;
}

/* Returns false if the line was already known. */
static bool
learn_line(struct repeats *r, uint64_t hash)
{
	for (size_t i = 0; i < r->known_len; i++)
		if (r->known[i] == hash)
			return false;
	if (r->known_len < KNOWN_LINES_MAX)
		r->known[r->known_len++] = hash;
	return true;
}

static void
release_held(struct repeats *r, struct str *out)
{
	str_add(out, str_text(&r->held));
	str_reset(&r->held);
	r->is_holding = r->has_announced = false;
}

/* Returns NULL without memory. */
static struct repeats *
find_or_add_slot(struct repeats **list, const char *app, json_int_t slot)
{
	for (; *list; list = &(*list)->next)
		if ((*list)->slot == slot && strcmp((*list)->app, app) == 0)
			return *list;
	*list = calloc(1, sizeof(**list));
	if (*list) {
		(void)snprintf((*list)->app, sizeof((*list)->app), "%s", app);
		(*list)->slot = slot;
	}
	return *list;
}

void
repeats_add_line(struct repeats **list, const json_t *output, const char *line, struct str *out)
{
	struct repeats *r =
	    find_or_add_slot(list, text_of(output, "app"), number_of(output, "slot"));

	if (r) {
		r->pid = number_of(output, "pid");
		if (learn_line(r, hash_line(line, r->pid)) || r->held.len > HELD_BYTES_MAX)
			release_held(r, out);
	}
	if (r && r->is_holding)
		out = &r->held;
	str_add_escaped(out, line, strlen(line));
	str_add_char(out, '\n');
}

void
repeats_end_attempt(
    struct repeats *list, const char *app, json_int_t pid, bool has_failed, struct str *out)
{
	for (struct repeats *r = list; r; r = r->next) {
		if (strcmp(r->app, app) != 0 || (pid != 0 && r->pid != pid))
			continue;
		if (!has_failed) {
			release_held(r, out);
		} else if (r->held.len > 0 && !r->has_announced) {
			str_addf(out, "%s: failed again with the same output\n", app);
			r->has_announced = true;
		}
		str_reset(&r->held);
		r->is_holding = has_failed;
	}
}

void
repeats_free(struct repeats *list)
{
	for (struct repeats *next; list; list = next) {
		next = list->next;
		str_free(&list->held);
		free(list);
	}
}
