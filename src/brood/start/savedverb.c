/*
 * savedverb: see the header; and `brood delete`.
 */
#include "brood/start/savedverb.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/cwd.h"
#include "lib/util/mem.h"
#include "lib/util/units.h"
#include "lib/util/words.h"
#include "brood/cli.h"
#include "brood/commands.h"
#include "brood/fanout.h"
#include "lib/client/interrupt.h"
#include "brood/logs/logplace.h"
#include "brood/start/saved.h"
#include "brood/start/served.h"
#include "brood/start/start.h"
#include "lib/linux/memfile.h"
#include "lib/util/fd.h"
#include "brood/start/startmaster.h"
#include "lib/client/target.h"
#include "lib/proto/printable.h"
#include "lib/rundir/lastmaster.h"
#include "lib/rundir/rundir.h"

/* How long `start --all` waits for one instance, unless --timeout is given. The master goes on. */
#define START_ALL_MS 30000
#define RETRY_MS     500

#define BROODD_CANNOT_CREATE 73 /* its exit code if an address is taken or not there yet */
#define BROODD_NOT_FOUND     127 /* and if the program is not there */

extern char **environ;

static int
fail_with(const struct cli *cli, struct failure *f)
{
	int code = cli_fail_with(cli, f);

	failure_done(f);
	return code;
}

/* ---- saving */

static void
mention_unsaved(const struct cli *cli, struct failure *f)
{
	cli_hint(cli, "warning: an earlier instance was not saved: %s", str_text(&f->text));
	failure_done(f);
}

static bool
differs(const char *a, const char *b)
{
	return a && b && strcmp(a, b) != 0;
}

/* Two projects can have the same name, such as api.js or brood.conf in two directories. */
static void
mention_replaced(const struct cli *cli, const struct saved *old)
{
	struct saved s;

	if (!old->name || old->fault || saved_load(saved_run_dir(cli), old->name, &s) < 0)
		return;
	if (differs(old->command, s.command) ||
	    (!s.is_file && differs(old->directory, s.directory))) {
		cli_hint(cli, "This replaces the saved instance %s%s, which ran:", old->name,
		    old->enabled ? ", also at boot" : "");
		cli_hint(cli, "  %s (in %s)", old->command, old->directory ? old->directory : "/");
		cli_hint(cli, "To keep both, give one of them another name with -i NAME.");
	}
	saved_done(&s);
}

static int
explain_unsaved(const char *name, struct failure *f)
{
	struct str cause = f->text;

	f->text = (struct str){0};
	str_addf(&f->text, "%s is running but could not be saved: %s", name, str_text(&cause));
	str_free(&cause);
	return -1;
}

int
savedverb_keep(const struct cli *cli, const char *name, const struct str *text, char *const *env,
    struct failure *f)
{
	struct str whole = {0};
	struct saved old;
	int r;

	(void)saved_load(saved_run_dir(cli), name, &old);
	saved_add_variables(&whole, str_text(text), env);
	r = str_failed(text) || str_failed(&whole) ? failure_set(f, CLI_SYSTEM, "out of memory")
	                                           : saved_put(saved_run_dir(cli), name, &whole, f);
	if (r == 0)
		mention_replaced(cli, &old);
	saved_done(&old);
	str_free(&whole);
	return r < 0 ? explain_unsaved(name, f) : 0;
}

/* A descriptor or a pipe is not there after a reboot. */
static bool
is_transient(const char *config)
{
	return word_begins(config, "/dev/fd/") || word_begins(config, "/dev/std") ||
	       word_begins(config, "/proc/");
}

int
savedverb_keep_file(const struct cli *cli, const char *name, const char *config,
    const char *directory, char *const *env, struct failure *f)
{
	struct str path = {0};
	struct saved old;
	int r;

	(void)saved_load(saved_run_dir(cli), name, &old);
	if (*config != '/')
		str_addf(&path, "%s/", strcmp(directory, "/") == 0 ? "" : directory);
	str_add(&path, word_begins(config, "./") ? config + 2 : config);
	if (is_transient(config))
		r = failure_set(f, CLI_FAILED, "%s is not a regular file", config);
	else if (str_failed(&path))
		r = failure_set(f, CLI_SYSTEM, "out of memory");
	else
		r = saved_put_file(saved_run_dir(cli), name, path.data, directory, env, f);
	if (r == 0)
		mention_replaced(cli, &old);
	saved_done(&old);
	str_free(&path);
	return r < 0 ? explain_unsaved(name, f) : 0;
}

/* Appends the output of `broodd -T` for the file. Returns false if it is not valid. */
static bool
dump_file(const struct cli *cli, const char *config, struct str *ret)
{
	const char *args[] = {"-T", "-c", config, NULL};

	return launch_capture_broodd(cli, args, ret) == CLI_OK;
}

/* Appends the name that broodd gives to an instance that runs from cli->config. */
static void
add_name_of_file(struct str *out, const struct cli *cli)
{
	const char *line, *base = path_base(cli->config);
	struct str text = {0};

	if (*cli->started || cli->instance_name) {
		str_add(out, *cli->started ? cli->started : cli->instance_name);
	} else if (dump_file(cli, cli->config, &text)) {
		line = strstr(str_text(&text), "\nname = ");
		if (line)
			str_add_n(out, line + 8, strcspn(line + 8, "\n"));
		else
			str_add_n(out, base, strlen(base) - (word_ends(base, ".conf") ? 5 : 0));
	}
	str_free(&text);
}

/* Returns true if both files are valid and have no app in common, unlike two releases of a project. */
static bool
is_other_project(const struct cli *cli, const char *old_config)
{
	struct str old = {0}, new = {0}, section = {0};
	bool is_other = dump_file(cli, old_config, &old) && dump_file(cli, cli->config, &new);

	for (const char *at = str_text(&old); is_other && (at = strstr(at, "[app:")); at++) {
		str_reset(&section);
		str_addf(&section, "%.*s]", (int)strcspn(at, "]"), at);
		is_other = !strstr(str_text(&new), str_text(&section));
	}
	str_free(&old);
	str_free(&new);
	str_free(&section);
	return is_other;
}

/* Refuses a file that would take over the name, and with it the place at boot, of another project. */
static int
check_name_is_free(const struct cli *cli)
{
	struct failure ignored = {0};
	struct saved_list l = {0};
	struct str name = {0};
	int code = CLI_OK;

	(void)saved_list_scan(cli, &l, &ignored);
	for (size_t i = 0; i < l.len && code == CLI_OK; i++) {
		const struct saved *s = &l.items[i];

		if (!s->enabled || !s->is_file || s->fault)
			continue;
		if (name.len == 0)
			add_name_of_file(&name, cli);
		if (strcmp(str_text(&name), s->name) != 0 || !is_other_project(cli, s->command))
			continue;
		code = cli_fail(cli, CLI_FAILED, "not started: the name \"%s\" belongs to %s",
		    s->name, s->command);
		cli_hint(
		    cli, "That project starts at boot. Give this one another name with -i NAME,");
		cli_hint(cli, "or remove that one with `brood delete -i %s`.", s->name);
	}
	saved_list_done(&l);
	failure_done(&ignored);
	str_free(&name);
	return code;
}

/* The other verbs do not find an instance whose file names another run directory. */
static void
mention_elsewhere(const struct cli *cli, const char *name)
{
	struct failure f = {0};
	struct saved s;

	if (saved_load(saved_run_dir(cli), name, &s) < 0)
		return;
	savedverb_explain_elsewhere(&s, &f);
	if (f.exit_code)
		cli_hint(cli, "%s", str_text(&f.text));
	failure_done(&f);
	saved_done(&s);
}

/* Returns true if a start that ended with this code is to be saved at once. One that is still in
 * progress replaces a saved instance only after it has succeeded. */
static bool
must_save_start(const struct cli *cli, const char *name, int code)
{
	bool is_pending = code == CLI_TIMEOUT || (code == CLI_OK && cli->no_wait);

	if (is_pending && saved_get_boot(saved_run_dir(cli), name) != SAVED_NOT) {
		served_save_later(cli, name);
		return false;
	}
	return is_pending || code == CLI_OK || cli->is_partly_started;
}

/* Holds back the --json result, which must not report success before the instance is saved. */
static json_t *
begin_start(struct cli *cli)
{
	json_t *outer = cli->documents;

	cli->documents = json_array();
	return outer;
}

static int
end_start(struct cli *cli, json_t *outer, int code, struct failure *f)
{
	json_t *held = cli->documents, *document;
	size_t i;

	cli->documents = outer;
	if (f->exit_code && code == CLI_OK) {
		code = fail_with(cli, f);
		cli_hint(cli, "Fix that, then run `brood save` to save it and start it at boot.");
	} else {
		if (f->exit_code)
			cli_hint(cli, "%s", str_text(&f->text));
		json_array_foreach(held, i, document)
		{
			(void)cli_print_json(cli, document, false);
		}
	}
	failure_done(f);
	json_decref(held);
	return code;
}

int
savedverb_start_command(struct cli *cli, const char *name, const struct str *text)
{
	struct failure f = {0};
	json_t *outer = begin_start(cli);
	int code = start_from_text(cli, name, text, false);

	if (must_save_start(cli, name, code))
		(void)savedverb_keep(cli, name, text, environ, &f);
	return end_start(cli, outer, code, &f);
}

int
savedverb_start_file(struct cli *cli)
{
	const char *instance = cli->instance_name;
	struct failure f = {0};
	struct str name = {0};
	int code = check_name_is_free(cli);
	char *directory;
	json_t *outer;

	if (code != CLI_OK)
		return code;
	directory = cwd_as_named(getenv("PWD"));
	outer = begin_start(cli);
	code = start_from_file(cli, cli->config, instance);
	if (!is_transient(cli->config) &&
	    (code == CLI_OK || code == CLI_TIMEOUT || cli->is_partly_started))
		add_name_of_file(&name, cli);
	if (name.len > 0 && must_save_start(cli, name.data, code) &&
	    savedverb_keep_file(
	        cli, name.data, cli->config, directory ? directory : "/", environ, &f) == 0)
		mention_elsewhere(cli, name.data);
	mem_free(directory);
	str_free(&name);
	return end_start(cli, outer, code, &f);
}

static bool
is_adhoc(const struct instance *in)
{
	return json_is_true(json_object_get(client_hello(in->client), "adhoc"));
}

/* Saves the instance whose file in run_dir is called file, if its master was killed. */
static void
keep_if_killed(const struct cli *cli, const char *run_dir, const char *file)
{
	struct failure f = {0};
	struct saved old;
	struct str path = {0};
	char name[64];

	if (!saved_is_text_of_killed(run_dir, file, name))
		return;
	str_addf(&path, "%s/%s", run_dir, file);
	if (saved_load(saved_run_dir(cli), name, &old) == -ENOENT &&
	    saved_put_copy(saved_run_dir(cli), name, str_text(&path), &f) == -1)
		mention_unsaved(cli, &f);
	saved_done(&old);
	str_free(&path);
}

void
savedverb_keep_killed(const struct cli *cli, const char *name)
{
	struct str file = {0};

	str_addf(&file, "%s.conf", name);
	for (size_t i = 0; i < cli->places.own; i++)
		if (!rundir_is_foreign(cli->places.at[i]))
			keep_if_killed(cli, cli->places.at[i], str_text(&file));
	str_free(&file);
}

void
savedverb_keep_all(const struct cli *cli)
{
	for (size_t i = 0; i < cli->places.own; i++) {
		const char *run_dir = cli->places.at[i];
		DIR *dir = rundir_is_foreign(run_dir) ? NULL : opendir(run_dir);
		const struct dirent *entry;

		while (dir && (entry = readdir(dir)))
			keep_if_killed(cli, run_dir, entry->d_name);
		if (dir)
			(void)closedir(dir);
	}
}

/* ---- one instance */

bool
savedverb_is_served(const struct cli *cli, const struct saved *s)
{
	if (s->run_dir)
		return rundir_is_served(s->run_dir, s->name) || savedverb_is_elsewhere(s);
	for (size_t i = 0; i < cli->places.len; i++)
		if (!rundir_is_foreign(cli->places.at[i]) &&
		    rundir_is_served(cli->places.at[i], s->name))
			return true;
	return savedverb_is_elsewhere(s);
}

bool
savedverb_is_elsewhere(const struct saved *s)
{
	return s->file_run_dir && !(s->run_dir && strcmp(s->run_dir, s->file_run_dir) == 0) &&
	       rundir_is_served(s->file_run_dir, s->name);
}

void
savedverb_explain_elsewhere(const struct saved *s, struct failure *f)
{
	if (savedverb_is_elsewhere(s))
		failure_set(f, CLI_NO_MASTER, "%s uses its own run directory; add --run-dir %s",
		    s->name, s->file_run_dir);
}

struct saved *
savedverb_find(const struct cli *cli, const struct saved_list *l)
{
	const char *app = cli->args_len > 0 ? cli->args[0] : NULL;
	struct saved *s;

	if (!cli->instance_name)
		return app ? saved_list_find(l, app) : NULL;
	s = saved_list_find(l, cli->instance_name);
	if (!s || strcmp(s->name, cli->instance_name) != 0)
		return NULL;
	return !app || strcmp(s->name, app) == 0 || !differs(s->app, app) ? s : NULL;
}

/* Finds a running instance that has this name, or has an app of this name, and connects
 * cli->instance. */
static bool
find_running(struct cli *cli, const char *name)
{
	struct failure f = {0};
	struct instance in = {0};
	bool found = instance_pick(cli_scope(cli), cli->args_len > 0 ? name : NULL, &in, &f) == 0 &&
	             instance_get_status(&in, 0, &f) == 0 &&
	             (strcmp(in.name, name) == 0 || target_find_app(in.status, name, NULL));

	failure_done(&f);
	if (found)
		cli->instance = in;
	else
		instance_done(&in);
	return found;
}

bool
savedverb_knows(const struct cli *cli, const char *name)
{
	struct cli of_name = *cli;
	struct failure f = {0};
	struct saved_list l = {0};
	bool found = saved_list_scan(cli, &l, &f) == 0 && saved_list_find(&l, name);

	failure_done(&f);
	saved_list_done(&l);
	if (!found && find_running(&of_name, name)) {
		found = true;
		instance_done(&of_name.instance);
	}
	return found;
}

static int
start_saved(struct cli *cli, const struct saved *s, bool keep_trying)
{
	struct failure f = {0};
	struct str text = {0};
	int code;

	if (s->fault) {
		code =
		    cli_fail(cli, CLI_FAILED, "%s cannot be started again: %s", s->name, s->fault);
		cli_hint(cli, "`brood delete %s` removes it", s->name);
		return code;
	}
	saved_set_variables(s);
	if (s->is_file) {
		/* Relative paths in the file begin where broodd starts. */
		if (s->directory && chdir(s->directory) < 0)
			return cli_fail(cli, CLI_FAILED, "%s: %s", s->directory, strerror(errno));
		if (s->directory)
			(void)setenv("PWD", s->directory, 1);
		return start_from_file(cli, s->command, s->name);
	}
	code = saved_get(s, &text, &f) < 0 ? fail_with(cli, &f)
	                                   : start_from_text(cli, s->name, &text, keep_trying);
	str_free(&text);
	return code;
}

/* The control socket of a master that was killed a moment ago still takes connections. */
static void
await_killed(const struct cli *cli, const struct saved *s)
{
	if (s->file_run_dir)
		lastmaster_await(s->file_run_dir, s->name);
	else if (s->run_dir)
		lastmaster_await(s->run_dir, s->name);
	else
		for (size_t i = 0; i < cli->places.own; i++)
			lastmaster_await(cli->places.at[i], s->name);
}

/* Returns the saved instance that the command line names, unless its master runs, or that of an app
 * with this name. */
static const struct saved *
find_resting(struct cli *cli, struct saved_list *l)
{
	struct failure f = {0};
	const struct saved *s = NULL;

	if (saved_list_scan(cli, l, &f) == 0)
		s = savedverb_find(cli, l);
	if (s)
		await_killed(cli, s);
	if (s && (savedverb_is_served(cli, s) ||
	             find_running(cli, cli->args_len > 0 ? cli->args[0] : s->name)))
		s = NULL;
	instance_done(&cli->instance);
	failure_done(&f);
	return s;
}

int
savedverb_start(struct cli *cli)
{
	struct saved_list l;
	const struct saved *s = find_resting(cli, &l);
	int code = s ? start_saved(cli, s, false) : -1;

	saved_list_done(&l);
	return code;
}

/* Runs `broodd --stop-orphans`. A configuration that no longer loads is replaced by an empty one,
 * which leaves only the default stop signal and timeout. */
static int
run_orphan_stop(const struct cli *cli, const struct saved *s, struct str *said)
{
	static const char fallback[] = "[app:none]\ncommand = true\n";
	const char *args[] = {
	    "--stop-orphans", "--keep-orphans", "--adhoc", "-i", s->name, "-c", s->path, NULL};
	int code = launch_capture_broodd(cli, args, said), fd;
	char path[32];

	if (code != CLI_CONFIG)
		return code;
	fd = memfile_new("conf", fallback, strlen(fallback), 0);
	if (fd >= 0 && fd_set_cloexec(fd, false) == 0) {
		(void)snprintf(path, sizeof(path), "/dev/fd/%d", fd);
		args[6] = path;
		str_reset(said);
		code = launch_capture_broodd(cli, args, said);
	}
	fd_close(&fd);
	return code;
}

/* Stops the workers that outlived a killed master and its keeper. Returns the exit code. */
static int
stop_orphans(const struct cli *cli, const struct saved *s)
{
	bool was_killed = s->file_run_dir && rundir_has_socket(s->file_run_dir, s->name);
	struct str said = {0};
	int code = CLI_OK;

	for (size_t i = 0; i < cli->places.own; i++)
		was_killed = was_killed || rundir_has_socket(cli->places.at[i], s->name);
	if (was_killed && cli->places.is_given)
		(void)setenv("BROOD_RUN_DIR", cli->places.at[0], 1);
	if (was_killed && run_orphan_stop(cli, s, &said) != CLI_OK)
		code = cli_fail(cli, CLI_FAILED, "could not stop the processes left by %s: %.*s",
		    s->name, (int)strcspn(str_text(&said), "\n"), str_text(&said));
	str_free(&said);
	return code;
}

static int
say_stopped(const struct cli *cli, const struct saved *s)
{
	int code = stop_orphans(cli, s);
	json_t *doc;

	if (code != CLI_OK)
		return code;
	if (!cli->json) {
		printf("%s: not running\n", s->name);
		return CLI_OK;
	}
	doc = json_pack("{s:s}", "message", "not running");
	(void)cli_print_json(cli, doc, false);
	json_decref(doc);
	return CLI_OK;
}

int
savedverb_without_master(struct cli *cli)
{
	bool stops = cli->verb->run == cmd_stop, restarts = cli->verb->run == cmd_restart;
	struct saved_list l;
	const struct saved *s;
	int code = -1;

	if ((!stops && !restarts) || (cli->args_len == 0 && !cli->instance_name))
		return -1;
	s = find_resting(cli, &l);
	if (s)
		code = stops ? say_stopped(cli, s) : start_saved(cli, s, false);
	saved_list_done(&l);
	return code;
}

/* ---- all instances */

/* Returns true if --all includes this instance. */
typedef bool (*choice_fn)(const struct cli *cli, const struct saved *s);

static void
keep_chosen(const struct cli *cli, struct saved_list *l, choice_fn choice)
{
	size_t kept = 0;

	for (size_t i = 0; i < l->len; i++) {
		if (choice(cli, &l->items[i]))
			l->items[kept++] = l->items[i];
		else
			saved_done(&l->items[i]);
	}
	l->len = kept;
}

/* Does fn for all that choice takes. Without a run directory that the user named, those in any. */
static int
for_all(struct cli *cli, choice_fn choice, fanout_job_fn fn, const char *none)
{
	struct failure f = {0};
	struct saved_list l;
	int code;

	if (cli->args_len > 0 || cli->instance_name)
		return cli_fail(
		    cli, CLI_USAGE, "%s takes --all or a name, not both", cli->verb->name);
	if ((saved_run_dir(cli) ? saved_list_scan(cli, &l, &f) : saved_list_read(&l, &f)) < 0)
		return fail_with(cli, &f);
	keep_chosen(cli, &l, choice);
	if (l.len == 0 && !cli->json)
		puts(none);
	code = l.len > 0 || cli->json ? fanout_run(cli, &l, fn, false) : CLI_OK;
	saved_list_done(&l);
	return code;
}

static bool
is_enabled(const struct cli *cli, const struct saved *s)
{
	(void)cli;
	return s->enabled;
}

/* Reads the instance again for each attempt, since its file system may have been mounted since.
 * *ret_may_pass tells whether a later attempt could succeed. */
static int
try_start(struct cli *cli, const struct saved *s, bool *ret_may_pass)
{
	struct saved now = {0};
	bool is_loaded = s->fault && s->is_file && saved_load(s->run_dir, s->name, &now) == 0;
	const struct saved *tried = is_loaded ? &now : s;
	bool is_missing =
	    tried->is_file &&
	    (tried->fault || (tried->directory && access(tried->directory, F_OK) < 0));
	int code = start_saved(cli, tried, true);

	*ret_may_pass =
	    !cli->is_partly_started && (is_missing || code == BROODD_CANNOT_CREATE ||
	                                   code == CLI_CONFIG || code == BROODD_NOT_FOUND);
	saved_done(&now);
	return code;
}

/* While the machine boots, an address, a file system or a database may come late. */
static int
start_one(struct cli *cli, const struct saved *s)
{
	uint64_t deadline;
	bool may_pass;
	int code;

	if (savedverb_is_served(cli, s)) {
		if (!cli->json)
			printf("%s: already running\n", s->name);
		return CLI_OK;
	}
	if (!cli->timeout_ms)
		cli->timeout_ms = START_ALL_MS;
	deadline = cli_deadline_us(cli, 0);
	while ((code = try_start(cli, s, &may_pass)) != CLI_OK && may_pass &&
	       clock_now_us() + RETRY_MS * 1000 < deadline && !interrupt_pending()) {
		/* Only the last attempt is told. */
		(void)fflush(stdout);
		(void)!ftruncate(STDOUT_FILENO, 0);
		(void)lseek(STDOUT_FILENO, 0, SEEK_SET);
		(void)poll(NULL, 0, RETRY_MS);
	}
	return code;
}

static bool
is_stopped(const struct cli *cli, const struct saved *s)
{
	return !savedverb_is_served(cli, s);
}

static int
start_again(struct cli *cli, const struct saved *s)
{
	return start_saved(cli, s, false);
}

int
savedverb_start_stopped(struct cli *cli)
{
	struct failure f = {0};
	struct saved_list l;
	int code = -1;

	if (saved_list_scan(cli, &l, &f) < 0) {
		failure_done(&f);
		return -1;
	}
	if (!saved_list_find(&l, "all")) {
		keep_chosen(cli, &l, is_stopped);
		if (l.len > 0)
			code = fanout_run(cli, &l, start_again, false);
	}
	saved_list_done(&l);
	return code;
}

int
savedverb_start_all(struct cli *cli)
{
	return for_all(cli, is_enabled, start_one,
	    "nothing is enabled: `brood enable` makes your apps start at boot");
}

static int
shutdown_one(struct cli *cli, const struct saved *s)
{
	struct failure f = {0};

	(void)s;
	if (instance_pick(cli_scope(cli), NULL, &cli->instance, &f) < 0)
		return fail_with(cli, &f);
	return cmd_shutdown(cli);
}

int
savedverb_shutdown_all(struct cli *cli)
{
	return for_all(
	    cli, savedverb_is_served, shutdown_one, "nothing from `brood start` is running");
}

/* ---- delete */

/* Removes all files of an instance but its log. saved: what was saved of it before it was shut down, or
 * NULL. */
static int
forget(const struct cli *cli, const char *name, const struct saved *saved)
{
	struct failure f = {0};
	struct saved s = {0};
	int r = saved ? 0 : saved_load(saved_run_dir(cli), name, &s);

	if (r == 0)
		r = saved_forget(saved ? saved : &s, &f);
	saved_done(&s);
	for (size_t i = 0; i < cli->places.own; i++)
		if (!rundir_is_foreign(cli->places.at[i])) {
			start_forget_text(cli->places.at[i], name);
			rundir_forget(cli->places.at[i], name);
		}
	return r == -1 ? fail_with(cli, &f) : CLI_OK;
}

static void
print_deleted(const char *name)
{
	char *log = logplace_own_file(name);
	struct stat st;

	printf("%s: deleted", name);
	if (log && stat(log, &st) == 0 && st.st_size > 0) {
		printf("; its log is kept: ");
		term_put(stdout, log);
	}
	(void)putchar('\n');
	mem_free(log);
}

/* cli->instance: its master, if it runs. s: as in forget(). */
static int
delete_instance(struct cli *cli, const char *name, const struct saved *s)
{
	int code = cli->instance.client ? cmd_shutdown(cli) : s ? stop_orphans(cli, s) : CLI_OK;
	json_t *doc;

	if (code == CLI_OK)
		code = forget(cli, name, s);
	if (code != CLI_OK)
		return code;
	if (!cli->json) {
		print_deleted(name);
		if (s && s->enabled)
			cli_hint(cli,
			    "If you start %s again, run `brood enable` to start it at boot.", name);
	} else if (!cli->instance.client) {
		doc = json_pack("{s:s}", "message", "deleted");
		(void)cli_print_json(cli, doc, false);
		json_decref(doc);
	}
	return CLI_OK;
}

/* An app of a configuration file would come back with the next reload. */
static int
refuse_file(const struct cli *cli, const char *app)
{
	const char *config = json_string_value(json_object_get(cli->instance.status, "config"));
	const char *name = cli->instance.name;

	cli_fail(cli, CLI_FAILED, "%s runs from %s", app, config ? config : "a configuration file");
	if (target_find_app(cli->instance.status, app, NULL))
		cli_hint(
		    cli, "remove [app:%s] from the file, then run `brood reload -i %s`", app, name);
	cli_hint(cli, "`brood delete -i %s` stops the whole instance and keeps the file", name);
	return CLI_FAILED;
}

static int
delete_one(struct cli *cli, const struct saved *s)
{
	struct failure f = {0};

	if (savedverb_is_served(cli, s) &&
	    instance_pick(cli_scope(cli), NULL, &cli->instance, &f) < 0)
		return fail_with(cli, &f);
	return delete_instance(cli, s->name, s);
}

static bool
is_any(const struct cli *cli, const struct saved *s)
{
	(void)cli;
	(void)s;
	return true;
}

static int
delete_all(struct cli *cli)
{
	return for_all(cli, is_any, delete_one, "nothing is saved");
}

int
cmd_delete(struct cli *cli)
{
	const char *name = cli->args_len > 0 ? cli->args[0] : cli->instance_name;
	struct saved_list l = {0};
	struct failure f = {0};
	const struct saved *s = NULL;
	bool runs, found;
	int code;

	if (cli->all)
		return delete_all(cli);
	if (!name) {
		cli_fail(cli, CLI_USAGE, "delete what?");
		cli_hint(cli, "see `brood ls`");
		return CLI_USAGE;
	}
	if (saved_list_scan(cli, &l, &f) == 0)
		s = savedverb_find(cli, &l);
	failure_done(&f);
	if (s)
		await_killed(cli, s);
	runs = s && savedverb_is_served(cli, s);
	if (runs) {
		cli->instance_name = s->name;
		found = find_running(cli, s->name);
	} else
		found = !s && find_running(cli, name);
	if (!s && !found && !cli->instance_name && strcmp(name, "all") == 0) {
		saved_list_done(&l);
		cli->args_len = 0;
		return delete_all(cli);
	}
	if (runs && !found) {
		failure_set(&f, CLI_NO_MASTER, "the master of %s does not answer", s->name);
		savedverb_explain_elsewhere(s, &f);
		code = fail_with(cli, &f);
	} else if (!s && !found)
		code = cli_fail(cli, CLI_FAILED, "there is no \"%s\": see `brood ls`", name);
	else if (found && !is_adhoc(&cli->instance) && (cli->args_len > 0 || !s))
		code = refuse_file(cli, name);
	else
		code = delete_instance(cli, s ? s->name : cli->instance.name, s);
	saved_list_done(&l);
	return code;
}
