/*
 * keep: makes the instance's file, and writes it through saved.h.
 */
#include "brood/target/keep.h"

#include <string.h>

#include "brood/cli/cli.h"
#include "brood/target/project.h"
#include "brood/target/saved.h"
#include "lib/conf/instancefile.h"
#include "lib/util/err.h"

static bool
differs(const char *a, const char *b)
{
	return a && b && strcmp(a, b) != 0;
}

void
keep_mention_replaced(const struct cli *cli, const struct saved *old)
{
	struct saved s;

	if (!old->name || old->fault || saved_load(saved_run_dir(cli), old->name, &s) < 0)
		return;
	if ((differs(old->command, s.command) &&
	        !(s.is_file && project_is_other_release(old->command, s.command))) ||
	    (!s.is_file && differs(old->directory, s.directory))) {
		cli_hint(cli, "This replaces the saved instance %s%s, which ran:", old->name,
		    old->enabled ? ", also at boot" : "");
		cli_hint(cli, "  %s (in %s)", old->command, old->directory ? old->directory : "/");
		cli_hint(cli, "To keep both, give one of them another name with -i NAME.");
	}
	saved_done(&s);
}

int
keep_quietly(const struct cli *cli, const char *name, struct instance_origin *o, struct failure *f)
{
	struct failure cause = {0};
	struct str text = {0};
	struct err e = {0};
	int r;

	o->run_dir = saved_run_dir(cli);
	r = instancefile_make(o, &text, &e) < 0 ? failure_set(&cause, CLI_FAILED, "%s", e.text)
	                                        : saved_put(o->run_dir, name, text.data, &cause);
	if (r < 0)
		failure_set(f, cause.exit_code, "%s is running but could not be saved: %s", name,
		    str_text(&cause.text));
	failure_done(&cause);
	str_free(&text);
	return r;
}

int
keep_instance(const struct cli *cli, const char *name, struct instance_origin *o, struct failure *f)
{
	struct saved old;
	int r;

	(void)saved_load(saved_run_dir(cli), name, &old);
	r = keep_quietly(cli, name, o, f);
	if (r == 0)
		keep_mention_replaced(cli, &old);
	saved_done(&old);
	return r;
}
