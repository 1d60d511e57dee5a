/*
 * origin: switches the paths in the master's options, and remembers the ones to go back to.
 */
#include "broodd/origin.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "broodd/loop/loop.h"
#include "broodd/master.h"
#include "lib/log/log.h"
#include "lib/util/err.h"
#include "lib/util/mem.h"

struct paths {
	char *file, *directory;
};

struct origin {
	struct paths served, tried; /* tried.file is NULL unless a move awaits its outcome */
	request_id request; /* that decides it; 0 = none yet */
};

static void
paths_done(struct paths *p)
{
	mem_free(p->file);
	mem_free(p->directory);
	*p = (struct paths){0};
}

static int
paths_init(struct paths *p, const char *file, const char *directory)
{
	*p = (struct paths){mem_strdup(file), directory ? mem_strdup(directory) : NULL};
	if (p->file && (p->directory || !directory))
		return 0;
	paths_done(p);
	return -ENOMEM;
}

static void
use_paths(struct loop *l, const struct paths *p)
{
	l->options.source.path = l->ctl.config_path = p->file;
	l->options.directory = l->ctl.directory = p->directory;
}

int
origin_move(struct loop *l, const char *file, const char *directory, struct err *e)
{
	struct origin *o = l->master->origin;

	if (!o && !(o = l->master->origin = mem_calloc(1, sizeof(*o))))
		return err_set(e, -ENOMEM, "out of memory");
	if (o->tried.file)
		return err_set(e, -EBUSY, "%s is still being deployed", o->tried.file);
	if ((!o->served.file &&
	        paths_init(&o->served, l->options.source.path, l->options.directory) < 0) ||
	    paths_init(&o->tried, file, directory) < 0)
		return err_set(e, -ENOMEM, "out of memory");
	if (chdir(directory) < 0) {
		paths_done(&o->tried);
		return err_set(e, -EINVAL, "%s: %s", directory, strerror(errno));
	}
	use_paths(l, &o->tried);
	return 0;
}

void
origin_follow(struct loop *l, request_id request)
{
	struct origin *o = l->master->origin;

	if (o && o->tried.file && o->request == 0)
		o->request = request;
}

void
origin_drop_unused(struct loop *l)
{
	(void)origin_settle(l, 0, false);
}

bool
origin_settle(struct loop *l, request_id request, bool has_succeeded)
{
	struct origin *o = l->master->origin;

	if (!o || !o->tried.file || o->request != request)
		return false;
	o->request = 0;
	if (has_succeeded) {
		paths_done(&o->served);
		o->served = o->tried;
		o->tried = (struct paths){0};
		return true;
	}
	use_paths(l, &o->served);
	paths_done(&o->tried);
	if (o->served.directory && chdir(o->served.directory) < 0)
		log_debug("directory_gone", NULL, "%s: %s", o->served.directory, strerror(errno));
	return false;
}

void
origin_done(struct loop *l)
{
	struct origin *o = l->master->origin;

	if (!o)
		return;
	paths_done(&o->served);
	paths_done(&o->tried);
	mem_free(o);
	l->master->origin = NULL;
}
