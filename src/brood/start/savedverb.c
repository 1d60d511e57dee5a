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
#include "brood/start/start.h"
#include "brood/start/startmaster.h"
#include "lib/client/target.h"
#include "lib/proto/printable.h"
#include "lib/rundir/lastmaster.h"
#include "lib/rundir/rundir.h"

/* How long `start --all` waits for one instance, unless --timeout is given. The master goes on. */
#define START_ALL_MS 30000
#define RETRY_MS     500

#define BROODD_CANNOT_CREATE 73 /* its exit code if an address is taken or not there yet */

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
	cli_hint(cli, "(not saved, so that it cannot be started again by its name: %s)",
	    str_text(&f->text));
	failure_done(f);
}

static bool
differs(const char *a, const char *b)
{
	return a && b && strcmp(a, b) != 0;
}

/* Two programs can have the same name, such as api.js in two directories. */
static void
mention_replaced(const struct cli *cli, const struct saved *old, const char *name)
{
	struct saved s;

	if (saved_load(saved_run_dir(cli), name, &s) < 0)
		return;
	if (!old->fault &&
	    (differs(old->command, s.command) || differs(old->directory, s.directory)))
		cli_hint(cli,
		    "(it takes the place of the stopped instance %s, which ran \"%s\" in %s; -i NAME "
		    "gives it a name of its own)",
		    name, old->command, old->directory ? old->directory : "/");
	saved_done(&s);
}

void
savedverb_keep(const struct cli *cli, const char *name, const struct str *text)
{
	struct failure f = {0};
	struct saved old;
	int r = saved_load(saved_run_dir(cli), name, &old);

	if (saved_put(saved_run_dir(cli), name, text, &f) < 0)
		mention_unsaved(cli, &f);
	else if (r == 0)
		mention_replaced(cli, &old, name);
	saved_done(&old);
}

/* Appends the name that broodd gives to an instance that runs from this file. */
static void
add_name_of_file(struct str *out, const struct cli *cli, const char *config)
{
	const char *args[] = {"-T", "-c", config, NULL}, *line, *base = path_base(config);
	struct str text = {0};

	if (launch_capture_broodd(cli, args, &text) == CLI_OK) {
		line = strstr(str_text(&text), "\nname = ");
		if (line)
			str_add_n(out, line + 8, strcspn(line + 8, "\n"));
		else
			str_add_n(out, base, strlen(base) - (word_ends(base, ".conf") ? 5 : 0));
	}
	str_free(&text);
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

void
savedverb_keep_file(struct cli *cli, const char *config)
{
	struct str path = {0}, name = {0};
	struct failure f = {0};
	char *directory = cwd_as_named(getenv("PWD"));

	/* A descriptor or a pipe is not there after a reboot. */
	if (word_begins(config, "/dev/") || word_begins(config, "/proc/")) {
		mem_free(directory);
		return;
	}
	if (*config != '/')
		str_addf(&path, "%s/", directory ? directory : "");
	str_add(&path, word_begins(config, "./") ? config + 2 : config);
	if (*cli->started || cli->instance_name)
		str_add(&name, *cli->started ? cli->started : cli->instance_name);
	else
		add_name_of_file(&name, cli, config);
	if (!directory || str_failed(&path) || str_failed(&name))
		failure_set(&f, CLI_SYSTEM, "out of memory");
	else if (name.len > 0)
		(void)saved_put_file(saved_run_dir(cli), name.data, path.data, directory, &f);
	if (f.exit_code)
		mention_unsaved(cli, &f);
	else if (*cli->started)
		mention_elsewhere(cli, cli->started);
	mem_free(directory);
	str_free(&path);
	str_free(&name);
}

static bool
is_adhoc(const struct instance *in)
{
	return json_is_true(json_object_get(client_hello(in->client), "adhoc"));
}

void
savedverb_keep_running(const struct cli *cli, const struct instance *in, bool is_new)
{
	struct failure f = {0};
	struct str path = {0};
	struct saved old;
	int r = saved_load(saved_run_dir(cli), in->name, &old);

	saved_done(&old);
	if (!is_adhoc(in) || (r == 0 && !is_new))
		return;
	str_addf(&path, "%s/%s.conf", in->run_dir, in->name);
	if (saved_put_copy(saved_run_dir(cli), in->name, str_text(&path), &f) == -1)
		mention_unsaved(cli, &f);
	str_free(&path);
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

/* Saves the instance whose file in run_dir is called file, if its master runs. */
static void
keep_if_it_runs(const struct cli *cli, const char *run_dir, const char *file)
{
	struct failure f = {0};
	struct cli of_one = *cli;
	struct instance in;
	char name[64];

	if (!word_ends(file, ".conf"))
		return;
	(void)snprintf(name, sizeof(name), "%.*s", (int)(strlen(file) - 5), file);
	if (!name_is_valid(name) || !rundir_is_served(run_dir, name))
		return;
	of_one.instance_name = name;
	if (instance_pick(cli_scope(&of_one), NULL, &in, &f) == 0) {
		savedverb_keep_running(cli, &in, false);
		instance_done(&in);
	}
	failure_done(&f);
}

void
savedverb_keep_all(const struct cli *cli)
{
	for (size_t i = 0; i < cli->places.own; i++) {
		const char *run_dir = cli->places.at[i];
		DIR *dir = rundir_is_foreign(run_dir) ? NULL : opendir(run_dir);
		const struct dirent *entry;

		while (dir && (entry = readdir(dir))) {
			keep_if_it_runs(cli, run_dir, entry->d_name);
			keep_if_killed(cli, run_dir, entry->d_name);
		}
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
		failure_set(f, CLI_NO_MASTER,
		    "%s runs in a run directory of its own: add --run-dir %s", s->name,
		    s->file_run_dir);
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
		cli_hint(cli, "`brood delete %s` forgets it", s->name);
		return code;
	}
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

static int
say_stopped(const struct cli *cli, const struct saved *s)
{
	json_t *doc;

	if (!cli->json) {
		printf("%s: does not run\n", s->name);
		return CLI_OK;
	}
	doc = json_pack("{s:s}", "message", "does not run");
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

/* While the machine boots an address may come late, and so may a database that the program needs. */
static int
start_one(struct cli *cli, const struct saved *s)
{
	uint64_t deadline;
	int code;

	if (savedverb_is_served(cli, s)) {
		if (!cli->json)
			printf("%s: runs already\n", s->name);
		return CLI_OK;
	}
	if (!cli->timeout_ms)
		cli->timeout_ms = START_ALL_MS;
	deadline = cli_deadline_us(cli, 0);
	while ((code = start_saved(cli, s, true)) == BROODD_CANNOT_CREATE &&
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
	    "nothing is enabled: `brood enable` lets all that was started start at boot");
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
	    cli, savedverb_is_served, shutdown_one, "nothing runs that `brood start` made");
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
		printf("; its log stays: ");
		term_put(stdout, log);
	}
	(void)putchar('\n');
	mem_free(log);
}

/* cli->instance: its master, if it runs. s: as in forget(). */
static int
delete_instance(struct cli *cli, const char *name, const struct saved *s)
{
	int code = cli->instance.client ? cmd_shutdown(cli) : CLI_OK;
	json_t *doc;

	if (code == CLI_OK)
		code = forget(cli, name, s);
	if (code != CLI_OK)
		return code;
	if (!cli->json) {
		print_deleted(name);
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
		cli_hint(cli, "take [app:%s] out of the file, then `brood reload -i %s` ends it",
		    app, name);
	cli_hint(cli, "`brood delete -i %s` ends the whole instance; the file stays", name);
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
		cli_hint(cli, "`brood ls` lists what there is");
		return CLI_USAGE;
	}
	if (saved_list_scan(cli, &l, &f) == 0)
		s = savedverb_find(cli, &l);
	failure_done(&f);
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
		code = cli_fail(
		    cli, CLI_FAILED, "there is no \"%s\": `brood ls` lists what there is", name);
	else if (found && !is_adhoc(&cli->instance) && (cli->args_len > 0 || !s))
		code = refuse_file(cli, name);
	else
		code = delete_instance(cli, s ? s->name : cli->instance.name, s);
	saved_list_done(&l);
	return code;
}
