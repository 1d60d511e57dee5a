/*
 * Sums up events by app, for the lines that progress.c and summary.c print.
 */
#include "brood/report/tally.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/client/member.h"
#include "lib/util/clock.h"
#include "lib/util/words.h"

#define KEY_SIZE 24

static void
count_readiness(struct app_tally *app, const json_t *event)
{
	const char *name = text_of(event, "event");

	if (strcmp(name, "worker_ready") == 0) {
		app->ready++;
		app->ready_by_http += strcmp(text_of(event, "ready_by"), "http") == 0;
	}
	app->assumed_ready += strcmp(name, "ready_assumed") == 0;
	app->has_doubtful_check |= strcmp(name, "probe_doubtful") == 0;
	if (strcmp(text_of(event, "code"), "ready_unsignaled") == 0) {
		str_reset(&app->unsignaled);
		str_add(&app->unsignaled, text_of(event, "text"));
	}
}

static const char *
format_generation(json_int_t generation, char key[KEY_SIZE])
{
	(void)snprintf(key, KEY_SIZE, "%lld", (long long)generation);
	return key;
}

/* Failures before the first worker is ready do not count: it may only be waiting for another app. */
static void
count_crash(struct app_tally *app, const json_t *event)
{
	char key[KEY_SIZE];
	json_t *count =
	    json_object_get(app->crashes, format_generation(number_of(event, "generation"), key));

	if (count && json_is_true(json_object_get(event, "crashed")))
		(void)json_integer_set(count, json_integer_value(count) + 1);
	if (count || strcmp(text_of(event, "event"), "worker_ready") != 0)
		return;
	if (!app->crashes)
		app->crashes = json_object();
	(void)json_object_set_new(app->crashes, key, json_integer(0));
}

json_int_t
tally_count_crashes(const struct app_tally *app, json_int_t generation)
{
	char key[KEY_SIZE];

	return app ? number_of(app->crashes, format_generation(generation, key)) : 0;
}

bool
tally_is_beginning(const json_t *event)
{
	static const char *const begins[] = {"release_started", "worker_starting", NULL};

	return word_is(text_of(event, "event"), begins);
}

static void
track_stage(struct app_tally *app, const json_t *event)
{
	static const char *const ends[] = {"worker_ready", "rollout_done", NULL};
	static const char *const waits[] = {"rollout_held", "order_waiting", NULL};
	const char *name = text_of(event, "event");

	app->has_rollout |= strcmp(name, "rollout_started") == 0;
	app->was_held |= strcmp(name, "rollout_held") == 0;
	if (tally_is_beginning(event) && app->began_us == 0)
		app->began_us = clock_now_us();
	if (word_is(name, ends) && app->began_us != 0)
		app->took_us = clock_now_us() - app->began_us;
	if (tally_is_beginning(event) || word_is(name, waits) || word_begins(name, "rollout_"))
		str_reset(&app->wait);
	if (word_is(name, waits))
		str_add(&app->wait, text_of(event, "text"));
}

struct app_tally *
tally_add_event(struct app_tally **list, const json_t *event)
{
	const char *name = text_of(event, "app"), *release = text_of(event, "release");
	struct app_tally *app;

	while (*list && strcmp((*list)->name, name) != 0)
		list = &(*list)->next;
	if (!*list)
		*list = calloc(1, sizeof(**list));
	app = *list;
	if (!app)
		return NULL;
	(void)snprintf(app->name, sizeof(app->name), "%s", name);
	count_readiness(app, event);
	count_crash(app, event);
	track_stage(app, event);
	if (app->first_release.len == 0)
		str_add(&app->first_release, release);
	else if (*release && strcmp(release, str_text(&app->first_release)) != 0)
		app->has_moved = true;
	return app;
}

const struct app_tally *
tally_find(const struct app_tally *list, const char *app)
{
	while (list && strcmp(list->name, app) != 0)
		list = list->next;
	return list;
}

void
tally_free(struct app_tally *list)
{
	for (struct app_tally *next; list; list = next) {
		next = list->next;
		str_free(&list->first_release);
		json_decref(list->crashes);
		str_free(&list->unsignaled);
		str_free(&list->wait);
		free(list);
	}
}
