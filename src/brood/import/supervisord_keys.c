/*
 * supervisord_keys: brood.KEY=VALUE in a program's section sets a key of brood.conf(5). supervisord ignores
 * such a line, so the file still works there. Only brood's own parser can judge the value, so the result is
 * loaded once, and an error is traced back to the user's line.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "brood/import/supervisord.h"
#include "lib/conf/conf.h"
#include "lib/conf/conftext.h"
#include "lib/util/err.h"

#define RENDERED_PATH "/translation"

static void
refuse_brood_key(struct sup *s, const struct about *at, const char *reason)
{
	if (s->key_error.len == 0)
		str_addf(&s->key_error, "%s:%u: %s: %s", at->file, at->line, at->key, reason);
	s->im->draft.failed |= str_failed(&s->key_error);
}

/* Appends the value. As in a brood.conf, a relative path starts at the directory of its file. */
static void
add_anchored(const char *key, const char *value, const char *here, struct str *out)
{
	struct str setting = {0}, variable = {0};
	const char *path;

	str_addf(&setting, "%s=%s", key, value);
	path = str_failed(&setting) ? NULL : conf_text_find_relative_path(setting.data);
	if (path && draft_parse_variable(path, &variable) == 0)
		str_addf(out, "%.*s%s/%s", (int)(strlen(value) - strlen(path)), value, here, path);
	else
		str_add(out, value);
	out->failed |= str_failed(&setting);
	str_free(&variable);
	str_free(&setting);
}

static void
add_brood_key(struct sup *s, const struct ini_section *section, const char *setting)
{
	/* Other decisions depend on the translated values of these. */
	static const char *const reserved[] = {"autostart", "command", "inherit_env", NULL};
	const char *key = setting + strlen(SUP_BROOD_PREFIX);
	struct about at = sup_about(s, setting);
	struct str value = {0}, anchored = {0};
	struct draft *d = &s->im->draft;

	s->has_brood_keys = true;
	at.file = section->file;
	if (!*key || key[strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789_")]) {
		refuse_brood_key(s, &at, "expected the key of an app; see brood.conf(5)");
	} else if (word_is(key, reserved)) {
		refuse_brood_key(s, &at, "use supervisord's own autostart, command or environment");
	} else {
		const char *from = sup_from(s, setting, NULL, NULL);

		if (sup_get(s, setting, &value))
			add_anchored(key, value.data, section->here, &anchored);
		d->failed |= str_failed(&anchored);
		draft_text(d, &at, from, key, str_text(&anchored));
		if (!draft_has_source(at.app, from))
			refuse_brood_key(s, &at, "expected a value on one line");
	}
	str_free(&anchored);
	str_free(&value);
}

void
sup_add_brood_keys(struct sup *s)
{
	const struct ini_section *sections[] = {s->section, ini_find(&s->ini, "DEFAULT"), NULL};

	for (const struct ini_section **section = sections; *section; section++) {
		for (size_t i = 0; i < (*section)->options_len; i++) {
			const struct ini_option *o = &(*section)->options[i];

			if (word_begins(o->key, SUP_BROOD_PREFIX) && sup_option(s, o->key) == o)
				add_brood_key(s, *section, o->key);
		}
	}
}

void
import_add_relocated(
    const struct draft *d, const char *text, const char *path, const char *message, struct str *out)
{
	struct str key = {0};
	unsigned long line;
	size_t apps = 0;

	if (!word_begins(message, path) || message[strlen(path)] != ':') {
		str_add(out, message);
		return;
	}
	message += strlen(path) + 1;
	for (line = strtoul(message, NULL, 10); line > 0 && *text; line--) {
		apps += word_begins(text, "[app:");
		str_reset(&key);
		str_add_n(&key, text, strcspn(text, " =\n"));
		text += strcspn(text, "\n");
		text += *text == '\n';
	}
	if (apps > 0 && apps <= d->apps_len)
		draft_add_source(d->apps[apps - 1], str_text(&key), out);
	else
		str_add(out, d->file);
	str_addf(out, ":%s", message + strspn(message, "0123456789:"));
	str_free(&key);
}

/* Loads `len` apps from `first` on, as one master would. */
static int
load_apps(const struct import *im, size_t first, size_t len, struct err *e)
{
	const struct draft part = {
	    .file = im->draft.file, .apps = im->draft.apps + first, .apps_len = len};
	struct conf_source source = {.path = RENDERED_PATH, .environ = im->world->environment};
	struct str text = {0}, message = {0};
	struct conf_errors errors = {0};
	struct conf *conf = NULL;
	int r;

	for (size_t i = 0; i < len; i++) {
		conf_text_add_section(&text, "app", draft_app_name(part.apps[i]));
		draft_render_keys(part.apps[i], &text);
		conf_text_add_given_section(&text, draft_app_name(part.apps[i]));
		draft_render_variables(part.apps[i], &text);
	}
	source.text = str_text(&text);
	r = str_failed(&text) ? -ENOMEM : conf_load(&source, &conf, &errors);
	if (r < 0 && r != -ENOMEM && errors.len > 0) {
		import_add_relocated(&part, source.text, source.path, errors.text[0], &message);
		r = err_set(e, -EINVAL, "%s", str_text(&message));
	}
	conf_unref(conf);
	conf_errors_free(&errors);
	str_free(&message);
	str_free(&text);
	return r;
}

int
sup_check_brood_keys(const struct sup *s, struct err *e)
{
	const struct draft *d = &s->im->draft;
	int r;

	if (s->key_error.len > 0)
		return err_set(e, -EINVAL, "%s", str_text(&s->key_error));
	if (!s->has_brood_keys)
		return 0;
	r = load_apps(s->im, 0, d->apps_len, e);
	for (size_t i = 0; r == 0 && s->im->is_update && i < d->apps_len; i++)
		if ((r = load_apps(s->im, i, 1, e)) == -EINVAL)
			(void)err_wrap(
			    e, r, "each program has its own master, and cannot refer to another");
	return r;
}
