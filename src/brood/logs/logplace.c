/*
 * logplace: see the header.
 */
#include "brood/logs/logplace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/lineiter.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/units.h"
#include "lib/util/words.h"
#include "brood/cli.h"
#include "lib/client/member.h"
#include "brood/start/saved.h"
#include "brood/start/startmaster.h"
#include "lib/proto/printable.h"
#include "lib/rundir/rundir.h"

#define FILE_KEY "log = file:"

char *
logplace_own_file(const char *instance)
{
	char *state = name_is_valid(instance) ? rundir_state_default() : NULL;
	struct str path = {0};

	if (state)
		str_addf(&path, "%s/%s.log", state, instance);
	mem_free(state);
	if (path.data && !str_failed(&path) && access(path.data, F_OK) == 0)
		return path.data;
	str_free(&path);
	return NULL;
}

static void
add_place(json_t *places, const char *app, const char *path)
{
	json_t *place = json_object();

	if (app)
		(void)json_object_set_new(place, "app", json_shown(app));
	(void)json_object_set_new(place, "path", json_shown(path));
	(void)json_array_append_new(places, place);
}

/* Marks the last place if it is that of the app. */
static void
mark_raw(json_t *places, const char *app)
{
	json_t *last = json_array_get(places, json_array_size(places) - 1);

	if (last && strcmp(text_of(last, "app"), app) == 0)
		(void)json_object_set_new(last, "raw", json_true());
}

/* Appends the path of the value "file:PATH", in which broodd has doubled each "$". */
static void
add_path(struct str *out, const struct saved *s, const char *value, size_t len)
{
	if (len > 0 && *value != '/' && s->directory)
		str_addf(out, "%s/", s->directory);
	for (size_t i = 0; i < len; i++) {
		str_add_char(out, value[i]);
		if (value[i] == '$' && i + 1 < len && value[i + 1] == '$')
			i++;
	}
}

/* Reads the keys `log` and `log_lines` of each app from the configuration as broodd prints it. own: the file
 * that "inherit" means, or NULL. */
static void
read_places(json_t *places, const struct saved *s, const char *text, const char *own)
{
	char app[64] = "";

	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);) {
		struct str path = {0};

		if (*l.text == '[')
			*app = '\0';
		if (word_begins(l.text, "[app:"))
			(void)snprintf(app, sizeof(app), "%.*s", (int)(l.len - strlen("[app:]")),
			    l.text + strlen("[app:"));
		if (*app && word_begins(l.text, FILE_KEY))
			add_path(&path, s, l.text + strlen(FILE_KEY), l.len - strlen(FILE_KEY));
		else if (*app && word_begins(l.text, "log = inherit\n") && own)
			str_add(&path, own);
		if (path.len > 0 && !str_failed(&path))
			add_place(places, app, path.data);
		/* broodd prints log_lines behind log. */
		if (*app && word_begins(l.text, "log_lines = raw\n"))
			mark_raw(places, app);
		str_free(&path);
	}
}

json_t *
logplace_of_saved(const struct cli *cli, const struct saved *s)
{
	const char *args[] = {"-T", "-c", s->path, NULL};
	char *own = logplace_own_file(s->name);
	json_t *places = json_array();
	struct str text = {0};

	if (s->directory && chdir(s->directory) == 0)
		(void)setenv("PWD", s->directory, 1);
	if (launch_capture_broodd(cli, args, &text) == CLI_OK && !str_failed(&text))
		read_places(places, s, str_text(&text), own);
	else if (own)
		add_place(places, NULL, own);
	str_free(&text);
	mem_free(own);
	return places;
}
