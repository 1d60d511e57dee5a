/*
 * catalog: reads and writes the text of releases.json, and decides what to go back to and what to keep.
 */
#include "brood/releases/catalog.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/client/member.h"
#include "lib/proto/jsonparse.h"
#include "lib/util/array.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"

#define HEX_DIGITS "0123456789abcdef"

static const char *const state_names[CATALOG_STATE_MAX] = {
    [CATALOG_BUILDING] = "building",
    [CATALOG_FAILED] = "failed",
    [CATALOG_DEPLOYING] = "deploying",
    [CATALOG_REFUSED] = "refused",
    [CATALOG_SERVED] = "served",
    [CATALOG_ROLLED_BACK] = "rolled_back",
};

const char *
catalog_state_to_string(enum catalog_state state)
{
	return state_names[state];
}

struct catalog_entry *
catalog_find(const struct catalog *c, unsigned number)
{
	for (size_t i = 0; i < c->len; i++)
		if (c->entries[i].number == number)
			return &c->entries[i];
	return NULL;
}

struct catalog_entry *
catalog_last(const struct catalog *c)
{
	return c->len > 0 ? &c->entries[c->len - 1] : NULL;
}

struct catalog_entry *
catalog_add(struct catalog *c, struct catalog_entry entry)
{
	if (ARRAY_RESERVE(c->entries, c->cap, c->len + 1) < 0)
		return NULL;
	c->entries[c->len] = entry;
	return &c->entries[c->len++];
}

void
catalog_remove(struct catalog *c, const struct catalog_entry *entry)
{
	size_t at = (size_t)(entry - c->entries);

	memmove(c->entries + at, entry + 1, (--c->len - at) * sizeof(*entry));
}

void
catalog_done(struct catalog *c)
{
	mem_free(c->entries);
	*c = (struct catalog){0};
}

/* --- text ----------------------------------------------------------------------------------- */

static int
parse_entry(const json_t *o, struct catalog *c)
{
	json_int_t number = number_of(o, "release"), time_ms = number_of(o, "time_ms");
	json_int_t highest = c->len > 0 ? catalog_last(c)->number : 0;
	const char *commit = text_of(o, "commit");
	struct catalog_entry e = {.number = (unsigned)number,
	    .is_edited = json_is_true(json_object_get(o, "edited")),
	    .time_ms = (uint64_t)time_ms,
	    .content = strtoull(text_of(o, "content"), NULL, 16),
	    .stamp = strtoull(text_of(o, "stamp"), NULL, 16)};

	while (
	    e.state < CATALOG_STATE_MAX && strcmp(text_of(o, "state"), state_names[e.state]) != 0)
		e.state++;
	if (number <= highest || number > CATALOG_NUMBER_MAX || time_ms < 0 ||
	    e.state == CATALOG_STATE_MAX)
		return -EINVAL;
	if (strlen(commit) >= sizeof(e.commit) || commit[strspn(commit, HEX_DIGITS)] != '\0')
		return -EINVAL;
	memcpy(e.commit, commit, strlen(commit));
	return catalog_add(c, e) ? 0 : -ENOMEM;
}

int
catalog_parse(const char *text, size_t len, struct catalog *ret)
{
	json_t *root = jsonparse(text, len, 0, NULL);
	const json_t *list = json_object_get(root, "releases");
	int r = 0;

	*ret = (struct catalog){0};
	if (number_of(root, "version") > CATALOG_VERSION)
		r = -EPROTONOSUPPORT;
	else if (number_of(root, "version") < 1 || !json_is_array(list))
		r = -EINVAL;
	for (size_t i = 0; r == 0 && i < json_array_size(list); i++)
		r = parse_entry(json_array_get(list, i), ret);
	json_decref(root);
	return r;
}

void
catalog_print(const struct catalog *c, struct str *out)
{
	str_addf(out, "{\"version\": %d, \"releases\": [", CATALOG_VERSION);
	for (size_t i = 0; i < c->len; i++) {
		const struct catalog_entry *e = &c->entries[i];

		str_addf(out,
		    "%s\n{\"release\": %u, \"state\": \"%s\", \"commit\": \"%s\", \"edited\": %s, "
		    "\"time_ms\": %" PRIu64 ", \"content\": \"%016" PRIx64
		    "\", \"stamp\": \"%016" PRIx64 "\"}",
		    i > 0 ? "," : "", e->number, state_names[e->state], e->commit,
		    e->is_edited ? "true" : "false", e->time_ms, e->content, e->stamp);
	}
	str_add(out, "\n]}\n");
}

/* --- rules ---------------------------------------------------------------------------------- */

bool
catalog_has_served(const struct catalog_entry *entry)
{
	return entry->state == CATALOG_SERVED || entry->state == CATALOG_ROLLED_BACK;
}

const struct catalog_entry *
catalog_find_previous(const struct catalog *c, const struct catalog_entry *live)
{
	/* A deploy of the same sources, as after rotating a secret, is no step to undo. */
	for (const struct catalog_entry *e = live; e > c->entries; e--)
		if (e[-1].state == CATALOG_SERVED && e[-1].content != live->content)
			return &e[-1];
	return NULL;
}

static enum catalog_state
settled_state(const struct catalog_entry *e, unsigned live)
{
	if (e->number == live)
		return CATALOG_SERVED;
	if (e->state == CATALOG_BUILDING)
		return CATALOG_FAILED;
	if (e->state == CATALOG_DEPLOYING)
		return CATALOG_REFUSED;
	if (e->state == CATALOG_SERVED && live != 0 && e->number > live)
		return CATALOG_ROLLED_BACK;
	return e->state;
}

bool
catalog_settle(struct catalog *c, unsigned live)
{
	bool has_changed = false;

	for (size_t i = 0; i < c->len; i++) {
		enum catalog_state state = settled_state(&c->entries[i], live);

		has_changed |= state != c->entries[i].state;
		c->entries[i].state = state;
	}
	return has_changed;
}

/* A release that was rolled back must not push out a good one. */
static bool
outranks(const struct catalog_entry *a, const struct catalog_entry *b)
{
	if (!catalog_has_served(a))
		return false;
	return a->state == b->state ? a->number > b->number : a->state == CATALOG_SERVED;
}

static bool
is_duplicate(const struct catalog *c, const struct catalog_entry *entry)
{
	for (size_t i = 0; i < c->len; i++)
		if (c->entries[i].content == entry->content && outranks(&c->entries[i], entry))
			return true;
	return false;
}

bool
catalog_keeps(const struct catalog *c, const struct catalog_entry *entry, unsigned keep)
{
	unsigned better = 0;

	/* The user may want to inspect it, and its number must not be used again. */
	if (entry == catalog_last(c))
		return true;
	if (!catalog_has_served(entry) || is_duplicate(c, entry))
		return false;
	for (size_t i = 0; i < c->len; i++)
		better += outranks(&c->entries[i], entry) && !is_duplicate(c, &c->entries[i]);
	return better < keep;
}
