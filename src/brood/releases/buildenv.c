/*
 * buildenv: takes the values of the [env:] sections that bundlers compile into a site. Any other variable might
 * point a test step at production's data or port, or make npm skip the build tools.
 */
#include "brood/releases/buildenv.h"

#include <stdlib.h>
#include <string.h>

#include "lib/conf/conf.h"
#include "lib/util/mem.h"

static bool
is_disputed(const struct conf *conf, const struct conf_env *v)
{
	for (size_t i = 0; i < conf->apps_len; i++) {
		const struct conf_app *app = conf->apps[i];

		for (size_t k = 0; k < app->env_len; k++)
			if (strcmp(app->env[k].name, v->name) == 0 &&
			    strcmp(app->env[k].value, v->value) != 0)
				return true;
	}
	return false;
}

static bool
is_public(const char *name)
{
	static const char *const prefixes[] = {"PUBLIC_", "NEXT_PUBLIC_", "NUXT_PUBLIC_",
	    "EXPO_PUBLIC_", "VITE_", "REACT_APP_", "VUE_APP_", "NG_APP_", "GATSBY_", NULL};

	/* PUBLIC_DIR is a place on the server, and may hold uploads. */
	if (word_ends(name, "_DIR"))
		return false;
	for (const char *const *prefix = prefixes; *prefix; prefix++)
		if (word_begins(name, *prefix))
			return true;
	return false;
}

static bool
is_for_build(const struct conf *conf, const struct conf_env *v)
{
	if (!is_public(v->name))
		return false;
	/* Bundlers read .env themselves, and rank it below .env.production. */
	if (v->is_from_file)
		return false;
	/* A placeholder such as %(slot) belongs to one worker. */
	if (strstr(v->value, "%("))
		return false;
	return !is_disputed(conf, v);
}

void
buildenv_export(const struct conf *conf)
{
	for (size_t i = 0; i < conf->apps_len; i++) {
		const struct conf_app *app = conf->apps[i];

		for (size_t k = 0; k < app->env_len; k++) {
			const struct conf_env *v = &app->env[k];
			char *value = is_for_build(conf, v)
			                  ? conf_expand_worker(v->value, app->name, 0, 0)
			                  : NULL;

			if (value)
				(void)setenv(v->name, value, 0);
			mem_free(value);
		}
	}
}
