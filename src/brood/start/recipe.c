/*
 * recipe: command line -> INI. Values go through two layers of reading on the other side: first
 * the file's own ($ and %, comments), then the splitting of a command into words. Each is undone
 * here in reverse. Nothing is validated: broodd does that, with one voice.
 */
#include "brood/start/recipe.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/fd.h"
#include "lib/util/lineiter.h"
#include "lib/util/quote.h"
#include "lib/util/units.h"
#include "lib/util/words.h"
#include "brood/start/gunicorn.h"
#include "brood/start/program.h"
#include "brood/verb.h"
#include "lib/proto/foreign.h"
#include "lib/linux/script.h"
#include "lib/cmdline/nodewords.h"
#include "lib/cmdline/unwrap.h"

#define FILE_MAX       (1024 * 1024)
#define LINE_BYTES_MAX (64 * 1024) /* what broodd takes */

/* In [env:APP], separates the caller's environment from the variables that outlast --update-env. */
#define GIVEN_MARK "# Set with -e:\n"

/* ${VAR} and %(slot) shall not be seen in what the caller typed. */
static void
add_doubled(struct str *out, const char *text, const char *chars)
{
	for (; *text; text++) {
		if (strchr(chars, *text))
			str_add_char(out, *text);
		str_add_char(out, *text);
	}
}

static void
add_word(struct str *out, const char *word)
{
	struct str quoted = {0};

	quote_add_word(&quoted, word);
	add_doubled(out, str_text(&quoted), "$%");
	out->failed |= str_failed(&quoted);
	str_free(&quoted);
}

static void
add_command(struct str *out, char *const *argv)
{
	str_add(out, "command =");
	for (; *argv; argv++) {
		str_add_char(out, ' ');
		add_word(out, *argv);
	}
	str_add_char(out, '\n');
}

bool
recipe_is_private_variable(const char *name, size_t len)
{
	static const char *const names[] = {"LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES",
	    "NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"};

	if ((len > 6 && memcmp(name, "BROOD_", 6) == 0) || foreign_is_variable(name, len))
		return true;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strlen(names[i]) == len && memcmp(name, names[i], len) == 0)
			return true;
	return false;
}

/* In a file a name ends at "=", and some first characters would make the line something else. */
static bool
is_writable_name(const char *name, size_t len)
{
	if (len == 0 || len > 1024 || strchr("#;[", name[0]))
		return false;
	for (size_t i = 0; i < len; i++)
		if (name[i] <= ' ' || name[i] >= 0x7F)
			return false;
	return true;
}

/* A value of [env:] is raw to the end of its line, or one word in double quotes: always that, so
 * that blanks at the ends and line breaks are kept. */
static void
add_env_value(struct str *out, const char *value)
{
	str_add_char(out, '"');
	while (*value) {
		size_t n = utf8_sequence(value, strlen(value));

		if (n > 1)
			str_add_n(out, value, n);
		else if (*value == '"' || *value == '\\')
			str_addf(out, "\\%c", *value);
		else if (*value == '$' || *value == '%')
			str_addf(out, "%c%c", *value, *value);
		else if (*value >= ' ' && *value < 0x7F)
			str_add_char(out, *value);
		else
			str_addf(out, "\\x%02x", (unsigned char)*value);
		value += n ? n : 1;
	}
	str_add_char(out, '"');
}

/* getenv() finds the first of a name that is there twice, and a file may have it only once. */
static bool
is_second(char *const *env, char *const *entry, size_t name_len)
{
	for (; env < entry; env++)
		if (strncmp(*env, *entry, name_len + 1) == 0)
			return true;
	return false;
}

/* The master sets these from the account of `user`, and [env:] would override that. */
static bool
is_account_variable(const char *entry)
{
	return word_begins(entry, "HOME=") || word_begins(entry, "USER=") ||
	       word_begins(entry, "LOGNAME=") || word_begins(entry, "SHELL=");
}

/* Appends NAME=VALUE as a line of [env:]. Returns false, appending nothing, if it cannot be written. */
static bool
add_variable(struct str *out, const char *entry)
{
	size_t len = strcspn(entry, "=");
	struct str line = {0};
	bool fits;

	if (!entry[len] || !is_writable_name(entry, len))
		return false;
	str_addf(&line, "%.*s = ", (int)len, entry);
	add_env_value(&line, entry + len + 1);
	fits = line.len <= LINE_BYTES_MAX;
	if (fits)
		str_addf(out, "%s\n", str_text(&line));
	out->failed |= str_failed(&line);
	str_free(&line);
	return fits;
}

/* Appends a line for each variable in env. Returns how many could not be written. */
static size_t
add_environ(struct str *out, char *const *env, bool has_user)
{
	size_t skipped = 0;

	for (char *const *e = env; *e; e++) {
		const char *eq = strchr(*e, '=');
		size_t len = eq ? (size_t)(eq - *e) : 0;

		if (eq && (recipe_is_private_variable(*e, len) || is_second(env, e, len)))
			continue;
		if (!has_user || !is_account_variable(*e))
			skipped += !add_variable(out, *e);
	}
	return skipped;
}

static bool
sets_user(const struct str *text)
{
	return strstr(str_text(text), "\nuser = ") != NULL;
}

size_t
recipe_add_env(struct str *out, const char *app, char *const *env)
{
	str_addf(out, "\n[env:%s]\n", app);
	return add_environ(out, env, sets_user(out));
}

static const char *
next_line(const char *text)
{
	text += strcspn(text, "\n");
	return text + (*text == '\n');
}

/* Appends the lines of [env:] in text, except for the variables that others defines. */
static void
add_unless_defined(struct str *out, const char *text, const struct str *others)
{
	for (; *text; text = next_line(text)) {
		const char *other = str_text(others);
		size_t len = strcspn(text, " \n") + 1;

		while (*other && strncmp(other, text, len) != 0)
			other = next_line(other);
		if (!*other)
			str_add_n(out, text, (size_t)(next_line(text) - text));
	}
}

/* Appends the lines for -e. If a name is repeated, the last value wins. */
static int
add_given(struct str *out, const struct recipe *r, struct failure *f)
{
	struct str line = {0};
	int result = 0;

	for (size_t i = r->variables_len; result == 0 && i-- > 0; str_reset(&line)) {
		const char *entry = r->variables[i];
		int len = (int)strcspn(entry, "=");

		if (!entry[len])
			result =
			    failure_set(f, CLI_USAGE, "-e expects NAME=VALUE, not \"%s\"", entry);
		else if (!add_variable(&line, entry))
			result = failure_set(f, CLI_USAGE,
			    "-e \"%.*s\": the name is not valid, or the value is over 64 KiB", len,
			    entry);
		add_unless_defined(out, str_text(&line), out);
		out->failed |= str_failed(&line);
	}
	str_free(&line);
	return result;
}

/* Appends [env:APP]. old: the lines of the section that it replaces, or "". */
static int
add_env_section(
    struct str *out, const struct recipe *r, const char *app, const char *old, struct failure *f)
{
	const char *mark = old;
	struct str given = {0}, inherited = {0};
	int result = add_given(&given, r, f);

	while (*mark && !word_begins(mark, GIVEN_MARK))
		mark = next_line(mark);
	add_unless_defined(&given, next_line(mark), &given);
	if (r->environ)
		(void)add_environ(&inherited, r->environ, sets_user(out));
	else
		str_add_n(&inherited, old, (size_t)(mark - old));
	str_addf(out, "\n[env:%s]\n", app);
	add_unless_defined(out, str_text(&inherited), &given);
	if (given.len > 0)
		str_addf(out, GIVEN_MARK "%s", str_text(&given));
	out->failed |= str_failed(&given) || str_failed(&inherited);
	str_free(&given);
	str_free(&inherited);
	return result;
}

/* The value that --set gives key, NULL = none. */
static const char *
find_set(const struct recipe *r, const char *key)
{
	size_t len = strlen(key);

	for (size_t i = 0; i < r->set_len; i++)
		if (strncmp(r->set[i], key, len) == 0 && r->set[i][len] == '=')
			return r->set[i] + len + 1;
	return NULL;
}

static bool
sets(const struct recipe *r, const char *key)
{
	return find_set(r, key) != NULL;
}

static int
read_script(const char *command, struct script *ret)
{
	char *path = strchr(command, '/') ? strdup(command) : program_find(command);
	int r = path ? script_read(path, ret) : -ENOENT;

	free(path);
	return r;
}

/* Programs of Node's say themselves where they listen (take = node). */
static bool
is_nodes(const struct recipe *r)
{
	const char *take = find_set(r, "take");
	struct script script;

	if (take && strcmp(take, "auto") != 0)
		return strcmp(take, "node") == 0;
	return nodewords_is_node(r->argv[0]) ||
	       (read_script(r->argv[0], &script) == 1 && nodewords_is_node(script.interpreter));
}

/* A value given by --set is in the language of the file, as if written there; but it is one
 * line: what else would be in it could open another section. */
static int
check_set(const char *set, struct failure *f)
{
	const char *eq = strchr(set, '=');
	const char *key = strncmp(set, "master.", 7) == 0 ? set + 7 : set;

	if (!eq || eq <= key || strspn(key, "abcdefghijklmnopqrstuvwxyz_") != (size_t)(eq - key))
		return failure_set(f, CLI_USAGE, "--set expects KEY=VALUE, not \"%s\"", set);
	if (strpbrk(set, "\r\n"))
		return failure_set(
		    f, CLI_USAGE, "--set %.*s: the value has a line break", (int)(eq - set), set);
	if (strncmp(set, "master.name=", 12) == 0)
		return failure_set(f, CLI_USAGE, "use -i to name the instance");
	if (strncmp(set, "command=", 8) == 0)
		return failure_set(f, CLI_USAGE, "put the command after --");
	return 0;
}

/* Returns what stands before a path that begins at the current directory, as in "log=file:my.log". Returns NULL
 * if the value is no such path. */
static const char *
relative_path_prefix(const char *key, const char *value)
{
	static const struct {
		const char *key, *prefix;
	} rows[] = {{"directory=", ""}, {"dotenv=", ""}, {"env_file=", ""}, {"log=", "file:"}};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		size_t len = strlen(rows[i].prefix);

		if (strncmp(key, rows[i].key, strlen(rows[i].key)) == 0 &&
		    strncmp(value, rows[i].prefix, len) == 0)
			return strchr("/$\"", value[len]) ? NULL : rows[i].prefix;
	}
	return NULL;
}

/* A path that the caller typed begins at the current directory. The file is elsewhere, and `brood start NAME` may
 * be called elsewhere, so the path is written as an absolute one. */
static void
add_sets(struct str *out, const struct recipe *r, bool master)
{
	for (size_t i = 0; i < r->set_len; i++) {
		const char *set = r->set[i], *value = strchr(set, '=') + 1, *prefix;
		bool is_master = strncmp(set, "master.", 7) == 0;

		if (is_master != master)
			continue;
		set += is_master ? 7 : 0;
		prefix = relative_path_prefix(set, value);
		str_addf(out, "%.*s = ", (int)(value - set - 1), set);
		if (prefix) {
			str_add(out, prefix);
			add_doubled(out, r->directory, "$");
			str_add_char(out, '/');
			value += strlen(prefix);
		}
		str_addf(out, "%s\n", value);
	}
}

static void
add_key(struct str *out, const char *key, const char *value)
{
	str_addf(out, "%s = ", key);
	add_doubled(out, value, "$");
	str_add_char(out, '\n');
}

/* Returns true if the master shall accept for the program's workers, as Node's own cluster would. */
static bool
wants_dispatch(const struct recipe *r)
{
	const char *policy = getenv("NODE_CLUSTER_SCHED_POLICY");

	return policy && strcmp(policy, "rr") == 0 && !sets(r, "balance") && !sets(r, "sockets") &&
	       is_nodes(r) && !follow_is_wrapper(r->argv[0]);
}

/* Adds the keys for the address and the number of workers. If the user gave none, the master finds
 * out from the program's behaviour: see brood-internals(7). */
static void
add_service(struct str *out, const struct recipe *r)
{
	const char *concurrency = getenv("WEB_CONCURRENCY");
	bool none = r->listen_len == 1 && strcmp(r->listen[0], "none") == 0;
	bool has_address = (r->listen_len > 0 && !none) || sets(r, "listen");
	bool nodes = !has_address && !none && is_nodes(r);

	for (size_t i = 0; i < r->listen_len; i++)
		add_key(out, "listen", r->listen[i]);
	if (!has_address && !none && !nodes && r->hello) {
		add_key(out, "listen", "127.0.0.1:8080");
		has_address = true;
	}
	if (wants_dispatch(r))
		add_key(out, "balance", "dispatch");
	if (has_address)
		return;
	if (!none && !nodes && !sets(r, "offer") &&
	    (sets(r, "take") || !gunicorn_names_address(r->argv)))
		add_key(out, "offer", "127.0.0.1:8080");
	if (!r->workers && !sets(r, "workers") && !(concurrency && *concurrency))
		add_key(out, "workers", none ? "1" : "detect");
	if (!sets(r, "handover"))
		add_key(out, "handover", "auto");
}

static void
add_health(struct str *out, const struct recipe *r, const char *key)
{
	if (sets(r, key))
		return;
	str_addf(out, "%s = http:%s", key, r->health[0] == '/' ? "" : "/");
	add_doubled(out, r->health, "$");
	str_add_char(out, '\n');
}

static void
add_env_file(struct str *out, const struct recipe *r)
{
	struct str path = {0};

	if (*r->env_file != '/')
		str_addf(&path, "%s/", r->directory);
	str_add(&path, r->env_file);
	add_key(out, "dotenv", str_text(&path));
	out->failed |= str_failed(&path);
	str_free(&path);
}

static void
add_app(struct str *out, const struct recipe *r)
{
	str_addf(out, "\n[app:%s]\n", r->app);
	add_command(out, r->argv);
	if (!sets(r, "directory"))
		add_key(out, "directory", r->directory);
	if (!sets(r, "inherit_env"))
		add_key(out, "inherit_env", r->inherit_env ? "yes" : "no");
	if (r->env_file)
		add_env_file(out, r);
	if (r->workers)
		add_key(out, "workers", r->workers);
	if (r->watch && !sets(r, "watch"))
		add_key(out, "watch", "auto");
	if (r->sandbox && !sets(r, "sandbox"))
		add_key(out, "sandbox", "yes");
	if (r->schedule && !sets(r, "schedule"))
		add_key(out, "schedule", r->schedule);
	if (r->health) {
		add_health(out, r, "ready");
		add_health(out, r, "probe");
	}
	add_service(out, r);
	add_sets(out, r, false);
}

static bool
ends_in_blank(const char *text)
{
	size_t len = strlen(text);

	return len > 0 && (text[len - 1] == ' ' || text[len - 1] == '\t');
}

int
recipe_add(struct str *out, const struct recipe *r, struct failure *f)
{
	for (size_t i = 0; i < r->set_len; i++)
		if (check_set(r->set[i], f) < 0)
			return -1;
	for (size_t i = 0; i < r->listen_len; i++)
		if (strpbrk(r->listen[i], "\r\n"))
			return failure_set(
			    f, CLI_USAGE, "an address must not contain a line break");
	if (strpbrk(r->directory, "\r\n") || ends_in_blank(r->directory))
		return failure_set(f, CLI_USAGE,
		    "the name of the current directory must not contain a line break or end in a space");
	if (r->workers &&
	    strspn(r->workers, "abcdefghijklmnopqrstuvwxyz0123456789*-+") != strlen(r->workers))
		return failure_set(
		    f, CLI_USAGE, "\"%s\" is not a valid number of workers", r->workers);
	if (r->schedule && strpbrk(r->schedule, "\r\n"))
		return failure_set(f, CLI_USAGE, "a schedule must not contain a line break");
	if (r->health && (strpbrk(r->health, "\r\n") || strstr(r->health, "://")))
		return failure_set(f, CLI_USAGE,
		    "--health takes a path such as /healthz; brood connects to each worker itself");
	if (r->env_file && (strpbrk(r->env_file, "\r\n") || ends_in_blank(r->env_file)))
		return failure_set(f, CLI_USAGE,
		    "--env-file: the path must not contain a line break or end in a space");
	str_addf(out, "# Made by %s.\n[master]\n", r->made_by);
	add_key(out, "name", r->instance);
	if (r->run_dir && !sets(r, "master.run_dir"))
		add_key(out, "run_dir", r->run_dir);
	if (r->watch && !sets(r, "master.exit_when"))
		add_key(out, "exit_when", "never");
	add_sets(out, r, true);
	add_app(out, r);
	if ((r->environ || r->variables_len > 0) && add_env_section(out, r, r->app, "", f) < 0)
		return -1;
	return str_failed(out) ? failure_set(f, CLI_SYSTEM, "out of memory") : 0;
}

void
recipe_name_from_command(const char *command, char *buf, size_t size)
{
	size_t len = 0;

	for (const char *p = path_base(command); *p && len + 1 < size && len < 48; p++) {
		char c[2] = {*p, '\0'};
		/* One character at a time: "." alone is not a valid name. */
		bool ok = *p == '.' || name_is_valid(c);
		char next = ok ? *p : '-';

		/* A run of foreign bytes (a letter in UTF-8 is several) is one dash. The name does not
		 * begin with one: "-ber" would be an option on the command line. */
		if (next == '-' && (len == 0 || (!ok && buf[len - 1] == '-')))
			continue;
		buf[len++] = next;
	}
	buf[len] = '\0';
	if (!name_is_valid(buf))
		(void)snprintf(buf, size, "app");
}

static int
conf_path(struct str *out, const char *run_dir, const char *instance, const char *suffix)
{
	str_addf(out, "%s/%s.conf%s", run_dir, instance, suffix);
	return str_failed(out) ? -ENOMEM : 0;
}

static int
write_file(const char *temp, const char *path, const struct str *text)
{
	int fd, r;

	/* A temporary file that was left behind is ours: the directory is. It is removed, not reused,
	 * so that nobody who has it open can read what comes now. */
	(void)unlink(temp);
	fd = open(temp, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	r = fd_write_all(fd, str_text(text), text->len);
	fd_close(&fd);
	if (r == 0 && rename(temp, path) < 0)
		r = -errno;
	if (r < 0)
		(void)unlink(temp);
	return r;
}

int
recipe_write(const char *run_dir, const char *instance, const struct str *text, struct failure *f)
{
	struct str path = {0}, temp = {0};
	char suffix[32];
	int r;

	(void)snprintf(suffix, sizeof(suffix), ".%ld", (long)getpid());
	r = conf_path(&path, run_dir, instance, "");
	if (r == 0)
		r = conf_path(&temp, run_dir, instance, suffix);
	if (r == 0)
		r = write_file(temp.data, path.data, text);
	if (r < 0)
		failure_set(f, r == -EACCES ? CLI_PERMISSION : CLI_SYSTEM, "%s: %s",
		    str_text(&path), strerror(-r));
	str_free(&path);
	str_free(&temp);
	return r < 0 ? -1 : 0;
}

static int
read_file(const char *path, struct str *ret)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
	struct stat st;
	char buf[8192];
	ssize_t n = 0;

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size > FILE_MAX) {
		fd_close(&fd);
		return -EINVAL;
	}
	while ((n = read(fd, buf, sizeof(buf))) > 0)
		str_add_n(ret, buf, (size_t)n);
	n = n < 0 ? -errno : 0;
	fd_close(&fd);
	return str_failed(ret) ? -ENOMEM : (int)n;
}

/* Copies the lines of [env:...] to env and the others to out, and fills app (49 bytes) from [app:...]. The file is of
 * our own making, so that this is no parser: a line that starts a section is just that. */
static void
split_off_env(struct str *out, struct str *env, const char *text, char app[49])
{
	bool skip = false;

	*app = '\0';
	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);) {
		if (*l.text == '[')
			skip = strncmp(l.text, "[env:", 5) == 0;
		if (l.len > 6 && l.len < 6 + 48 && strncmp(l.text, "[app:", 5) == 0)
			(void)snprintf(app, 49, "%.*s", (int)(l.len - 6), l.text + 5);
		if (!skip)
			str_add_n(out, l.text, l.len + l.has_newline);
		else if (*l.text != '[')
			str_add_n(env, l.text, l.len + l.has_newline);
	}
	/* The blank line that stood before the section goes, too, or each update adds one. */
	while (out->len > 1 && out->data[out->len - 1] == '\n' && out->data[out->len - 2] == '\n')
		out->data[--out->len] = '\0';
}

int
recipe_update_env(const struct recipe *recipe, struct failure *f)
{
	struct str path = {0}, old = {0}, env = {0}, fresh = {0};
	const char *instance = recipe->instance, *app = recipe->app;
	char found[49];
	int r = conf_path(&path, recipe->run_dir, instance, "");

	if (r == 0)
		r = read_file(path.data, &old);
	if (r == 0)
		split_off_env(&fresh, &env, str_text(&old), found);
	if (r == -ENOENT)
		failure_set(f, CLI_FAILED,
		    "cannot change the environment of %s, which was started by `brood run`",
		    instance);
	else if (r < 0)
		failure_set(f, CLI_SYSTEM, "%s: %s", str_text(&path), strerror(-r));
	else if (app && strcmp(app, found) != 0)
		r = failure_set(
		    f, CLI_USAGE, "%s has no app \"%s\", only \"%s\"", instance, app, found);
	else if ((r = add_env_section(&fresh, recipe, found, str_text(&env), f)) == 0)
		r = str_failed(&fresh) || str_failed(&env)
		        ? failure_set(f, CLI_SYSTEM, "out of memory")
		        : recipe_write(recipe->run_dir, instance, &fresh, f);
	str_free(&path);
	str_free(&old);
	str_free(&env);
	str_free(&fresh);
	return r < 0 ? -1 : 0;
}
