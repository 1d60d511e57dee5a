/*
 * saver: decides when the instance is saved, and runs the process that writes it.
 */
#include "broodd/saver.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broodd/core/cluster.h"
#include "broodd/history.h"
#include "broodd/launch/launch.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/replies.h"
#include "broodd/loop/tell.h"
#include "broodd/master.h"
#include "broodd/origin.h"
#include "broodd/output/handles.h"
#include "broodd/ownconf.h"
#include "broodd/worker/tracked.h"
#include "lib/conf/instancefile.h"
#include "lib/linux/memfile.h"
#include "lib/linux/proc.h"
#include "lib/rundir/savedfile.h"
#include "lib/util/array.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"

#define SAID_MAX 4096
#define RETRY_MS 5000

struct saver {
	struct loop *loop;
	request_id start_request; /* 0 once it has been answered, and after a takeover */
	bool has_tried;
	unsigned generation, scale; /* what the last attempt was for; scale 0 = none, else plus 1 */
	struct str text; /* of the last attempt */
	bool is_outdated; /* the child is writing an older text */
	struct tracked *child; /* NULL = no save is under way */
	int said_fd;
	struct err error; /* of the last attempt; "" = it has worked */
	uv_timer_t retry; /* runs while the last attempt has failed */
	bool is_retry; /* the log already says that saving fails */
	struct action *replies; /* that wait for the child */
	size_t replies_len;
};

/* --- writing -------------------------------------------------------------------------------- */

static const char *
given_run_dir(void)
{
	const char *dir = getenv("BROOD_RUN_DIR");

	return dir && *dir ? dir : NULL;
}

/* An instance with a run_dir of its own is saved under its plain name, but gets BROOD_RUN_DIR at boot. */
static bool
has_plain_name(const char *run_dir, const char *name)
{
	struct instancefile file = {0};
	struct str path = {0}, text = {0};
	bool is_plain;

	savedfile_add_path(&path, NULL, name, SAVEDFILE_CONF);
	if (savedfile_read(str_text(&path), &text, NULL) == 0)
		instancefile_read(str_text(&text), &file);
	is_plain = file.run_dir && strcmp(file.run_dir, run_dir) == 0;
	instancefile_done(&file);
	str_free(&path);
	str_free(&text);
	return is_plain;
}

void
saver_add_path(struct str *out, const char *name, const char *ending)
{
	const char *run_dir = given_run_dir();
	struct str path = {0};

	savedfile_add_path(&path, run_dir, name, SAVEDFILE_CONF);
	if (run_dir && access(str_text(&path), F_OK) < 0 && has_plain_name(run_dir, name))
		run_dir = NULL;
	savedfile_add_path(out, run_dir, name, ending);
	out->failed |= str_failed(&path);
	str_free(&path);
}

static int
store(const char *name, const char *text, struct err *e)
{
	struct str path = {0};
	int r;

	if (strchr(name, '/'))
		return savedfile_write(name, text, true, e);
	saver_add_path(&path, name, SAVEDFILE_CONF);
	r = str_failed(&path) ? err_set(e, -ENOMEM, "out of memory")
	                      : savedfile_write(path.data, text, true, e);
	str_free(&path);
	return r;
}

int
saver_main(const char *name)
{
	struct str text = {0};
	struct err e = {0};
	char buf[8192];
	ssize_t n;
	int r;

	while ((n = read(STDIN_FILENO, buf, sizeof(buf))) > 0)
		str_add_n(&text, buf, (size_t)n);
	r = n < 0 || text.len == 0 || str_failed(&text)
	        ? err_set(&e, -EIO, "cannot read the instance")
	        : store(name, text.data, &e);
	if (r < 0)
		(void)fprintf(stderr, "%s\n", e.text);
	str_free(&text);
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* --- one save ------------------------------------------------------------------------------- */

static void
deliver(const struct saver *s, struct action *reply)
{
	if (*s->error.text && reply->reply.code == REPLY_DONE) {
		reply->reply.code = REPLY_FAILED;
		(void)snprintf(reply->text, sizeof(reply->text),
		    "%s is running but could not be saved: %.*s", s->loop->options.name,
		    (int)sizeof(reply->text) - 90, s->error.text);
		history_on_action(s->loop, reply);
	}
	replies_deliver(s->loop, reply);
}

static void on_retry(uv_timer_t *timer);

static void
end_save(struct saver *s)
{
	struct action *replies = s->replies;
	size_t len = s->replies_len;

	s->replies = NULL;
	s->replies_len = 0;
	if (*s->error.text && !s->is_retry)
		tell(s->loop, LOG_LEVEL_ERROR, "save_failed", NULL,
		    "the instance could not be saved: %s; retrying every %d seconds", s->error.text,
		    RETRY_MS / 1000);
	if (*s->error.text)
		(void)uv_timer_start(&s->retry, on_retry, RETRY_MS, 0);
	s->is_retry = false;
	for (size_t i = 0; i < len; i++)
		deliver(s, &replies[i]);
	mem_free(replies);
}

static void
forget_child(struct saver *s)
{
	tracked_free(s->child);
	s->child = NULL;
	fd_close(&s->said_fd);
}

static void start_child(struct saver *s);

static void
on_child_exit(void *arg, int wait_status)
{
	struct saver *s = arg;
	struct str why = {0};

	if (wait_status != 0 && !s->is_outdated) {
		memfile_add_last_line(s->said_fd, &why);
		if (why.len == 0)
			tracked_add_end(s->child, wait_status, &why);
		(void)err_set(&s->error, -EIO, "%s", why.len > 0 ? why.data : "out of memory");
	}
	str_free(&why);
	forget_child(s);
	if (s->is_outdated && s->text.len > 0)
		start_child(s);
	else
		end_save(s);
}

static void
start_child(struct saver *s)
{
	struct loop *l = s->loop;
	char *argv[] = {"broodd", "--save", (char *)l->options.name, NULL};
	int fd = memfile_new("instance", s->text.data, s->text.len, 0), r = fd;

	s->is_outdated = false;
	if (r >= 0)
		r = s->said_fd = memfile_new("said", "", 0, SAID_MAX);
	if (r >= 0) {
		const int fds[] = {fd, launch_null_fd(l), s->said_fd};
		const struct spawn_spec spec =
		    spawn_plain(proc_self_path(), argv, l->options.environ, fds, 3);

		r = tracked_start(l, &spec, on_child_exit, s, &s->child);
	}
	fd_close(&fd);
	if (r >= 0)
		return;
	/* Out of processes or descriptors. One short stall is better than a wrong boot. */
	forget_child(s);
	(void)store(l->options.name, s->text.data, &s->error);
	end_save(s);
}

static int
add_text(struct loop *l, struct str *out, struct err *e)
{
	const struct loop_options *o = &l->options;
	struct instance_origin origin = {.file = o->source.path,
	    .directory = o->directory ? o->directory : "/",
	    .run_dir = given_run_dir(),
	    .file_run_dir = l->conf->master.run_dir ? o->run_dir : NULL,
	    .environ = (const char *const *)o->environ};
	struct str own = {0};
	int r = o->adhoc ? ownconf_update(l, e) : 0;

	if (r == 0 && o->adhoc)
		r = ownconf_add_served(l, &own, e);
	origin.text = own.data;
	if (r == 0)
		r = instancefile_make(&origin, out, e);
	str_free(&own);
	return r;
}

static void
save(struct saver *s)
{
	struct str text = {0};
	struct err e = {0};

	if (add_text(s->loop, &text, &e) < 0) {
		s->error = e;
		str_reset(&s->text);
		end_save(s);
	} else if (*s->error.text || strcmp(text.data, str_text(&s->text)) != 0) {
		err_clear(&s->error);
		str_free(&s->text);
		s->text = text;
		text = (struct str){0};
		s->is_outdated = true;
		if (!s->child)
			start_child(s);
	}
	str_free(&text);
}

static void
on_retry(uv_timer_t *timer)
{
	struct saver *s = timer->data;

	if (s->child || !*s->error.text)
		return;
	s->is_retry = true;
	if (s->text.len == 0) {
		save(s);
		return;
	}
	err_clear(&s->error);
	start_child(s);
}

/* --- when to save --------------------------------------------------------------------------- */

/* Returns true if the app has no operation under way, and its generation has not failed to start. */
static bool
is_settled(const struct app *a)
{
	bool is_trying = false;

	for (unsigned i = 0; !a->ops && i < a->slots_len; i++) {
		enum slot_state state = a->slots[i]->state;

		if (state == SLOT_SERVING)
			return true;
		is_trying |=
		    state == SLOT_STARTING || state == SLOT_BACKOFF || state == SLOT_FAILED;
	}
	return !a->ops && !is_trying;
}

/* An instance from a file is saved once per origin. Returns true if there was something new to save. */
static bool
save_if_changed(struct saver *s, bool has_succeeded)
{
	const struct loop *l = s->loop;
	const struct app *a = l->core->apps;
	unsigned generation = 0, scale = 0;

	if (l->options.adhoc && a && a->generation) {
		generation = a->generation->number;
		scale = a->scaled ? a->target_len + 1 : 0;
	}
	if (s->start_request != 0 || l->core->shutdown != SHUTDOWN_NONE ||
	    (s->has_tried && generation == s->generation && scale == s->scale) ||
	    (!has_succeeded && a && !is_settled(a)))
		return false;
	s->has_tried = true;
	s->generation = generation;
	s->scale = scale;
	save(s);
	return true;
}

void
saver_on_step(struct loop *l)
{
	if (l->master->saver)
		(void)save_if_changed(l->master->saver, false);
}

void
saver_deliver(struct loop *l, const struct action *reply)
{
	struct saver *s = l->master->saver;
	bool is_start = s && reply->reply.request == s->start_request, has_saved;
	struct action copy = *reply;

	if (origin_settle(l, reply->reply.request, reply->reply.code == REPLY_DONE) && s)
		s->has_tried = false;
	/* An instance that has started in part and keeps running is saved too. */
	if (!s || (is_start ? l->core->failed_start : reply->reply.code != REPLY_DONE)) {
		replies_deliver(l, reply);
		return;
	}
	if (is_start)
		s->start_request = 0;
	has_saved = save_if_changed(s, true);
	if (s->child && (is_start || l->core->shutdown == SHUTDOWN_NONE) &&
	    ARRAY_RESIZE(s->replies, s->replies_len + 1) == 0)
		s->replies[s->replies_len++] = copy;
	else if (has_saved)
		deliver(s, &copy);
	else
		replies_deliver(l, reply);
}

void
saver_expect_start(struct loop *l, request_id request)
{
	if (l->master->saver)
		l->master->saver->start_request = request;
}

bool
saver_is_busy(const struct loop *l)
{
	return l->master->saver && l->master->saver->child;
}

bool
saver_has_failed(const struct loop *l)
{
	return l->master->saver && *l->master->saver->error.text;
}

int
saver_init(struct loop *l)
{
	const struct loop_options *o = &l->options;
	struct saver *s;

	if (!o->background || (!o->adhoc && !instancefile_can_name(o->source.path)))
		return 0;
	s = l->master->saver = mem_calloc(1, sizeof(*s));
	if (!s)
		return -ENOMEM;
	s->loop = l;
	s->said_fd = -1;
	(void)uv_timer_init(&l->uv, &s->retry); /* cannot fail */
	s->retry.data = s;
	return 0;
}

void
saver_done(struct loop *l)
{
	struct saver *s = l->master->saver;
	siginfo_t info;

	if (!s)
		return;
	/* `brood delete` removes the file once this process has ended, so the child must not outlive it. */
	if (s->child)
		(void)waitid(P_PID, (id_t)tracked_pid(s->child), &info, WEXITED | WNOWAIT);
	if (s->text.len > 0 && (s->child || *s->error.text)) {
		forget_child(s);
		err_clear(&s->error);
		(void)store(l->options.name, s->text.data, &s->error);
		end_save(s);
	}
	l->master->saver = NULL;
	str_free(&s->text);
	HANDLES_CLOSE(mem_free, s, &s->retry);
}
