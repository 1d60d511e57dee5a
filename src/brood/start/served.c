/*
 * served: asks a master what it runs from (the method "source") and writes that to the saved
 * instance and the run directory.
 *
 * Concurrent commands coordinate through record locks on single bytes of RUN_DIR/NAME.lock. Byte 0
 * belongs to `brood start`.
 */
#include "brood/start/served.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "brood/cli.h"
#include "brood/start/recipe.h"
#include "brood/start/saved.h"
#include "brood/start/savedverb.h"
#include "lib/client/interrupt.h"
#include "lib/client/member.h"
#include "lib/client/target.h"
#include "lib/proto/fields.h"
#include "lib/proto/msg.h"
#include "lib/util/clock.h"
#include "lib/util/fd.h"
#include "lib/util/procfs.h"

#define QUERY_MS    10000
#define POLL_MS     200
#define RECOVERY_MS 15000 /* how long a killed master's replacement may take to answer */

enum lock_byte {
	LOCK_CHANGE = 1, /* shared by all changes whose outcome is not saved yet */
	LOCK_SAVE = 2, /* held from asking the master until its answer is written */
};

extern char **environ;

/* ---- locks */

static int
open_lock(const char *run_dir, const char *name)
{
	struct str path = {0};
	int fd;

	str_addf(&path, "%s/%s.lock", run_dir, name);
	fd = open(str_text(&path), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	str_free(&path);
	return fd;
}

/* command: F_OFD_SETLK or F_OFD_SETLKW. Returns true on success. */
static bool
set_lock(int fd, int command, short type, enum lock_byte byte)
{
	struct flock lock = {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};

	return fcntl(fd, command, &lock) == 0;
}

static bool
has_other_change(int fd)
{
	struct flock lock = {
	    .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = LOCK_CHANGE, .l_len = 1};

	return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* ---- asking the master */

/* Returns a new reference. NULL with f->rpc_code RPC_METHOD_NOT_FOUND: the master is too old. */
static json_t *
ask_source(const struct instance *in, struct failure *f)
{
	json_t *source = client_call(
	    in->client, "source", json_object(), clock_now_us() + QUERY_MS * UINT64_C(1000), f);

	if (source)
		fields_restore_texts(source);
	return source;
}

static bool
is_adhoc(const struct instance *in)
{
	return json_is_true(json_object_get(client_hello(in->client), "adhoc"));
}

static bool
has_state(const json_t *source, const char *state)
{
	return strcmp(text_of(source, "state"), state) == 0;
}

static void
add_environment(struct words *out, const json_t *source)
{
	const json_t *variable;
	size_t i;

	json_array_foreach(json_object_get(source, "environment"), i, variable)
	{
		if (json_is_string(variable))
			words_add(out, json_string_value(variable));
	}
}

static int
connect_by_name(const struct cli *cli, const char *name, struct instance *ret)
{
	struct instance_scope scope = cli_scope(cli);
	struct failure ignored = {0};
	int r;

	scope.instance_name = name;
	r = instance_pick(scope, NULL, ret, &ignored);
	failure_done(&ignored);
	return r;
}

bool
served_get_environment(const struct cli *cli, const char *name, struct words *ret)
{
	struct failure ignored = {0};
	struct instance in = {0};
	json_t *source = connect_by_name(cli, name, &in) == 0 ? ask_source(&in, &ignored) : NULL;

	add_environment(ret, source);
	json_decref(source);
	failure_done(&ignored);
	instance_done(&in);
	return ret->len > 0 && !ret->failed;
}

/* ---- saving */

/* Returns 0, -ENOENT if the instance has no such file, or -1 with f. */
static int
read_run_file(const struct instance *in, struct str *ret, struct failure *f)
{
	struct str path = {0};
	int r;

	str_addf(&path, "%s/%s.conf", in->run_dir, in->name);
	r = saved_read_file(str_text(&path), ret, f);
	str_free(&path);
	return r;
}

/* The workers of `brood run` inherit the master's environment, which a boot does not provide. */
static void
add_with_environment(struct str *out, const char *text, char *const *env)
{
	static const char inherits[] = "\ninherit_env = yes\n";
	const char *key = strstr(text, inherits), *app = strstr(text, "\n[app:");
	const char *own = strstr(text, "\n[env:");
	struct str name = {0}, section = {0};

	if (!key || !app) {
		str_add(out, text);
		return;
	}
	str_add_n(out, text, (size_t)(key - text));
	str_addf(out, "\ninherit_env = no\n%s", key + strlen(inherits));
	str_add_n(&name, app + strlen("\n[app:"), strcspn(app + strlen("\n[app:"), "]"));
	str_add(&section, str_text(out));
	(void)recipe_add_env(&section, str_text(&name), env);
	/* Variables that the command line set come first, and a name may appear only once. */
	for (const char *line = str_text(&section) + out->len; *line;) {
		size_t len = strcspn(line, "\n") + 1;

		str_reset(&name);
		str_addf(&name, "\n%.*s", (int)strcspn(line, "=\n"), line);
		if (!own || !strstr(own, str_text(&name)))
			str_add_n(out, line, len);
		line += len;
	}
	out->failed |= str_failed(&name) || str_failed(&section);
	str_free(&name);
	str_free(&section);
}

static int
save_command(const struct cli *cli, const struct instance *in, const json_t *source,
    char *const *env, struct failure *f)
{
	const char *known = json_string_value(json_object_get(source, "text"));
	struct str text = {0};
	int r = 0;

	if (!known)
		r = read_run_file(in, &text, f);
	else if (json_is_true(json_object_get(source, "background")))
		str_add(&text, known);
	else
		add_with_environment(&text, known, env);
	if (r == -ENOENT)
		r = failure_set(f, CLI_FAILED,
		    "%s was started by an older `brood run`; use `brood start`", in->name);
	else if (r == 0)
		r = savedverb_keep(cli, in->name, &text, env, f);
	str_free(&text);
	return r;
}

static int
save_file(const struct cli *cli, struct instance *in, char *const *env, struct failure *f)
{
	if (instance_get_status(in, 0, f) < 0)
		return -1;
	return savedverb_keep_file(
	    cli, in->name, text_of(in->status, "config"), text_of(in->status, "directory"), env, f);
}

/* source: NULL for a master that is too old to tell. */
static int
save_instance(const struct cli *cli, struct instance *in, const json_t *source, struct failure *f)
{
	struct words env = {0};
	int r;

	add_environment(&env, source);
	if (env.failed)
		r = failure_set(f, CLI_SYSTEM, "out of memory");
	else if (is_adhoc(in))
		r = save_command(cli, in, source, env.items, f);
	else
		r = save_file(cli, in, source ? env.items : environ, f);
	words_free(&env);
	return r;
}

static bool
was_started_in_background(const struct instance *in, const json_t *source)
{
	struct failure ignored = {0};
	struct str text = {0};
	bool has_file;

	if (source)
		return json_is_true(json_object_get(source, "background"));
	has_file = is_adhoc(in) && read_run_file(in, &text, &ignored) == 0;
	failure_done(&ignored);
	str_free(&text);
	return has_file;
}

enum when_to_save { SAVE_ALWAYS, SAVE_BACKGROUND, SAVE_SETTLED };

static int
ask_and_save(const struct cli *cli, struct instance *in, enum when_to_save when, struct failure *f)
{
	int lock_fd = open_lock(in->run_dir, in->name), r = 0;
	json_t *source;

	(void)set_lock(lock_fd, F_OFD_SETLKW, F_WRLCK, LOCK_SAVE);
	source = ask_source(in, f);
	if (!source && f->rpc_code != RPC_METHOD_NOT_FOUND)
		r = -1;
	else if (when == SAVE_ALWAYS ||
	         (was_started_in_background(in, source) &&
	             (when == SAVE_BACKGROUND || !source || has_state(source, "settled"))))
		r = save_instance(cli, in, source, f);
	json_decref(source);
	fd_close(&lock_fd);
	return r;
}

/* A master that belongs to another user is that user's to save. */
static bool
is_own(const struct instance *in)
{
	return in->state == INSTANCE_RUNNING &&
	       strcmp(text_of(client_hello(in->client), "role"), "admin") == 0;
}

int
served_save_all(const struct cli *cli, const char *name, struct failure *f)
{
	struct failure ignored = {0};
	struct instance_list l;
	bool is_instance;
	int r = instance_list_scan(cli_scope(cli), NULL, name != NULL, &l, &ignored);

	failure_done(&ignored);
	if (r < 0)
		return 0;
	is_instance = name && (cli->instance_name || instance_list_find(&l, name) ||
	                          saved_get_boot(saved_run_dir(cli), name) != SAVED_NOT);
	for (size_t i = 0; i < l.len && r == 0; i++) {
		struct instance *in = &l.items[i];

		if (!is_own(in))
			continue;
		if (!name)
			r = ask_and_save(cli, in, SAVE_BACKGROUND, f);
		else if (is_instance ? strcmp(in->name, name) == 0
		                     : is_adhoc(in) && target_find_app(in->status, name, NULL))
			r = ask_and_save(cli, in, SAVE_ALWAYS, f);
	}
	instance_list_done(&l);
	return r;
}

void
served_save_last(const struct cli *cli, struct instance *in)
{
	int lock_fd = open_lock(in->run_dir, in->name);
	struct failure f = {0};

	if (is_own(in) &&
	    (has_other_change(lock_fd) ||
	        (was_started_in_background(in, NULL) &&
	            saved_get_boot(saved_run_dir(cli), in->name) == SAVED_NOT)) &&
	    ask_and_save(cli, in, SAVE_SETTLED, &f) < 0)
		cli_hint(cli, "warning: %s", str_text(&f.text));
	failure_done(&f);
	fd_close(&lock_fd);
}

/* ---- the outcome of a change */

/* Makes RUN_DIR/NAME.conf what the master runs from, so that the next reload or restart does not
 * pick up a text that failed. If another change is in progress, the file is that one's to restore. */
static int
restore_run_file(
    const struct instance *in, const struct served_change *c, const char *text, struct failure *f)
{
	struct str now = {0}, wanted = {0};
	int r = 0;

	(void)set_lock(c->lock_fd, F_OFD_SETLK, F_UNLCK, LOCK_CHANGE);
	if (!set_lock(c->lock_fd, F_OFD_SETLK, F_WRLCK, LOCK_CHANGE))
		return 0;
	str_add(&wanted, text);
	if (str_failed(&wanted))
		r = failure_set(f, CLI_SYSTEM, "out of memory");
	else if (*text && (read_run_file(in, &now, f) < 0 || strcmp(str_text(&now), text) != 0))
		r = recipe_write(in->run_dir, in->name, &wanted, f);
	(void)set_lock(c->lock_fd, F_OFD_SETLK, F_UNLCK, LOCK_CHANGE);
	str_free(&now);
	str_free(&wanted);
	return r;
}

/* Returns 0 if the files are final, 1 if the master is still busy, or -1 with f. A master has no
 * text for a generation that it took over from ab0a0fd: that one is from before the change. */
static int
write_outcome(const struct cli *cli, struct instance *in, const struct served_change *c,
    const json_t *source, bool has_succeeded, struct failure *f)
{
	const char *text = json_string_value(json_object_get(source, "text"));
	int r = 0;

	if (has_state(source, "busy") && !has_succeeded)
		return 1;
	if (!has_state(source, "busy"))
		r = restore_run_file(in, c, text ? text : str_text(&c->before), f);
	if (r == 0 && (text || !is_adhoc(in)) && (has_succeeded || has_state(source, "settled")))
		r = save_instance(cli, in, source, f);
	return r < 0 ? -1 : has_state(source, "busy");
}

/* With a master that cannot be asked, the outcome of the request has to do. */
static int
write_assumed_outcome(const struct cli *cli, struct instance *in, const struct served_change *c,
    enum served_outcome outcome, struct failure *f)
{
	if (outcome == SERVED_FAILED)
		return restore_run_file(in, c, str_text(&c->before), f);
	if (c->is_rollback)
		return 0;
	if (outcome == SERVED_DONE)
		return save_instance(cli, in, NULL, f);
	cli_hint(cli, "Run `brood save %s` once the reload has succeeded.", in->name);
	return 0;
}

/* ---- the background process */

/* Leaves only lock_fd and pipe_fd open, so that nobody who reads the command's output waits for us. */
static void
detach(int lock_fd, int pipe_fd)
{
	struct procfs fds;
	int fd;

	(void)setsid();
	interrupt_done();
	(void)signal(SIGPIPE, SIG_IGN);
	(void)procfs_open(&fds, PROCFS_SELF, "fd");
	while ((fd = procfs_next_entry(&fds)) >= 0)
		if (fd != lock_fd && fd != pipe_fd && fd != fds.fd)
			(void)close(fd);
	procfs_close(&fds);
	(void)fd_ensure_standard();
}

/* Returns true while the master has more to do, or did not answer. */
static bool
poll_master(const struct cli *cli, struct instance *in, const struct served_change *c)
{
	struct failure f = {0};
	json_t *source;
	bool is_open;

	(void)set_lock(c->lock_fd, F_OFD_SETLKW, F_WRLCK, LOCK_SAVE);
	source = ask_source(in, &f);
	is_open = source ? write_outcome(cli, in, c, source, false, &f) == 1 : f.rpc_code == 0;
	(void)set_lock(c->lock_fd, F_OFD_SETLK, F_UNLCK, LOCK_SAVE);
	if (is_open && source)
		(void)client_follow(in->client, clock_now_us() + POLL_MS * UINT64_C(1000), &f);
	json_decref(source);
	failure_done(&f);
	return is_open;
}

/* Reconnects for each question: the master may be upgraded or killed and replaced meanwhile. */
static void
wait_for_outcome(
    const struct cli *cli, const char *run_dir, const char *name, const struct served_change *c)
{
	unsigned silent_ms = 0;
	bool is_open = true;

	while (is_open && silent_ms < RECOVERY_MS && rundir_has_socket(run_dir, name)) {
		struct instance in = {0};

		if (connect_by_name(cli, name, &in) == 0) {
			silent_ms = 0;
			is_open = poll_master(cli, &in, c);
		} else {
			silent_ms += POLL_MS;
			(void)poll(NULL, 0, POLL_MS);
		}
		instance_done(&in);
	}
}

/* Starts the background process. It does nothing until c->waiter_fd is closed, which also happens
 * if this process is killed. Returns 0 or a negative errno. */
static int
start_waiter(const struct cli *cli, const char *run_dir, const char *name, struct served_change *c)
{
	int fds[2], r;
	char byte;

	(void)set_lock(c->lock_fd, F_OFD_SETLKW, F_RDLCK, LOCK_CHANGE);
	if (pipe2(fds, O_CLOEXEC) < 0)
		return -errno;
	(void)fflush(stdout);
	c->waiter = fork();
	r = c->waiter < 0 ? -errno : 0;
	if (c->waiter == 0) {
		fd_close(&fds[1]);
		detach(c->lock_fd, fds[0]);
		if (read(fds[0], &byte, 1) == 0)
			wait_for_outcome(cli, run_dir, name, c);
		_exit(0);
	}
	fd_close(&fds[0]);
	c->waiter_fd = fds[1];
	return r;
}

static void
change_done(struct served_change *c)
{
	fd_close(&c->waiter_fd);
	fd_close(&c->lock_fd);
	str_free(&c->before);
}

void
served_save_later(const struct cli *cli, const char *name)
{
	struct served_change c = {.lock_fd = open_lock(cli->run_dir, name), .waiter_fd = -1};

	if (c.lock_fd < 0 || start_waiter(cli, cli->run_dir, name, &c) < 0)
		cli_hint(cli, "Run `brood save %s` once it has started.", name);
	change_done(&c);
}

int
served_begin(struct cli *cli, bool is_rollback, struct served_change *ret, struct failure *f)
{
	struct instance *in = &cli->instance;
	int r;

	*ret = (struct served_change){.lock_fd = -1, .waiter_fd = -1, .is_rollback = is_rollback};
	if (!is_own(in) || !was_started_in_background(in, NULL))
		return 0;
	ret->lock_fd = open_lock(in->run_dir, in->name);
	if (ret->lock_fd < 0)
		return 0;
	r = read_run_file(in, &ret->before, f);
	if (r == 0 && (r = start_waiter(cli, in->run_dir, in->name, ret)) < 0)
		failure_set(f, CLI_SYSTEM, "cannot start a process: %s", strerror(-r));
	if (r < 0)
		change_done(ret);
	return r < 0 ? -1 : 0;
}

int
served_end(struct cli *cli, struct served_change *c, enum served_outcome outcome, struct failure *f)
{
	struct instance *in = &cli->instance;
	struct failure asking = {0};
	json_t *source;
	int r = 1;

	if (c->lock_fd < 0)
		return 0;
	(void)set_lock(c->lock_fd, F_OFD_SETLKW, F_WRLCK, LOCK_SAVE);
	source = interrupt_pending() ? NULL : ask_source(in, &asking);
	if (source)
		r = write_outcome(cli, in, c, source, outcome == SERVED_DONE, f);
	else if (asking.rpc_code == RPC_METHOD_NOT_FOUND || outcome == SERVED_DONE)
		r = write_assumed_outcome(cli, in, c, outcome, f);
	(void)set_lock(c->lock_fd, F_OFD_SETLK, F_UNLCK, LOCK_SAVE);
	if (outcome == SERVED_DONE && c->is_rollback && !json_object_get(source, "text"))
		cli_hint(cli, "warning: the rollback did not change the saved environment");
	if (r <= 0 && write(c->waiter_fd, "", 1) == 1)
		(void)waitpid(c->waiter, NULL, 0);
	json_decref(source);
	failure_done(&asking);
	change_done(c);
	return r < 0 ? -1 : 0;
}
