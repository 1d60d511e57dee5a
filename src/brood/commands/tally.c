/*
 * Sums up events by app, for the lines that progress.c and summary.c print.
 */
#include "brood/commands/tally.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/client/member.h"
#include "lib/util/clock.h"
#include "lib/util/words.h"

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

static void
track_stage(struct app_tally *app, const json_t *event)
{
	static const char *const begins[] = {"release_started", "worker_starting", NULL};
	static const char *const ends[] = {"worker_ready", "rollout_done", NULL};
	static const char *const waits[] = {"rollout_held", "order_waiting", NULL};
	const char *name = text_of(event, "event");

	app->has_rollout |= strcmp(name, "rollout_started") == 0;
	app->was_held |= strcmp(name, "rollout_held") == 0;
	if (word_is(name, begins) && app->began_us == 0)
		app->began_us = clock_now_us();
	if (word_is(name, ends) && app->began_us != 0)
		app->took_us = clock_now_us() - app->began_us;
	if (word_is(name, begins) || word_is(name, waits) || word_begins(name, "rollout_"))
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
		str_free(&list->own_release);
		str_free(&list->unsignaled);
		str_free(&list->wait);
		free(list);
	}
}
