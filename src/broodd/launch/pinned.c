/*
 * pinned: see the header.
 */
#include "broodd/launch/pinned.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "broodd/launch/dirlinks.h"
#include "lib/conf/conf.h"
#include "lib/proto/fields.h"
#include "lib/util/array.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"
#include "lib/util/words.h"

#define NO_WORD ((size_t)-1)
#define IN_TEXT ((size_t)-2) /* a link to a directory; `beside` is its path as the text has it */
/* A path with other characters could change the meaning of a shell script. */
#define PLAIN_PATH "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._-+@"

struct pinned_file {
	size_t word; /* index in argv, NO_WORD or IN_TEXT */
	char *real; /* all links resolved */
	/* The path with all links to its directory resolved, but not a link that is the file
	 * itself: Python finds its virtual environment by the path of the link bin/python. */
	char *beside;
	dev_t dev;
	ino_t ino;
	off_t size;
	struct timespec changed;
};

/* Returns path as seen from directory; the caller frees it. */
static char *
join(const char *directory, const char *path)
{
	struct str s = {0};

	if (path[0] != '/')
		str_addf(&s, "%s/", directory);
	str_add(&s, path);
	if (!str_failed(&s))
		return s.data;
	str_free(&s);
	return NULL;
}

/* Returns the real path of the directory that path is in, followed by the last part of path. */
static char *
resolve_parent(const char *path)
{
	const char *name = strrchr(path, '/') + 1;
	/* Leave out the slash at the end: with it, realpath() makes a system call that old
	 * containers refuse. */
	size_t len = name - path > 1 ? (size_t)(name - path) - 1 : 1;
	char *parent = mem_strndup(path, len), *real, *joined = NULL;

	real = parent ? realpath(parent, NULL) : NULL;
	if (real)
		joined = join(real, name);
	free(real);
	mem_free(parent);
	return joined;
}

static bool
is_same(const struct pinned_file *f, const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && st.st_dev == f->dev && st.st_ino == f->ino;
}

/* The program and the directory come first, and their paths have no links. */
static bool
is_real(const struct pinned *p, const char *path, size_t word)
{
	bool found = word == NO_WORD;

	for (size_t i = 0; i < p->len && !found; i++)
		found = p->files[i].word == NO_WORD && strcmp(p->files[i].real, path) == 0;
	return found;
}

/* Remembers the file or directory at path, which is absolute. Ignores all other kinds of files. */
static int
add(struct pinned *p, const char *path, size_t word)
{
	struct pinned_file *f = &p->files[p->len];
	bool real = is_real(p, path, word);
	struct stat st;

	if (stat(path, &st) != 0 || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
		return 0;
	*f = (struct pinned_file){.word = word, .dev = st.st_dev, .ino = st.st_ino};
	/* Compare only the identity of a directory: its size and time change with the files in
	 * it. */
	if (S_ISREG(st.st_mode)) {
		f->size = st.st_size;
		f->changed = st.st_mtim;
	}
	p->len++;
	f->real = real ? strdup(path) : realpath(path, NULL);
	f->beside = real ? mem_strdup(path) : resolve_parent(path);
	return f->real && f->beside ? 0 : -ENOMEM;
}

static int
add_word(struct pinned *p, const char *text, size_t word)
{
	char *path = join(p->directory, text);
	struct stat st;
	int r = 0;

	if (!path)
		return -ENOMEM;
	if (stat(path, &st) == 0 && S_ISREG(st.st_mode))
		r = add(p, path, word);
	mem_free(path);
	return r;
}

static const struct pinned_file *
find_link(const struct pinned *p, const char *path, size_t len)
{
	const struct pinned_file *found = NULL;

	for (const struct pinned_file *f = p->files; f < p->files + p->len; f++) {
		size_t n = strlen(f->beside);

		if (f->word == IN_TEXT && n <= len && strncmp(f->beside, path, n) == 0 &&
		    (n == len || path[n] == '/') && (!found || n > strlen(found->beside)))
			found = f;
	}
	return found;
}

static int
add_link(struct pinned *p, const char *text, size_t len)
{
	const struct pinned_file *known = find_link(p, text, len);
	char *name, *path;
	size_t at = p->len;
	int r = -ENOMEM;

	if (known && strlen(known->beside) == len)
		return 0;
	name = mem_strndup(text, len);
	path = name ? join(p->directory, name) : NULL;
	if (path && ARRAY_RESIZE(p->files, p->len + 1) == 0)
		r = add(p, path, IN_TEXT);
	if (p->len > at) {
		mem_free(p->files[at].beside);
		p->files[at].beside = name;
		name = NULL;
	}
	mem_free(name);
	mem_free(path);
	return r;
}

static int
add_links(struct pinned *p, const char *text)
{
	int r = 0;

	for (size_t at = 0, len; r == 0 && (len = dirlinks_next_path(text, &at)) > 0; at += len) {
		size_t link = dirlinks_find(p->directory, text + at, len);

		r = link > 0 ? add_link(p, text + at, link) : 0;
	}
	return r;
}

int
pinned_init(struct pinned *p, const struct conf_app *app, char *const argv[], const char *program,
    const char *directory)
{
	size_t n = 2;
	int r;

	while (argv[n - 2])
		n++;
	*p = (struct pinned){.directory = directory};
	p->files = mem_calloc(n, sizeof(*p->files));
	if (!p->files)
		return -ENOMEM;
	r = add(p, program, NO_WORD);
	if (r == 0)
		r = add(p, directory, NO_WORD);
	for (size_t i = 0; r == 0 && argv[i]; i++)
		if (i > 0 || strchr(argv[0], '/')) /* else the program was found in PATH */
			r = add_word(p, argv[i], i);
	for (size_t i = 0; r == 0 && argv[i]; i++)
		r = add_links(p, argv[i]);
	for (size_t i = 0; r == 0 && i < app->env_len; i++)
		r = add_links(p, app->env[i].value);
	return r;
}

void
pinned_done(struct pinned *p)
{
	for (size_t i = 0; i < p->len; i++) {
		free(p->files[i].real);
		mem_free(p->files[i].beside);
	}
	mem_free(p->files);
	*p = (struct pinned){0};
}

bool
pinned_is_intact(const struct pinned *p, const char **ret_path)
{
	for (size_t i = 0; i < p->len; i++) {
		const struct pinned_file *f = &p->files[i];
		struct stat st;
		bool same = stat(f->real, &st) == 0 && st.st_dev == f->dev && st.st_ino == f->ino;

		if (same && S_ISREG(st.st_mode))
			same = st.st_size == f->size && st.st_mtim.tv_sec == f->changed.tv_sec &&
			       st.st_mtim.tv_nsec == f->changed.tv_nsec;
		if (same)
			continue;
		*ret_path = f->real;
		return false;
	}
	return true;
}

const char *
pinned_word(const struct pinned *p, char *const argv[], size_t i)
{
	const struct pinned_file *f = p->files, *end = f + p->len;
	const char *word = NULL;
	char *path;

	while (f < end && f->word != i)
		f++;
	path = f < end ? join(p->directory, argv[i]) : NULL;
	if (path && !is_same(f, path))
		word = is_same(f, f->beside) ? f->beside : is_same(f, f->real) ? f->real : NULL;
	mem_free(path);
	return word;
}

static bool
has_moved(const struct pinned *p, const struct pinned_file *f)
{
	char *path = f->word == IN_TEXT ? join(p->directory, f->beside) : NULL;
	bool moved = path && !is_same(f, path);

	mem_free(path);
	return moved;
}

const char *
pinned_release(const struct pinned *p)
{
	for (const struct pinned_file *f = p->files; f < p->files + p->len; f++)
		if (f->word == IN_TEXT && strcmp(path_base(f->beside), "current") == 0)
			return f->real;
	return p->directory;
}

bool
pinned_link_has_moved(const struct pinned *p)
{
	for (size_t i = 0; i < p->len; i++)
		if (has_moved(p, &p->files[i]))
			return true;
	return false;
}

char *
pinned_text(const struct pinned *p, char *text)
{
	struct str out = {0};
	size_t copied = 0;

	for (size_t at = 0, len; text && (len = dirlinks_next_path(text, &at)) > 0; at += len) {
		const struct pinned_file *f = find_link(p, text + at, len);

		if (!f || !has_moved(p, f) || !is_same(f, f->real) ||
		    f->real[strspn(f->real, PLAIN_PATH)] != '\0')
			continue;
		str_add_n(&out, text + copied, at - copied);
		str_add(&out, f->real);
		copied = at + strlen(f->beside);
	}
	if (copied == 0)
		return text;
	str_add(&out, text + copied);
	free(text);
	text = str_failed(&out) ? NULL : strdup(out.data);
	str_free(&out);
	return text;
}

json_t *
pinned_save(const struct pinned *p)
{
	json_t *list = json_array();

	for (const struct pinned_file *f = p->files; f < p->files + p->len; f++)
		(void)json_array_append_new(
		    list, json_pack("[o, o, i, I, I, I, I, I]", fields_text(f->real),
		              fields_text(f->beside),
		              f->word == NO_WORD   ? -1
		              : f->word == IN_TEXT ? -2
		                                   : (int)f->word,
		              (json_int_t)f->dev, (json_int_t)f->ino, (json_int_t)f->size,
		              (json_int_t)f->changed.tv_sec, (json_int_t)f->changed.tv_nsec));
	return list;
}

static int
load_file(struct pinned_file *f, const json_t *saved)
{
	const char *real = json_string_value(json_array_get(saved, 0));
	const char *beside = json_string_value(json_array_get(saved, 1));
	json_int_t word = json_integer_value(json_array_get(saved, 2));

	if (!real || !beside)
		return -EINVAL;
	f->real = strdup(real);
	f->beside = mem_strdup(beside);
	f->word = word == -2 ? IN_TEXT : word < 0 ? NO_WORD : (size_t)word;
	f->dev = (dev_t)json_integer_value(json_array_get(saved, 3));
	f->ino = (ino_t)json_integer_value(json_array_get(saved, 4));
	f->size = (off_t)json_integer_value(json_array_get(saved, 5));
	f->changed.tv_sec = (time_t)json_integer_value(json_array_get(saved, 6));
	f->changed.tv_nsec = (long)json_integer_value(json_array_get(saved, 7));
	return f->real && f->beside ? 0 : -ENOMEM;
}

int
pinned_load(struct pinned *p, const json_t *list)
{
	size_t len = json_array_size(list);
	struct pinned loaded = {.directory = p->directory};
	int r;

	if (len == 0)
		return -EINVAL;
	loaded.files = mem_calloc(len, sizeof(*loaded.files));
	r = loaded.files ? 0 : -ENOMEM;
	for (; r == 0 && loaded.len < len; loaded.len++)
		r = load_file(&loaded.files[loaded.len], json_array_get(list, loaded.len));
	pinned_done(r == 0 ? p : &loaded);
	if (r == 0)
		*p = loaded;
	return r;
}
