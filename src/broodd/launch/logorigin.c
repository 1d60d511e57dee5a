/*
 * Derives a struct log_origin from a release.
 */
#include "broodd/launch/logorigin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broodd/launch/prepared.h"
#include "broodd/launch/release.h"
#include "broodd/launch/releaselink.h"
#include "broodd/loop/loop.h"
#include "broodd/output/output.h"
#include "lib/conf/conf.h"

void
log_origin_init(
    struct log_origin *ret, const char *project, const struct release *running, uid_t user)
{
	char *pinned;

	*ret = (struct log_origin){.project = project, .rule.user = user};
	if (!running)
		return;
	pinned = release_pin_path(running, running->base, strdup(running->base));
	if (pinned && strcmp(pinned, running->base) != 0) {
		(void)snprintf(ret->release, sizeof(ret->release), "%s", pinned);
		release_count_links(running, pinned, &ret->rule);
	}
	free(pinned);
}

/* If releases are deployed from their real paths, the master's directory may still be that of one that has just
 * failed. But an app that later deploys left alone may have come from one that has been pruned. */
static const char *
choose_project(const char *project, const struct release *running)
{
	if (!project || !running || *running->base != '/' || strcmp(project, running->base) == 0)
		return project;
	return access(running->base, F_OK) == 0 ? running->base : project;
}

static bool
has_relative_log(const struct conf_app *app)
{
	for (int i = 0; i < CONF_OUTPUTS; i++) {
		struct conf_log log = conf_app_log(app, i);

		if (log.kind == LOG_TO_FILE && *log.path != '/')
			return true;
	}
	return false;
}

void
log_origin_of_app(struct log_origin *ret, const char *project, const struct release *running,
    const struct conf_app *app)
{
	/* Look nothing up for other apps, since any path might be on a mount that hangs. */
	if (!has_relative_log(app)) {
		*ret = (struct log_origin){0};
		return;
	}
	log_origin_init(
	    ret, choose_project(project, running), running, safepath_find_user(app->user));
	ret->makes_directory = app->log_mkdir;
}

int
launch_prepare_output(struct loop *l, const struct launch *la, struct err *e)
{
	struct log_origin origin;

	log_origin_of_app(&origin, l->options.directory, la->release, la->app);
	return output_app_prepare(l->output, la->app, &origin, e);
}
