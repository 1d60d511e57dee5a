/*
 * bootcheck: has broodd read a saved instance twice, with the environment of the boot and with the
 * one it has now, and compares the results. broodd is the only parser of configuration files.
 */
#include "brood/commands/bootcheck.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "brood/cli.h"
#include "brood/start/saved.h"
#include "brood/start/served.h"
#include "brood/start/session.h"
#include "brood/start/startmaster.h"
#include "lib/client/capture.h"
#include "lib/linux/script.h"
#include "lib/spawn/spawn.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/quote.h"
#include "lib/util/units.h"

extern char **environ;

/* The same variables as in the unit and the crontab line, and those of a user's service manager. */
static void
enter_boot_environment(const struct saved *s)
{
	static const char *const names[] = {"PATH", "HOME", "USER", "LOGNAME", "XDG_RUNTIME_DIR"};
	char *state = rundir_state_default();
	const char *values[sizeof(names) / sizeof(*names)];
	size_t n = geteuid() == 0 ? 1 : sizeof(names) / sizeof(*names);
	static char *empty[] = {NULL};

	for (size_t i = 0; i < n; i++)
		values[i] = getenv(names[i]);
	environ = empty;
	for (size_t i = 0; i < n; i++)
		if (values[i])
			(void)setenv(names[i], values[i], 1);
	if (state)
		(void)setenv("BROOD_STATE_DIR", state, 1);
	if (s->run_dir)
		(void)setenv("BROOD_RUN_DIR", s->run_dir, 1);
	saved_set_variables(s);
	mem_free(state);
}

struct broodd_run {
	const struct saved *saved;
	const char *option;
	char **env; /* NULL for the environment at boot */
};

/* Runs in the child. */
static int
exec_broodd(const void *arg)
{
	const struct broodd_run *run = arg;
	const struct saved *s = run->saved;
	char *broodd = launch_find_broodd();
	const char *argv[] = {broodd, run->option, "-c", s->is_file ? s->command : s->path,
	    s->is_file ? NULL : "--adhoc", NULL};
	const char *directory = s->is_file && s->directory ? s->directory : "/";

	if (run->env)
		environ = run->env;
	else
		enter_boot_environment(s);
	if (chdir(directory) < 0) {
		(void)dprintf(STDOUT_FILENO, "%s: %s\n", directory, strerror(errno));
		return 1;
	}
	(void)setenv("PWD", directory, 1);
	if (broodd)
		(void)execv(broodd, (char *const *)argv);
	(void)dprintf(STDOUT_FILENO, "cannot execute broodd: %s\n", strerror(errno));
	return 1;
}

/* Appends both outputs of `broodd OPTION` to out. Returns true if it succeeded. */
static bool
run_broodd(const struct saved *s, const char *option, char **env, struct str *out)
{
	const struct broodd_run run = {s, option, env};
	const struct capture c = {
	    .run = exec_broodd, .arg = &run, .result = {CAPTURE_OUTPUT, out, 0}};
	int code = capture_run(&c);

	if (code < 0)
		str_addf(out, "cannot start a process: %s", strerror(-code));
	return code == 0;
}

/* Names the first key whose value differs. The values may be secrets. */
static void
compare_configurations(const char *boot, const char *now, struct str *problem)
{
	const char *section = "";

	while (*boot || *now) {
		size_t len = strcspn(now, "\n");
		const char *line = *now ? now : boot;

		if (*now == '[')
			section = now;
		if (len != strcspn(boot, "\n") || memcmp(boot, now, len) != 0) {
			str_addf(problem, "%.*s in %.*s depends on a variable from your shell",
			    (int)strcspn(line, " \n"), line, (int)strcspn(section, "\n"), section);
			return;
		}
		boot += len + (boot[len] == '\n');
		now += len + (now[len] == '\n');
	}
}

static void
add_mount_points(struct words *mounts, const char *path)
{
	char *at = realpath(path, NULL), *slash;
	struct stat st, parent;

	while (at && at[1] != '\0' && (slash = strrchr(at, '/')) && stat(at, &st) == 0) {
		*slash = '\0';
		if (stat(*at ? at : "/", &parent) == 0 && parent.st_dev != st.st_dev) {
			*slash = '/';
			if (mounts->len == 0 || !word_is(at, (const char *const *)mounts->items))
				words_add(mounts, at);
			*slash = '\0';
		}
		if (slash == at)
			break;
	}
	free(at);
}

static void
check_path(const char *path, struct boot_needs *needs, struct boot_report *r)
{
	struct statfs fs;

	if (!path || *path != '/' || access(path, F_OK) < 0)
		return;
	add_mount_points(&needs->mounts, path);
	if (session_owns(path) && r->problem.len == 0)
		str_addf(&r->problem, "%s is removed when you log out", path);
	else if (r->warning.len == 0 && statfs(path, &fs) == 0 && fs.f_type == TMPFS_MAGIC)
		str_addf(&r->warning, "%s is on a tmpfs, which is empty after a reboot", path);
}

/* Checks the file that runs under a name, and the interpreter that it names. If one of them is
 * missing at boot, the search continues along PATH and may silently find another version. */
static void
check_executable(const char *name, const char *directory, const char *list,
    struct boot_needs *needs, struct boot_report *r)
{
	struct script script;

	for (int depth = 0; depth < 2; depth++) {
		char *path = NULL;
		bool is_script;

		if (spawn_find(name, directory, list, &path) < 0)
			return;
		check_path(path, needs, r);
		if (!strchr(name, '/'))
			str_addf(&r->programs, "%s\n", path);
		is_script = script_read(path, &script) == 1;
		free(path);
		if (!is_script)
			return;
		name = script.interpreter;
	}
}

static void
check_program(const char *command, const char *directory, const char *list,
    struct boot_needs *needs, struct boot_report *r)
{
	char **words;
	size_t n, at;

	if (quote_split(command, &words, &n, &at) < 0)
		return;
	if (n > 0)
		check_executable(words[0], directory, list, needs, r);
	free(words);
}

static const char *
value_after(const char *line, const char *key)
{
	return word_begins(line, key) ? line + strlen(key) : NULL;
}

/* Goes through the lines of `broodd -T`, which it overwrites. Apps that name others in `after` stop
 * one at a time. */
static void
check_keys(const struct saved *s, char *text, struct boot_needs *needs, struct boot_report *r)
{
	const char *list = saved_get_variable(s, "PATH"), *value;
	uint64_t ms, longest_ms = 0, sum_ms = 0;
	bool is_ordered = false, in_app = false;
	char *line;

	while ((line = strsep(&text, "\n"))) {
		if (*line == '[')
			in_app = word_begins(line, "[app:");
		if (!in_app)
			continue;
		check_path(value_after(line, "directory = "), needs, r);
		if ((value = value_after(line, "command = ")))
			check_program(value, s->directory, list ? list : getenv("PATH"), needs, r);
		if ((value = value_after(line, "after = ")))
			is_ordered = is_ordered || strcmp(value, "none") != 0;
		if ((value = value_after(line, "stop_timeout = ")) &&
		    units_parse_duration_ms(value, &ms) == 0) {
			longest_ms = ms > longest_ms ? ms : longest_ms;
			sum_ms += ms;
		}
		if (strcmp(line, "inherit_env = yes") == 0 && r->warning.len == 0)
			str_add(&r->warning,
			    "inherit_env = yes does not provide your shell's variables at boot");
	}
	ms = is_ordered ? sum_ms : longest_ms;
	needs->stop_ms = ms > needs->stop_ms ? ms : needs->stop_ms;
}

/* Appends the first line of broodd's output that is not a warning. */
static void
add_first_error(struct str *problem, const char *text)
{
	while (word_begins(text, "warning: ") && strchr(text, '\n'))
		text = strchr(text, '\n') + 1;
	str_addf(problem, "%.*s", (int)strcspn(text, "\n"), *text ? text : "broodd failed");
}

void
bootcheck_run(
    const struct cli *cli, const struct saved *s, struct boot_needs *needs, struct boot_report *ret)
{
	struct str tested = {0}, boot = {0}, now = {0};
	struct words env = {0};
	char **current = served_get_environment(cli, s->name, &env) ? env.items : environ;

	if (s->fault)
		str_add(&ret->problem, s->fault);
	else if (!run_broodd(s, "-t", NULL, &tested))
		add_first_error(&ret->problem, str_text(&tested));
	/* A command that is not running has nothing to be compared with. */
	if (!s->fault && run_broodd(s, "--dump-secrets", NULL, &boot)) {
		if (ret->problem.len == 0 && (s->is_file || current != environ) &&
		    run_broodd(s, "--dump-secrets", current, &now))
			compare_configurations(str_text(&boot), str_text(&now), &ret->problem);
		check_keys(s, boot.data, needs, ret);
	}
	check_path(s->is_file ? s->command : NULL, needs, ret);
	check_path(s->directory, needs, ret);
	str_free(&tested);
	str_free(&boot);
	str_free(&now);
	words_free(&env);
}

void
bootcheck_report_done(struct boot_report *r)
{
	str_free(&r->problem);
	str_free(&r->warning);
	str_free(&r->programs);
}

/* The list of programs is the content of NAME.enabled, of which others only test the existence. */
static int
open_programs(const struct saved *s, int flags)
{
	struct str path = {0};
	int fd = -1;

	if (s->enabled && word_ends(s->path, ".conf"))
		str_addf(&path, "%.*s.enabled", (int)(strlen(s->path) - strlen(".conf")), s->path);
	if (path.len > 0 && !str_failed(&path))
		fd = open(path.data, flags | O_NOFOLLOW | O_CLOEXEC);
	str_free(&path);
	return fd;
}

void
bootcheck_note_programs(const struct saved *s, const struct str *programs)
{
	int fd = open_programs(s, O_WRONLY | O_TRUNC);

	if (fd >= 0 && fd_write_all(fd, str_text(programs), programs->len) == 0)
		(void)fsync(fd);
	fd_close(&fd);
}

bool
bootcheck_find_gone(const struct saved *s, struct str *ret)
{
	char text[16384], *end;
	int fd = open_programs(s, O_RDONLY);
	ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);

	fd_close(&fd);
	text[n > 0 ? n : 0] = '\0';
	for (char *line = text; (end = strchr(line, '\n')); line = end + 1) {
		*end = '\0';
		if (access(line, F_OK) < 0 && errno == ENOENT) {
			str_add(ret, line);
			return true;
		}
	}
	return false;
}
