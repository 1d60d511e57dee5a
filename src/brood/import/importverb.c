/*
 * importverb: the verb. It reads the file, asks the machine what importers want to know, and writes the
 * brood.conf and the notes. What the file means is the importers' business.
 */
#include "brood/import/import.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cwd.h"
#include "lib/format/dotenv.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/replace.h"
#include "brood/cli.h"
#include "brood/commands.h"
#include "lib/linux/landlock.h"
#include "brood/import/import_node.h"
#include "lib/cmdline/filesystem.h"

#define NODE_MS 10000 /* that node may take, without --timeout */

enum format { FORMAT_PM2, FORMAT_PROCFILE, FORMAT_SUPERVISORD, FORMAT_SYSTEMD, FORMAT_CRONTAB, FORMAT_MAX };

static const char *const formats[FORMAT_MAX] = {[FORMAT_PM2] = "pm2",
    [FORMAT_PROCFILE] = "Procfile",
    [FORMAT_SUPERVISORD] = "supervisord",
    [FORMAT_SYSTEMD] = "systemd",
    [FORMAT_CRONTAB] = "crontab"};

struct job {
	const struct cli *cli;
	enum format format;
	const char *file; /* as given, or "standard input" */
	bool is_piped; /* the file was given as "-" */
	size_t first; /* systemd: the first file in cli->args */
	struct str names; /* systemd: all files, for the head of the result */
	char *path, *directory; /* absolute */
	struct import im;
	struct str source; /* of a file that node evaluated */
	struct str config;
};

/* --- the machine --------------------------------------------------------------------------- */

static int
read_to_end(int fd, struct str *ret)
{
	char buf[16384];
	ssize_t n;

	while ((n = read(fd, buf, sizeof(buf))) > 0) {
		str_add_n(ret, buf, (size_t)n);
		if (str_failed(ret))
			return -ENOMEM;
		if (ret->len > IMPORT_FILE_MAX)
			return -EFBIG;
	}
	return n < 0 ? -errno : 0;
}

static int
read_file(const char *path, struct str *ret)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), r;
	struct stat st;

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) < 0)
		r = -errno;
	else if (!S_ISREG(st.st_mode))
		r = S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
	else
		r = read_to_end(fd, ret);
	fd_close(&fd);
	return r;
}

static int
world_read(void *arg, const char *path, struct str *ret)
{
	(void)arg;
	return read_file(path, ret);
}

static enum path_kind
world_kind(void *arg, const char *path)
{
	enum file_kind kind = files_kind(&files_of_system, path, NULL);
	char head[1024];
	struct stat st;
	ssize_t n = 0;
	int fd;

	(void)arg;
	if (kind == FILE_NONE)
		return PATH_NONE;
	if (kind == FILE_NODE)
		return PATH_NODE;
	if (kind == FILE_OTHER)
		return stat(path, &st) == 0 && S_ISDIR(st.st_mode) ? PATH_DIRECTORY : PATH_TEXT;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd >= 0)
		n = read(fd, head, sizeof(head));
	fd_close(&fd);
	return n > 0 && memchr(head, '\0', (size_t)n) ? PATH_BINARY : PATH_TEXT;
}

static char *
world_real(void *arg, const char *path)
{
	(void)arg;
	return files_real(&files_of_system, "", path);
}

static const char *
world_variable(void *arg, const char *name)
{
	(void)arg;
	return getenv(name);
}

static void
world_glob(void *arg, const char *pattern, struct words *ret)
{
	glob_t g = {0};

	(void)arg;
	if (glob(pattern, 0, NULL, &g) == 0)
		for (size_t i = 0; i < g.gl_pathc; i++)
			words_add(ret, g.gl_pathv[i]);
	globfree(&g);
}

/* Root in a container often lacks CAP_SYS_ADMIN. */
static bool
is_restricted(void)
{
	return geteuid() != 0 || prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN) != 1;
}

/* --- reading ------------------------------------------------------------------------------- */

/* Units are looked for from the current directory on. */
static int
locate_units(struct job *j)
{
	j->directory = cwd_as_named(getenv("PWD"));
	for (size_t i = j->first; i < j->cli->args_len; i++)
		str_addf(&j->names, "%s%s", i > j->first ? " " : "", j->cli->args[i]);
	if (j->directory && !str_failed(&j->names))
		return CLI_OK;
	return cli_fail(j->cli, CLI_SYSTEM, "out of memory, or no current directory");
}

/* Absolute, by the links as they are: what is beside the file is found where the user put it. */
static int
locate(struct job *j)
{
	char *cwd, *slash;

	if (j->format == FORMAT_SYSTEMD)
		return locate_units(j);
	cwd = cwd_as_named(getenv("PWD"));
	j->path = cwd ? import_path(cwd, j->file) : NULL;
	mem_free(cwd);
	j->directory = j->path ? mem_strdup(j->path) : NULL;
	if (!j->directory)
		return cli_fail(
		    j->cli, CLI_SYSTEM, "%s: out of memory, or no current directory", j->file);
	slash = strrchr(j->directory, '/');
	slash[slash == j->directory] = '\0';
	return CLI_OK;
}

static bool
ends_in(const char *text, const char *end)
{
	size_t len = strlen(text), n = strlen(end);

	return len > n && strcasecmp(text + len - n, end) == 0;
}

/* Turns the line ends of old Macs, a lone "\r", into "\n". Otherwise the whole file would be one
 * line, and perhaps a comment. */
static void
mend_breaks(struct str *text)
{
	if (text->len > 0 && !memchr(text->data, '\n', text->len))
		for (char *at = text->data; (at = strchr(at, '\r'));)
			*at = '\n';
}

static int
read_text(struct job *j, struct str *ret)
{
	int r = j->is_piped ? read_to_end(STDIN_FILENO, ret) : read_file(j->path, ret);
	const char *wide = r == 0 ? text_wide_encoding(str_text(ret), ret->len) : NULL;

	if (wide)
		return cli_fail(
		    j->cli, CLI_CONFIG, "%s: is encoded in %s; save it as UTF-8", j->file, wide);
	if (r == 0) {
		mend_breaks(ret);
		return CLI_OK;
	}
	if (r == -EFBIG)
		return cli_fail(j->cli, CLI_CONFIG, "%s: is larger than 1 MiB", j->file);
	return cli_fail(j->cli, r == -EACCES ? CLI_PERMISSION : CLI_FAILED, "%s: %s", j->file,
	    r == -EINVAL ? "is not a regular file" : strerror(-r));
}

static int
refuse(struct job *j, int r, const struct err *e)
{
	if (r == -ENOMEM)
		return cli_fail(j->cli, CLI_SYSTEM, "out of memory");
	return cli_fail(j->cli, CLI_CONFIG, "%s", e->text);
}

static int
read_pm2(struct job *j, json_t **ret)
{
	bool yaml = ends_in(j->file, ".yaml") || ends_in(j->file, ".yml");
	struct failure f = {0};
	struct str text = {0};
	struct err e = {0};
	int code = read_text(j, &text), r;

	if (code == CLI_OK && (yaml || ends_in(j->file, ".js") || ends_in(j->file, ".cjs") ||
	                          ends_in(j->file, ".mjs"))) {
		if (import_ask_node(j->path, yaml, cli_deadline_us(j->cli, NODE_MS), ret,
		        &j->im.loaded, &f) < 0)
			code = cli_fail_with(j->cli, &f);
		failure_done(&f);
		j->source = text;
		text = (struct str){0};
		j->im.source = str_text(&j->source);
	} else if (code == CLI_OK) {
		r = import_literal(j->file, str_text(&text), text.len, ret, &e);
		code = r < 0 ? refuse(j, r, &e) : CLI_OK;
	}
	str_free(&text);
	return code;
}

static int
translate_pm2(struct job *j)
{
	json_t *root = NULL;
	struct err e = {0};
	int r, code = read_pm2(j, &root);

	if (code == CLI_OK) {
		r = import_pm2(&j->im, root, &e);
		code = r < 0 ? refuse(j, r, &e) : CLI_OK;
	}
	json_decref(root);
	json_decref(j->im.loaded);
	return code;
}

static int
translate_text(struct job *j)
{
	struct str text = {0};
	struct err e = {0};
	int code = read_text(j, &text), r = 0;

	if (code == CLI_OK) {
		if (j->format == FORMAT_PROCFILE)
			r = import_procfile(&j->im, str_text(&text), text.len, &e);
		else if (j->format == FORMAT_CRONTAB)
			r = import_crontab(&j->im, str_text(&text), text.len, &e);
		else
			r = import_supervisord(&j->im, str_text(&text), text.len, &e);
		code = r < 0 ? refuse(j, r, &e) : CLI_OK;
	}
	str_free(&text);
	return code;
}

/* Units are found and read by the importer, since each has others beside it. */
static int
translate_units(struct job *j)
{
	struct words files = {0};
	struct err e = {0};
	int r;

	for (size_t i = j->first; i < j->cli->args_len; i++)
		words_add(&files, j->cli->args[i]);
	r = files.failed ? -ENOMEM : import_systemd(&j->im, &files, &e);
	words_free(&files);
	if (r == 0 || r == -ENOMEM || r == -EINVAL)
		return r < 0 ? refuse(j, r, &e) : CLI_OK;
	return cli_fail(j->cli, r == -EACCES ? CLI_PERMISSION : CLI_FAILED, "%s", e.text);
}

static int
translate(struct job *j)
{
	if (j->format == FORMAT_PM2)
		return translate_pm2(j);
	return j->format == FORMAT_SYSTEMD ? translate_units(j) : translate_text(j);
}

/* --- writing ------------------------------------------------------------------------------- */

static void
add_place(struct str *out, const struct draft_note *n)
{
	str_add(out, n->file);
	if (n->line)
		str_addf(out, ":%u", n->line);
	str_add(out, ": ");
	if (n->name)
		str_addf(out, "%s: ", n->name);
	if (n->key)
		str_addf(out, "%s: ", n->key);
}

static bool
is_same(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

/* Returns true if b says of another app what a says. */
static bool
says_same(const struct draft_note *a, const struct draft_note *b)
{
	return a->name && b->name && strcmp(a->name, b->name) != 0 && is_same(a->key, b->key) &&
	       is_same(a->text, b->text) && is_same(a->remedy, b->remedy);
}

/* Adds the names of further apps with the same note. Returns false if an earlier app has it. */
static bool
add_others(struct str *out, const struct draft *d, size_t at)
{
	const char *before = " (also ";

	for (size_t i = 0; i < at; i++)
		if (says_same(&d->notes[i], &d->notes[at]))
			return false;
	for (size_t i = at + 1; i < d->notes_len; i++) {
		if (!says_same(&d->notes[at], &d->notes[i]))
			continue;
		str_addf(out, "%s%s", before, d->notes[i].name);
		before = ", ";
	}
	str_add(out, *before == ',' ? ")" : "");
	return true;
}

static void
print_notes(const struct job *j)
{
	const struct draft *d = &j->im.draft;
	bool color = j->cli->term.color_err;

	(void)fflush(stdout);
	for (size_t i = 0; i < d->notes_len; i++) {
		struct str line = {0};

		add_place(&line, &d->notes[i]);
		str_add(&line, d->notes[i].text);
		if (!add_others(&line, d, i)) {
			str_free(&line);
			continue;
		}
		(void)fprintf(stderr, "%snote: %s", term_on(color, TINT_WARN), term_off(color));
		term_put_n(stderr, str_text(&line), line.len);
		(void)putc('\n', stderr);
		if (d->notes[i].remedy)
			cli_hint(j->cli, "%s", d->notes[i].remedy);
		str_free(&line);
	}
}

/* Foreign names need not be what JSON takes. */
static json_t *
escaped(const char *text)
{
	struct str safe = {0};
	json_t *v;

	if (!text)
		return json_null();
	str_add(&safe, "");
	str_add_escaped(&safe, text, strlen(text));
	v = json_string(str_text(&safe));
	str_free(&safe);
	return v;
}

static int
print_json(const struct job *j)
{
	const struct draft *d = &j->im.draft;
	json_t *notes = json_array(), *all;
	int code;

	for (size_t i = 0; i < d->notes_len; i++) {
		const struct draft_note *n = &d->notes[i];

		(void)json_array_append_new(
		    notes, json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "file", escaped(n->file),
		               "line", n->line ? json_integer(n->line) : json_null(), "app",
		               escaped(n->name), "key", escaped(n->key), "text", escaped(n->text),
		               "remedy", escaped(n->remedy)));
	}
	all = json_pack("{s:s, s:o, s:o}", "config", str_text(&j->config), "output",
	    escaped(j->cli->output), "notes", notes);
	code = all ? cli_print_json(j->cli, all, false) : CLI_SYSTEM;
	json_decref(all);
	return code;
}

static int
write_refused(const struct job *j, int code)
{
	if (code == -EEXIST) {
		cli_fail(j->cli, CLI_FAILED, "%s already exists", j->cli->output);
		cli_hint(j->cli, "use --force to overwrite it");
		return CLI_FAILED;
	}
	return cli_fail(j->cli, code == -EACCES || code == -EPERM ? CLI_PERMISSION : CLI_FAILED,
	    "%s: %s", j->cli->output, strerror(-code));
}

static int
create_file(const char *path, const struct str *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600), r;

	if (fd < 0)
		return -errno;
	r = fd_write_all(fd, str_text(text), text->len);
	fd_close(&fd);
	if (r < 0)
		(void)unlink(path);
	return r;
}

/* The environment is in it, so it is for its owner. A file that is there is replaced at one blow,
 * or left alone. */
static int
write_file(const struct job *j)
{
	const char *path = j->cli->output;
	int r = j->cli->force ? replace_file(path, str_text(&j->config), 0600, true)
	                      : create_file(path, &j->config);

	return r < 0 ? write_refused(j, r) : CLI_OK;
}

static int
put(struct job *j)
{
	const struct draft *d = &j->im.draft;
	int r = draft_render(d, &j->config), code = CLI_OK;

	if (r == -E2BIG)
		return cli_fail(j->cli, CLI_FAILED,
		    "%s: the result is larger than 1 MiB; import it in parts", j->file);
	if (r < 0)
		return cli_fail(j->cli, CLI_SYSTEM, "out of memory");
	if (j->cli->output)
		code = write_file(j);
	if (code != CLI_OK)
		return code;
	if (j->cli->json)
		return print_json(j);
	if (!j->cli->output)
		(void)fwrite(str_text(&j->config), 1, j->config.len, stdout);
	else {
		term_put(stdout, j->cli->output);
		printf(": %zu app%s, %zu note%s\n", d->apps_len, d->apps_len == 1 ? "" : "s",
		    d->notes_len, d->notes_len == 1 ? "" : "s");
	}
	print_notes(j);
	return code;
}

/* --- the command line ---------------------------------------------------------------------- */

static int
wrong(const struct cli *cli, const char *text)
{
	cli_fail(cli, CLI_USAGE, "%s", text);
	cli_hint(cli, "usage: brood import [OPTION...] %s", cli->verb->arguments);
	return CLI_USAGE;
}

/* Formats by the end of a file's name. other: the tool that reads the file, if brood does not. */
static const struct {
	const char *end;
	enum format format;
	const char *other;
} names[] = {
    {"Procfile", FORMAT_PROCFILE, NULL},
    {"supervisord.conf", FORMAT_SUPERVISORD, NULL},
    {"supervisor.conf", FORMAT_SUPERVISORD, NULL},
    {"ecosystem.json", FORMAT_PM2, NULL},
    {"dump.pm2", FORMAT_PM2, NULL},
    {".config.js", FORMAT_PM2, NULL},
    {".config.cjs", FORMAT_PM2, NULL},
    {".config.mjs", FORMAT_PM2, NULL},
    {"compose.yml", FORMAT_MAX, "Docker Compose"},
    {"compose.yaml", FORMAT_MAX, "Docker Compose"},
    {".service", FORMAT_SYSTEMD, NULL},
    {".socket", FORMAT_SYSTEMD, NULL},
    {".timer", FORMAT_SYSTEMD, NULL},
    {"crontab", FORMAT_CRONTAB, NULL},
    {".cron", FORMAT_CRONTAB, NULL},
};

/* The user gave only a file, and no format. Returns false if its name tells nothing. */
static bool
guess_format(struct job *j, const char *file, const char **ret_other)
{
	size_t len = strlen(file);

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		size_t n = strlen(names[i].end);

		if (len < n || strcasecmp(file + len - n, names[i].end) != 0)
			continue;
		j->format = names[i].format;
		*ret_other = names[i].other;
		return true;
	}
	if (!word_begins(path_base(file), "Procfile."))
		return false;
	j->format = FORMAT_PROCFILE; /* such as the Procfile.dev of Rails */
	return true;
}

static int
find_format(struct job *j)
{
	const char *word = j->cli->args[0], *file = NULL, *other = NULL;
	const struct cli *cli = j->cli;

	while (j->format < FORMAT_MAX && strcasecmp(word, formats[j->format]) != 0)
		j->format++;
	if (j->format == FORMAT_MAX && guess_format(j, word, &other))
		file = word;
	j->first = file ? 0 : 1;
	if (other) {
		cli_fail(cli, CLI_USAGE, "import: %s is a %s file, which brood cannot read", word,
		    other);
		cli_hint(cli, "see brood(1) for the brood.conf equivalents of %s settings", other);
		return CLI_USAGE;
	}
	if (j->format == FORMAT_MAX) {
		cli_fail(cli, CLI_USAGE,
		    "import: unknown format \"%s\"; expected pm2, Procfile, supervisord, systemd "
		    "or crontab",
		    word);
		cli_hint(cli, "usage: brood import [OPTION...] %s", cli->verb->arguments);
		return CLI_USAGE;
	}
	if (cli->args_len < 2 && !file && j->format == FORMAT_CRONTAB)
		return wrong(cli, "import: missing file name; for your own crontab, run `crontab -l "
		                  "| brood import crontab -`");
	if (cli->args_len < 2 && !file && j->format != FORMAT_PROCFILE)
		return wrong(cli, "import: missing file name");
	if (cli->args_len > j->first + 1 && j->format != FORMAT_SYSTEMD) {
		cli_fail(
		    cli, CLI_USAGE, "import: unexpected argument \"%s\"", cli->args[j->first + 1]);
		cli_hint(cli, "usage: brood import [OPTION...] %s", cli->verb->arguments);
		return CLI_USAGE;
	}
	if (cli->environment && j->format != FORMAT_PM2)
		return wrong(cli, "import: --env applies only to pm2");
	if (cli->force && !cli->output)
		return wrong(cli, "import: --force requires -o");
	j->file = file ? file : cli->args_len > 1 ? cli->args[1] : "Procfile";
	j->is_piped = strcmp(j->file, "-") == 0;
	if (j->is_piped && j->format == FORMAT_SYSTEMD)
		return wrong(cli, "import: units cannot be read from standard input; name them");
	if (j->is_piped)
		j->file = "standard input";
	return CLI_OK;
}

int
cmd_import(const struct cli *cli, struct target *t)
{
	struct job j = {.cli = cli};
	char host[HOST_NAME_MAX + 1] = "";
	const struct world world = {.read = world_read,
	    .kind = world_kind,
	    .real = world_real,
	    .variable = world_variable,
	    .glob = world_glob,
	    .host = host,
	    .has_landlock = landlock_abi() >= LANDLOCK_ABI_SCOPES,
	    .is_restricted = is_restricted()};
	int code = find_format(&j);

	(void)t;
	if (code == CLI_OK)
		code = locate(&j);
	if (code == CLI_OK) {
		(void)gethostname(host, sizeof(host) - 1);
		draft_init(&j.im.draft, formats[j.format],
		    j.format == FORMAT_SYSTEMD ? str_text(&j.names) : j.file);
		j.im.world = &world;
		j.im.directory = j.directory;
		j.im.environment = cli->environment;
		code = translate(&j);
		if (code == CLI_OK)
			code = put(&j);
		draft_done(&j.im.draft);
	}
	str_free(&j.source);
	str_free(&j.config);
	str_free(&j.names);
	mem_free(j.path);
	mem_free(j.directory);
	return code;
}
