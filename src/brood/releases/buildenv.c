/*
 * buildenv: takes the values of the [env:] sections, apart from those that would mislead a build.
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
is_for_build(const struct conf *conf, const struct conf_env *v)
{
	static const char *const run_time[] = {"NODE_ENV", "NODE_OPTIONS", "BUN_OPTIONS",
	    "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "RUBYOPT", "PERL5OPT",
	    "LD_PRELOAD", "LD_LIBRARY_PATH", "TMPDIR", NULL};

	/* Bundlers read .env themselves, and rank it below .env.production. */
	if (v->is_from_file)
		return false;
	/* NODE_ENV makes `npm ci` skip the build tools, and the others may name files that are not built yet. */
	if (word_is(v->name, run_time))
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
