/*
 * metrics: numbers that workers report, summed per app. Bounded by METRICS_SERIES_MAX series an
 * app and one value per living worker and gauge. Names and labels were escaped by ipc/msg; here
 * they are only compared.
 */
#include "broodd/api/metrics.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/array.h"
#include "lib/util/hash.h"
#include "lib/util/mem.h"
#include "broodd/api/json.h"
#include "broodd/api/responsetimes.h"

struct gauge_value {
	worker_id worker;
	double value;
};

struct series {
	char *name, *labels; /* one allocation, labels behind name */
	bool is_gauge;
	double sum; /* counter */
	struct gauge_value *values; /* gauge: by worker, ascending */
	size_t values_len, values_cap;
};

struct app_metrics {
	UT_hash_handle hh;
	char app[49];
	struct worker_sums *ended; /* the app's, then those of its slots */
	size_t ended_len;
	struct series *series; /* by name, then labels */
	size_t series_len, series_cap;
	struct response_times *times; /* NULL until a worker reports some */
};

struct metrics {
	struct app_metrics *apps; /* uthash by name */
	struct deploy_counts deploys;
};

struct metrics *
metrics_new(void)
{
	return mem_calloc(1, sizeof(struct metrics));
}

static void
app_metrics_free(struct app_metrics *a)
{
	for (size_t i = 0; i < a->series_len; i++) {
		mem_free(a->series[i].name);
		mem_free(a->series[i].values);
	}
	mem_free(a->series);
	mem_free(a->ended);
	mem_free(a->times);
	mem_free(a);
}

void
metrics_free(struct metrics *m)
{
	struct app_metrics *a, *next;

	if (m == NULL)
		return;
	a = m->apps;
	HASH_CLEAR(hh, m->apps);
	for (; a != NULL; a = next) {
		next = a->hh.next;
		app_metrics_free(a);
	}
	mem_free(m);
}

static struct app_metrics *
find_app(const struct metrics *m, const char *app)
{
	struct app_metrics *a;

	HASH_FIND_STR(m->apps, app, a);
	return a;
}

static struct app_metrics *
app_metrics_for(struct metrics *m, const char *app)
{
	struct app_metrics *a = find_app(m, app);

	if (a != NULL)
		return a;
	a = mem_calloc(1, sizeof(*a));
	if (a == NULL)
		return NULL;
	(void)snprintf(a->app, sizeof(a->app), "%s", app);
	HASH_ADD_STR(m->apps, app, a);
	if (a->hh.tbl != NULL)
		return a;
	mem_free(a);
	return NULL;
}

static bool
name_is_metric(const char *name)
{
	if (!isalpha((unsigned char)*name) && *name != '_' && *name != ':')
		return false;
	for (; *name != '\0'; name++) {
		if (!isalnum((unsigned char)*name) && *name != '_' && *name != ':')
			return false;
	}
	return true;
}

/* Index of the series, or where it would be. */
static size_t
find_series(const struct app_metrics *a, const char *name, const char *labels, bool *ret_found)
{
	size_t low = 0, high = a->series_len;

	*ret_found = false;
	while (low < high && !*ret_found) {
		size_t mid = low + (high - low) / 2;
		int cmp = strcmp(name, a->series[mid].name);

		if (cmp == 0)
			cmp = strcmp(labels, a->series[mid].labels);
		*ret_found = cmp == 0;
		if (cmp > 0)
			low = mid + 1;
		else
			high = mid;
	}
	return high;
}

/* One name has one type, whatever the labels; series of a name are neighbours. */
static bool
type_agrees(const struct app_metrics *a, size_t at, const char *name, bool is_gauge)
{
	if (at > 0 && strcmp(a->series[at - 1].name, name) == 0)
		return a->series[at - 1].is_gauge == is_gauge;
	if (at < a->series_len && strcmp(a->series[at].name, name) == 0)
		return a->series[at].is_gauge == is_gauge;
	return true;
}

static struct series *
insert_series(struct app_metrics *a, size_t at, const char *name, const char *labels, bool is_gauge)
{
	size_t name_size = strlen(name) + 1, labels_size = strlen(labels) + 1;
	struct series *s;
	char *text;

	if (a->series_len == METRICS_SERIES_MAX || !type_agrees(a, at, name, is_gauge))
		return NULL;
	if (ARRAY_RESERVE(a->series, a->series_cap, a->series_len + 1) < 0)
		return NULL;
	text = mem_alloc(name_size + labels_size);
	if (text == NULL)
		return NULL;
	memcpy(text, name, name_size);
	memcpy(text + name_size, labels, labels_size);
	s = &a->series[at];
	memmove(s + 1, s, (a->series_len - at) * sizeof(*s));
	a->series_len++;
	*s = (struct series){.name = text, .labels = text + name_size, .is_gauge = is_gauge};
	return s;
}

/* Index of the worker's value, or where it would be. */
static size_t
find_value(const struct series *s, worker_id worker)
{
	size_t low = 0, high = s->values_len;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (s->values[mid].worker < worker)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

static bool
set_gauge(struct series *s, worker_id worker, double value)
{
	size_t at = find_value(s, worker);

	if (at == s->values_len || s->values[at].worker != worker) {
		if (ARRAY_RESERVE(s->values, s->values_cap, s->values_len + 1) < 0)
			return false;
		memmove(s->values + at + 1, s->values + at,
		    (s->values_len - at) * sizeof(s->values[0]));
		s->values_len++;
		s->values[at].worker = worker;
	}
	s->values[at].value = value;
	return true;
}

static bool
add_to_counter(struct series *s, double amount)
{
	if (amount < 0 || !isfinite(s->sum + amount))
		return false;
	s->sum += amount;
	return true;
}

bool
metrics_report(struct metrics *m, const char *app, worker_id worker, const char *name,
    const char *type, const char *labels, double value)
{
	bool is_gauge = strcmp(type, "gauge") == 0, found;
	struct app_metrics *a;
	struct series *s;
	size_t at;

	if (!is_gauge && (strcmp(type, "counter") != 0 || value < 0))
		return false;
	if (!isfinite(value) || !name_is_metric(name))
		return false;
	a = app_metrics_for(m, app);
	if (a == NULL)
		return false;
	at = find_series(a, name, labels, &found);
	s = found ? &a->series[at] : insert_series(a, at, name, labels, is_gauge);
	if (s == NULL || s->is_gauge != is_gauge)
		return false;
	return is_gauge ? set_gauge(s, worker, value) : add_to_counter(s, value);
}

void
metrics_worker_gone(struct metrics *m, const char *app, worker_id worker)
{
	struct app_metrics *a = find_app(m, app);

	for (size_t i = 0; a != NULL && i < a->series_len; i++) {
		struct series *s = &a->series[i];
		size_t at = find_value(s, worker);

		if (at == s->values_len || s->values[at].worker != worker)
			continue;
		s->values_len--;
		memmove(s->values + at, s->values + at + 1,
		    (s->values_len - at) * sizeof(s->values[0]));
	}
}

void
metrics_add_sums(struct metrics *m, const char *app, int slot, const struct worker_sums *sums)
{
	struct app_metrics *a = app_metrics_for(m, app);
	size_t i = (size_t)(slot - METRICS_APP);
	struct worker_sums *to;

	if (a == NULL)
		return;
	if (i >= a->ended_len) {
		to = mem_realloc(a->ended, (i + 1) * sizeof(*to));
		if (to == NULL)
			return;
		memset(to + a->ended_len, 0, (i + 1 - a->ended_len) * sizeof(*to));
		a->ended = to;
		a->ended_len = i + 1;
	}
	to = &a->ended[i];
	to->requests += sums->requests;
	to->errors += sums->errors;
	to->cpu_ms += sums->cpu_ms;
	to->throttled_ms += sums->throttled_ms;
	to->log_lines += sums->log_lines;
	to->log_bytes += sums->log_bytes;
	to->log_dropped += sums->log_dropped;
	to->messages_in += sums->messages_in;
	to->messages_out += sums->messages_out;
	if (sums->done_ms > 0)
		to->done_ms = sums->done_ms;
}

struct worker_sums
metrics_get_sums(const struct metrics *m, const char *app, int slot)
{
	const struct app_metrics *a = m != NULL ? find_app(m, app) : NULL;
	size_t i = (size_t)(slot - METRICS_APP);

	return a != NULL && i < a->ended_len ? a->ended[i] : (struct worker_sums){0};
}

const struct response_times *
metrics_get_times(const struct metrics *m, const char *app)
{
	const struct app_metrics *a = m != NULL ? find_app(m, app) : NULL;

	return a != NULL ? a->times : NULL;
}

struct response_times *
metrics_open_times(struct metrics *m, const char *app)
{
	struct app_metrics *a = app_metrics_for(m, app);

	if (a != NULL && a->times == NULL)
		a->times = mem_calloc(1, sizeof(*a->times));
	return a != NULL ? a->times : NULL;
}

struct deploy_counts
metrics_get_deploys(const struct metrics *m)
{
	return m != NULL ? m->deploys : (struct deploy_counts){0};
}

void
metrics_set_deploys(struct metrics *m, struct deploy_counts counts)
{
	m->deploys = counts;
}

void
metrics_forget_app(struct metrics *m, const char *app)
{
	struct app_metrics *a = find_app(m, app);

	if (a == NULL)
		return;
	HASH_DEL(m->apps, a);
	app_metrics_free(a);
}

/* Workers each report finite numbers; their sum need not be one. */
static double
series_value(const struct series *s)
{
	double sum = s->sum;

	for (size_t i = 0; i < s->values_len; i++)
		sum += s->values[i].value;
	return sum < -DBL_MAX ? -DBL_MAX : sum > DBL_MAX ? DBL_MAX : sum;
}

json_t *
metrics_to_json(const struct metrics *m, const char *app)
{
	const struct app_metrics *a = find_app(m, app);
	json_t *list = json_array();

	for (size_t i = 0; a != NULL && i < a->series_len; i++) {
		const struct series *s = &a->series[i];
		json_t *o = json_object();

		json_put_text(o, "name", s->name);
		json_put_text(o, "type", s->is_gauge ? "gauge" : "counter");
		json_put_text(o, "labels", s->labels);
		json_put(o, "value", json_plain_number(series_value(s)));
		(void)json_array_append_new(list, o);
	}
	return list;
}
