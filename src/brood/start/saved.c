/*
 * saved: see the header. Several commands may write here at the same time: each file is replaced by
 * rename(), and none of them depends on the content of another.
 */
#include "brood/start/saved.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/array.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/fnv.h"
#include "lib/util/mem.h"
#include "lib/util/quote.h"
#include "lib/util/units.h"
#include "lib/util/words.h"
#include "brood/cli.h"
#include "brood/start/recipe.h"
#include "lib/rundir/rundir.h"

#define FILE_MAX  (1024 * 1024)
#define CONF      ".conf"
#define ENABLED   ".enabled"
#define INCLUDE   "include = "
#define STARTED   "# Started in "
#define VARIABLES "# Master environment:"

/* Variables that affect schedules, program lookup and configuration defaults. */
static const char *const master_variables[] = {
    "PATH", "TZ", "HOME", "USER", "LOGNAME", "LANG", "WEB_CONCURRENCY", NULL};

/* Appends the directory of the saved instances. 0 or -ENOMEM. */
static int
add_directory(struct str *out)
{
	char *state = rundir_state_default();

	if (state)
		str_addf(out, "%s/saved", state);
	mem_free(state);
	return !state || str_failed(out) ? -ENOMEM : 0;
}

/* Appends what the names of an instance's files have in common. */
static void
add_file_name(struct str *out, const char *run_dir, const char *name)
{
	str_add(out, name);
	if (run_dir)
		str_addf(out, "@%016llx",
		    (unsigned long long)fnv_add(FNV_BEGIN, run_dir, strlen(run_dir)));
}

/* Appends the path of an instance's files without their ending. */
static int
add_stem(struct str *out, const char *run_dir, const char *name)
{
	int r = add_directory(out);

	str_add_char(out, '/');
	add_file_name(out, run_dir, name);
	return r < 0 || str_failed(out) ? -ENOMEM : 0;
}

static int
out_of_memory(struct failure *f)
{
	return failure_set(f, CLI_SYSTEM, "out of memory");
}

static int
fail_at(struct failure *f, const char *path, int err)
{
	return failure_set(
	    f, err == EACCES ? CLI_PERMISSION : CLI_SYSTEM, "%s: %s", path, strerror(err));
}

/* ---- reading */

/* Reads a file that only its owner can have written. 0, or negative errno with e. */
static int
read_private(const char *path, struct str *ret, struct err *e)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
	struct stat st;
	char buf[8192];
	ssize_t n = -1;
	int r = 0;

	if (fd < 0 || fstat(fd, &st) < 0)
		r = err_set(e, -errno, "%s: %s", path, strerror(errno));
	else if (!S_ISREG(st.st_mode) || st.st_size > FILE_MAX)
		r = err_set(e, -EINVAL, "%s: was not written by brood", path);
	else if (st.st_uid != geteuid())
		r = err_set(e, -EPERM, "%s: belongs to uid %u", path, (unsigned)st.st_uid);
	else if (st.st_mode & (S_IWGRP | S_IWOTH))
		r = err_set(e, -EPERM, "%s: is writable by others; fix it with chmod go-w", path);
	while (r == 0 && (n = read(fd, buf, sizeof(buf))) > 0)
		str_add_n(ret, buf, (size_t)n);
	if (r == 0 && n < 0)
		r = err_set(e, -errno, "%s: %s", path, strerror(errno));
	fd_close(&fd);
	return r == 0 && str_failed(ret) ? err_set(e, -ENOMEM, "out of memory") : r;
}

/* Returns a copy of a value without what its writer did to it: the characters of doubled are
 * doubled, and a path in an include has a backslash before the characters of a pattern. */
static char *
copy_value(const char *text, size_t len, const char *doubled, bool is_pattern)
{
	struct str s = {0};

	for (size_t i = 0; i < len; i++) {
		if (is_pattern && text[i] == '\\' && i + 1 < len)
			i++;
		str_add_char(&s, text[i]);
		if (text[i] && strchr(doubled, text[i]) && i + 1 < len && text[i + 1] == text[i])
			i++;
	}
	str_add(&s, "");
	if (str_failed(&s))
		str_free(&s);
	return s.data;
}

/* Returns the value if the line begins with key, else NULL. */
static char *
value_of(const char *line, size_t len, const char *key, const char *doubled)
{
	size_t n = strlen(key);

	if (len <= n || memcmp(line, key, n) != 0)
		return NULL;
	return copy_value(line + n, len - n, doubled, strcmp(key, INCLUDE) == 0);
}

static void
replace(char **at, char *value)
{
	if (!value)
		return;
	mem_free(*at);
	*at = value;
}

/* Finds what the list shows. This is no parser for other texts than those that brood wrote: broodd
 * reads the whole when the instance starts. */
static void
understand(struct saved *s, const char *text)
{
	while (*text && !word_begins(text, "[env:")) {
		size_t len = strcspn(text, "\n");

		if (s->app) {
			replace(&s->command, value_of(text, len, "command = ", "$%"));
			replace(&s->directory, value_of(text, len, "directory = ", "$"));
		} else if (word_begins(text, "[app:"))
			replace(&s->app, value_of(text, len - 1, "[app:", ""));
		else {
			replace(&s->directory, value_of(text, len, STARTED, ""));
			replace(&s->run_dir, value_of(text, len, "run_dir = ", "$"));
			replace(&s->command, value_of(text, len, INCLUDE, "$"));
		}
		text += len;
		text += *text == '\n';
	}
	s->is_file = !s->app && s->command;
}

/* Adds the quoted words in the first line of text, each after prefix. */
static void
add_variables(struct saved *s, const char *prefix, const char *text, const char *doubled)
{
	char *line = copy_value(text, strcspn(text, "\n"), doubled, false), **words;
	struct str variable = {0};
	size_t n, at;

	if (line && quote_split(line, &words, &n, &at) == 0) {
		for (size_t i = 0; i < n; i++) {
			str_reset(&variable);
			str_addf(&variable, "%s%s", prefix, words[i]);
			words_add(&s->variables, str_text(&variable));
		}
		free(words);
	}
	str_free(&variable);
	mem_free(line);
}

/* A command saved by an earlier version has the variables only in its [env:] section. */
static void
find_variables(struct saved *s, const char *text)
{
	const char *line = strstr(text, "\n" VARIABLES), *section = strstr(text, "\n[env:");
	char key[32];

	s->has_variables = line || section;
	if (line)
		add_variables(s, "", line + strlen("\n" VARIABLES), "");
	for (const char *const *name = master_variables; !line && section && *name; name++) {
		const char *found;

		(void)snprintf(key, sizeof(key), "\n%s = ", *name);
		found = strstr(section, key);
		(void)snprintf(key, sizeof(key), "%s=", *name);
		if (found)
			add_variables(s, key, strchr(found, '=') + 1, "$%");
	}
}

static const char *
find_value(char *const *env, const char *name)
{
	for (; env && *env; env++)
		if (word_begins(*env, name) && (*env)[strlen(name)] == '=')
			return *env + strlen(name) + 1;
	return NULL;
}

const char *
saved_get_variable(const struct saved *s, const char *name)
{
	return find_value(s->variables.items, name);
}

void
saved_set_variables(const struct saved *s)
{
	for (const char *const *name = master_variables; s->has_variables && *name; name++) {
		const char *value = saved_get_variable(s, *name);

		if (value)
			(void)setenv(*name, value, 1);
		else if (strcmp(*name, "TZ") == 0 || strcmp(*name, "WEB_CONCURRENCY") == 0)
			(void)unsetenv(*name); /* their absence is a setting, too */
	}
}

/* Finds the run directory that the configuration file names. A value with variables is left to broodd. */
static void
find_run_dir(struct saved *s)
{
	static const char key[] = "run_dir";
	FILE *f = fopen(s->command, "re");
	char *line = NULL;
	size_t size = 0;

	while (f && !s->file_run_dir && getline(&line, &size, f) > 0) {
		char *value = line + strspn(line, " \t");

		if (!word_begins(value, key))
			continue;
		value += strlen(key);
		value += strspn(value, " \t");
		if (*value++ != '=')
			continue;
		value += strspn(value, " \t");
		value[strcspn(value, "\r\n")] = '\0';
		if (*value == '/' && !strpbrk(value, "$ \t"))
			s->file_run_dir = mem_strdup(value);
	}
	free(line);
	if (f)
		(void)fclose(f);
}

/* Fills in what the file says. A file that cannot be used sets s->fault. */
static void
look_into(struct saved *s)
{
	struct str text = {0};
	struct err e = {0};

	if (read_private(s->path, &text, &e) == 0) {
		understand(s, str_text(&text));
		find_variables(s, str_text(&text));
		if (!s->command)
			(void)err_set(&e, -EINVAL, "%s: is damaged: it names no program", s->path);
		else if (s->is_file && access(s->command, R_OK) < 0)
			(void)err_set(&e, -errno, "%s: %s", s->command, strerror(errno));
		else if (s->is_file)
			find_run_dir(s);
	}
	s->fault = *e.text ? mem_strdup(e.text) : NULL;
	str_free(&text);
}

void
saved_done(struct saved *s)
{
	mem_free(s->name);
	mem_free(s->app);
	mem_free(s->command);
	mem_free(s->directory);
	mem_free(s->run_dir);
	mem_free(s->file_run_dir);
	mem_free(s->fault);
	words_free(&s->variables);
	mem_free(s->path);
	*s = (struct saved){0};
}

void
saved_list_done(struct saved_list *l)
{
	for (size_t i = 0; i < l->len; i++)
		saved_done(&l->items[i]);
	mem_free(l->items);
	*l = (struct saved_list){0};
}

/* Appends the path of the other file of the instance. */
static int
add_marker(struct str *out, const struct saved *s)
{
	str_addf(out, "%.*s" ENABLED, (int)(strlen(s->path) - strlen(CONF)), s->path);
	return str_failed(out) ? -ENOMEM : 0;
}

/* Fills ret, whose file is path, which this function takes. 0 or -ENOMEM. */
static int
load(struct str *path, const char *name, struct saved *ret)
{
	struct str marker = {0};

	*ret = (struct saved){.name = mem_strdup(name), .path = path->data};
	if (!ret->name || str_failed(path) || add_marker(&marker, ret) < 0) {
		saved_done(ret);
		str_free(&marker);
		return -ENOMEM;
	}
	ret->enabled = access(marker.data, F_OK) == 0;
	str_free(&marker);
	look_into(ret);
	return 0;
}

int
saved_load(const char *run_dir, const char *name, struct saved *ret)
{
	struct str path = {0};
	struct stat st;
	int r = add_stem(&path, run_dir, name);

	*ret = (struct saved){0};
	str_add(&path, CONF);
	if (r < 0 || str_failed(&path))
		r = -ENOMEM;
	else if (lstat(path.data, &st) < 0)
		r = -ENOENT;
	if (r == 0)
		return load(&path, name, ret);
	str_free(&path);
	return r;
}

static bool
has_file(const char *run_dir, const char *name, const char *suffix)
{
	struct str path = {0};
	bool found = add_stem(&path, run_dir, name) == 0;

	str_add(&path, suffix);
	found = found && access(str_text(&path), F_OK) == 0;
	str_free(&path);
	return found;
}

enum saved_boot
saved_get_boot(const char *run_dir, const char *name)
{
	if (!has_file(run_dir, name, CONF))
		return SAVED_NOT;
	return has_file(run_dir, name, ENABLED) ? SAVED_ENABLED : SAVED_DISABLED;
}

/* Says which of the saved instances are read. */
struct choice {
	bool any_run_dir;
	const char *run_dir; /* that the user named; NULL: none. Only without any_run_dir */
	const struct rundir_places *places; /* to look for unsaved instances in; NULL: none */
	saved_known_fn is_known; /* leaves out those for which it returns true; NULL: none */
	const void *arg;
};

/* Returns true if an instance is to be read. Its run directory shows in the name of the file, since a
 * configuration file need not say its run_dir. */
static bool
is_chosen(const struct choice *c, const char *file, const char *name)
{
	struct str wanted = {0};
	bool chosen = true;

	if (!c->any_run_dir) {
		add_file_name(&wanted, c->run_dir, name);
		str_add(&wanted, CONF);
		chosen = strcmp(str_text(&wanted), file) == 0;
		str_free(&wanted);
	}
	return chosen && !(c->is_known && c->is_known(c->arg, name));
}

static bool
has_name(const struct saved_list *l, const char *name)
{
	for (size_t i = 0; i < l->len; i++)
		if (strcmp(l->items[i].name, name) == 0)
			return true;
	return false;
}

bool
saved_is_text_of_killed(const char *run_dir, const char *file, char name[64])
{
	size_t len = strlen(file);

	if (!word_ends(file, CONF) || len - strlen(CONF) >= 64)
		return false;
	(void)snprintf(name, 64, "%.*s", (int)(len - strlen(CONF)), file);
	return name_is_valid(name) && rundir_has_socket(run_dir, name) &&
	       !rundir_is_served(run_dir, name);
}

/* "web.conf" and "web@0123456789abcdef.conf" are of the instance web. Other files are skipped. 0 or
 * -ENOMEM. */
static int
add_entry(struct saved_list *l, const struct choice *c, const char *dir, const char *file)
{
	size_t len = strlen(file), name_len = strcspn(file, "@");
	struct str path = {0};
	char name[64];

	if (!word_ends(file, CONF))
		return 0;
	if (name_len == len)
		name_len -= strlen(CONF);
	(void)snprintf(name, sizeof(name), "%.*s", (int)name_len, file);
	if (name_len >= sizeof(name) || !name_is_valid(name) || !is_chosen(c, file, name))
		return 0;
	if (ARRAY_RESIZE(l->items, l->len + 1) < 0)
		return -ENOMEM;
	str_addf(&path, "%s/%s", dir, file);
	if (load(&path, name, &l->items[l->len]) < 0)
		return -ENOMEM;
	l->len++;
	return 0;
}

/* Adds the instances in a run directory whose masters were killed, and whose text is only there: the first released
 * version saved nothing. 0 or -ENOMEM. */
static int
add_unsaved(struct saved_list *l, const struct choice *c, const char *run_dir)
{
	DIR *dir = rundir_is_foreign(run_dir) ? NULL : opendir(run_dir);
	const struct dirent *entry;
	char name[64];
	int r = 0;

	while (r == 0 && dir && (entry = readdir(dir))) {
		struct str path = {0};

		if (!saved_is_text_of_killed(run_dir, entry->d_name, name) ||
		    (c->is_known && c->is_known(c->arg, name)) || has_name(l, name))
			continue;
		r = ARRAY_RESIZE(l->items, l->len + 1);
		if (r < 0)
			break;
		str_addf(&path, "%s/%s", run_dir, entry->d_name);
		r = load(&path, name, &l->items[l->len]);
		l->len += r == 0;
	}
	if (dir)
		(void)closedir(dir);
	return r;
}

static int
by_name(const void *a, const void *b)
{
	const struct saved *x = a, *y = b;
	int r = strcmp(x->name, y->name);

	return r ? r : strcmp(x->path, y->path);
}

static int
read_chosen(const struct choice *c, struct saved_list *ret, struct failure *f)
{
	struct str path = {0};
	struct dirent *entry;
	struct stat st;
	int r = add_directory(&path);
	DIR *dir = r == 0 ? opendir(path.data) : NULL;

	*ret = (struct saved_list){0};
	if (r == 0 && !dir && errno != ENOENT && errno != ENOTDIR)
		r = fail_at(f, path.data, errno);
	else if (dir && fstat(dirfd(dir), &st) == 0 && st.st_uid != geteuid())
		r = failure_set(
		    f, CLI_PERMISSION, "%s: belongs to uid %u", path.data, (unsigned)st.st_uid);
	while (r == 0 && dir && (entry = readdir(dir)))
		r = add_entry(ret, c, path.data, entry->d_name);
	for (size_t i = 0; r == 0 && c->places && i < c->places->own; i++)
		r = add_unsaved(ret, c, c->places->at[i]);
	if (r == -ENOMEM)
		r = out_of_memory(f);
	if (dir)
		(void)closedir(dir);
	str_free(&path);
	if (r < 0)
		saved_list_done(ret);
	else if (ret->len > 1)
		qsort(ret->items, ret->len, sizeof(*ret->items), by_name);
	return r < 0 ? -1 : 0;
}

const char *
saved_run_dir(const struct cli *cli)
{
	return cli->places.is_given ? cli->places.at[0] : NULL;
}

int
saved_list_read(struct saved_list *ret, struct failure *f)
{
	return read_chosen(&(struct choice){.any_run_dir = true}, ret, f);
}

int
saved_list_scan(const struct cli *cli, struct saved_list *ret, struct failure *f)
{
	return saved_list_scan_others(cli, NULL, NULL, ret, f);
}

int
saved_list_scan_others(const struct cli *cli, saved_known_fn is_known, const void *arg,
    struct saved_list *ret, struct failure *f)
{
	const struct choice c = {.run_dir = saved_run_dir(cli),
	    .places = &cli->places,
	    .is_known = is_known,
	    .arg = arg};

	return read_chosen(&c, ret, f);
}

struct saved *
saved_list_find(const struct saved_list *l, const char *name)
{
	struct saved *found = NULL;
	size_t n = 0;

	for (size_t i = 0; i < l->len; i++)
		if (strcmp(l->items[i].name, name) == 0)
			return &l->items[i];
	for (size_t i = 0; i < l->len; i++)
		if (l->items[i].app && strcmp(l->items[i].app, name) == 0) {
			found = &l->items[i];
			n++;
		}
	return n == 1 ? found : NULL;
}

/* ---- writing */

/* Makes the directory, and the names of the file and of the one that becomes it. */
static int
prepare(
    const char *run_dir, const char *name, struct str *path, struct str *temp, struct failure *f)
{
	struct str dir = {0};
	struct err e = {0};
	char *state = rundir_state_default();
	int r = state ? rundir_make(state, 0700, &e) : -ENOMEM;

	if (r == 0)
		r = add_directory(&dir);
	if (r == 0)
		r = rundir_make(dir.data, 0700, &e);
	if (r == 0)
		r = add_stem(path, run_dir, name);
	str_add(path, CONF);
	str_addf(temp, "%s.%ld", str_text(path), (long)getpid());
	if (r < 0 && *e.text)
		failure_set(
		    f, r == -EACCES || r == -EPERM ? CLI_PERMISSION : CLI_SYSTEM, "%s", e.text);
	else if (r < 0 || str_failed(path) || str_failed(temp))
		r = out_of_memory(f);
	mem_free(state);
	str_free(&dir);
	return r < 0 ? -1 : 0;
}

/* The text reaches the disk before the file gets its name: a power failure leaves the old file or
 * the new one. */
static int
write_durably(const char *temp, const struct str *text)
{
	int fd, r;

	(void)unlink(temp);
	fd = open(temp, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	r = fd_write_all(fd, str_text(text), text->len);
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	fd_close(&fd);
	return r;
}

/* Removes what writers of the file have left that were killed before they gave it its name. The environment is in
 * it. */
static void
remove_leftovers(const char *path)
{
	const char *name = path_base(path);
	size_t len = strlen(name);
	struct str directory = {0};
	const struct dirent *entry;
	uint64_t pid;
	DIR *dir;

	str_add_n(&directory, path, (size_t)(name - path));
	dir = opendir(str_text(&directory));
	while (dir && (entry = readdir(dir)))
		if (word_begins(entry->d_name, name) && entry->d_name[len] == '.' &&
		    units_parse_uint(entry->d_name + len + 1, INT32_MAX, &pid) == 0 &&
		    kill((pid_t)pid, 0) < 0 && errno == ESRCH)
			(void)unlinkat(dirfd(dir), entry->d_name, 0);
	if (dir)
		(void)closedir(dir);
	str_free(&directory);
}

/* Makes a rename() or a new file in the directory of path survive a power failure. */
static int
sync_directory(const char *path)
{
	char *dir = mem_strndup(path, (size_t)(path_base(path) - path));
	int fd = dir ? open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	int r = fd < 0 || (fsync(fd) < 0 && errno != EINVAL) ? -errno : 0;

	fd_close(&fd);
	mem_free(dir);
	return r;
}

static bool
has_text(const char *path, const struct str *text)
{
	struct str old = {0};
	struct err e = {0};
	bool same =
	    read_private(path, &old, &e) == 0 && strcmp(str_text(&old), str_text(text)) == 0;

	str_free(&old);
	return same;
}

void
saved_add_variables(struct str *out, const char *text, char *const *env)
{
	const char *old = strstr(text, "\n" VARIABLES);
	const char *end = old ? old : text + strcspn(text, "\n");

	if (!env) {
		str_add(out, text);
		return;
	}
	str_add_n(out, text, (size_t)(end - text));
	str_add(out, "\n" VARIABLES);
	for (const char *const *name = master_variables; *name; name++) {
		const char *value = find_value(env, *name);

		if (value) {
			str_addf(out, " %s=", *name);
			quote_add_word(out, value);
		}
	}
	str_add(out, old ? old + 1 + strcspn(old + 1, "\n") : end);
}

int
saved_put(const char *run_dir, const char *name, const struct str *text, struct failure *f)
{
	struct str path = {0}, temp = {0};
	int r = prepare(run_dir, name, &path, &temp, f);

	if (r == 0 && text->len > FILE_MAX) {
		r = fail_at(f, path.data, EFBIG);
	} else if (r == 0 && !has_text(path.data, text)) {
		remove_leftovers(path.data);
		r = write_durably(temp.data, text);
		if (r == 0 && rename(temp.data, path.data) < 0)
			r = -errno;
		if (r == 0)
			r = sync_directory(path.data);
		if (r < 0) {
			(void)unlink(temp.data);
			r = fail_at(f, path.data, -r);
		}
	}
	str_free(&path);
	str_free(&temp);
	return r;
}

/* Writes text so that broodd takes none of its characters for an expansion, or for one of glob(7). */
static void
add_literal(struct str *out, const char *text, bool is_pattern)
{
	for (; *text; text++) {
		if (is_pattern && strchr("*?[\\", *text))
			str_add_char(out, '\\');
		str_add(out, *text == '$' ? "$" : "");
		str_add_char(out, *text);
	}
	str_add_char(out, '\n');
}

static bool
is_line(const char *path)
{
	return *path && !strpbrk(path, "\r\n") && !words_is_blank(path[strlen(path) - 1]);
}

int
saved_put_file(const char *run_dir, const char *name, const char *file, const char *directory,
    char *const *env, struct failure *f)
{
	struct str text = {0};
	int r;

	if (!is_line(file) || !is_line(directory))
		return failure_set(
		    f, CLI_USAGE, "a path contains a line break or ends with a space");
	saved_add_variables(&text, "# Made by brood start -c.\n", env);
	str_addf(&text, STARTED "%s\n" INCLUDE, directory);
	add_literal(&text, file, true);
	if (run_dir) {
		str_add(&text, "[master]\nrun_dir = ");
		add_literal(&text, run_dir, false);
	}
	r = str_failed(&text) ? out_of_memory(f) : saved_put(run_dir, name, &text, f);
	str_free(&text);
	return r;
}

int
saved_read_file(const char *path, struct str *ret, struct failure *f)
{
	struct err e = {0};
	int r = read_private(path, ret, &e);

	return r == 0 || r == -ENOENT ? r : failure_set(f, CLI_SYSTEM, "%s", e.text);
}

int
saved_put_copy(const char *run_dir, const char *name, const char *path, struct failure *f)
{
	struct str text = {0};
	int r = saved_read_file(path, &text, f);

	if (r == 0)
		r = saved_put(run_dir, name, &text, f);
	str_free(&text);
	return r;
}

int
saved_get(const struct saved *s, struct str *ret, struct failure *f)
{
	struct err e = {0};
	int r = read_private(s->path, ret, &e);

	if (r < 0)
		return failure_set(
		    f, r == -EPERM || r == -EACCES ? CLI_PERMISSION : CLI_FAILED, "%s", e.text);
	return 0;
}

int
saved_enable(struct saved *s, bool on, struct failure *f)
{
	struct str marker = {0};
	int r = add_marker(&marker, s), fd;

	if (r < 0)
		r = out_of_memory(f);
	else if (on) {
		fd = open(marker.data, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
		r = fd < 0 ? fail_at(f, marker.data, errno) : 0;
		fd_close(&fd);
		if (r == 0 && (r = sync_directory(marker.data)) < 0)
			r = fail_at(f, marker.data, -r);
	} else if (unlink(marker.data) < 0 && errno != ENOENT)
		r = fail_at(f, marker.data, errno);
	if (r == 0)
		s->enabled = on;
	str_free(&marker);
	return r;
}

int
saved_forget(const struct saved *s, struct failure *f)
{
	struct saved copy = *s;

	/* The next instance with this name must not find itself enabled. */
	if (saved_enable(&copy, false, f) < 0)
		return -1;
	remove_leftovers(s->path);
	return unlink(s->path) < 0 && errno != ENOENT ? fail_at(f, s->path, errno) : 0;
}
