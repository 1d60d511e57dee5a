/*
 * pieces: an index of the last snapshot, and one of the snapshot that is being written.
 */
#include "broodd/upgrade/pieces.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/util/array.h"
#include "lib/util/fd.h"
#include "lib/util/mem.h"
#include "lib/util/str.h"

enum { NAMED_BY_NEW = 1, NAMED_BY_REUSED = 2 };

struct piece {
	uint64_t key;
	size_t start, len;
	size_t first_fd, fds_len;
};

struct index {
	struct piece *pieces;
	size_t len, cap;
	size_t flushed; /* bytes of the snapshot that are in its file already */
	int *fds;
	size_t fds_len, fds_cap;
	size_t fds_taken; /* by its pieces */
	uint8_t *named; /* by descriptor number */
	size_t named_cap;
	bool is_ambiguous, has_reused, has_failed;
};

struct pieces {
	struct index last, next;
	int fd; /* the file of the last snapshot, or -1 */
	char *text; /* that file, mapped while the next one is being written */
	size_t size;
};

static void
index_done(struct index *x)
{
	mem_free(x->pieces);
	mem_free(x->fds);
	mem_free(x->named);
	*x = (struct index){0};
}

static void
forget_last(struct pieces *p)
{
	if (p->text)
		(void)munmap(p->text, p->size);
	p->text = NULL;
	fd_close(&p->fd);
	index_done(&p->last);
}

struct pieces *
pieces_new(void)
{
	struct pieces *p = mem_calloc(1, sizeof(*p));

	if (p)
		p->fd = -1;
	return p;
}

void
pieces_clear(struct pieces *p)
{
	if (!p)
		return;
	forget_last(p);
	index_done(&p->next);
}

void
pieces_free(struct pieces *p)
{
	pieces_clear(p);
	mem_free(p);
}

static void
add_fd(struct index *x, int fd, uint8_t by)
{
	size_t before = x->named_cap;

	x->has_failed |= ARRAY_RESERVE(x->named, x->named_cap, (size_t)fd + 1) < 0;
	if (x->named_cap > before)
		memset(x->named + before, 0, x->named_cap - before);
	if (x->has_failed || ARRAY_RESERVE(x->fds, x->fds_cap, x->fds_len + 1) < 0) {
		x->has_failed = true;
		return;
	}
	x->fds[x->fds_len++] = fd;
	x->named[fd] |= by;
	x->is_ambiguous |= x->named[fd] == (NAMED_BY_NEW | NAMED_BY_REUSED);
}

void
pieces_add_fd(struct pieces *p, int fd)
{
	if (p)
		add_fd(&p->next, fd, NAMED_BY_NEW);
}

void
pieces_add(struct pieces *p, uint64_t key, const struct str *out, size_t start)
{
	struct index *x = p ? &p->next : NULL;

	if (!x)
		return;
	if (key != 0 && ARRAY_RESERVE(x->pieces, x->cap, x->len + 1) == 0)
		x->pieces[x->len++] = (struct piece){key, x->flushed + start, out->len - start,
		    x->fds_taken, x->fds_len - x->fds_taken};
	x->fds_taken = x->fds_len;
}

void
pieces_advance(struct pieces *p, size_t len)
{
	if (p)
		p->next.flushed += len;
}

static int
compare_keys(const void *a, const void *b)
{
	const struct piece *x = a, *y = b;

	return (x->key > y->key) - (x->key < y->key);
}

static bool
map_last(struct pieces *p)
{
	if (!p->text)
		p->text = mmap(NULL, p->size, PROT_READ, MAP_SHARED | MAP_POPULATE, p->fd, 0);
	if (p->text == MAP_FAILED)
		p->text = NULL;
	return p->text != NULL;
}

bool
pieces_reuse(struct pieces *p, uint64_t key, struct str *out)
{
	const struct piece wanted = {.key = key}, *found = NULL;
	size_t start = out->len;

	if (p && p->last.len > 0)
		found = bsearch(&wanted, p->last.pieces, p->last.len, sizeof(wanted), compare_keys);
	if (!found || !map_last(p))
		return false;
	str_add_n(out, p->text + found->start, found->len);
	for (size_t i = 0; i < found->fds_len; i++)
		add_fd(&p->next, p->last.fds[found->first_fd + i], NAMED_BY_REUSED);
	pieces_add(p, key, out, start);
	p->next.has_reused = true;
	return true;
}

bool
pieces_commit(struct pieces *p, int fd)
{
	struct stat st;
	bool is_valid;

	if (!p)
		return true;
	is_valid = !p->next.is_ambiguous && !(p->next.has_failed && p->next.has_reused);
	forget_last(p);
	p->last = p->next;
	p->next = (struct index){0};
	if (is_valid && !p->last.has_failed && fstat(fd, &st) == 0) {
		p->fd = fcntl(fd, F_DUPFD_CLOEXEC, 3);
		p->size = (size_t)st.st_size;
	}
	if (!is_valid)
		index_done(&p->last);
	else if (p->fd < 0)
		p->last.len = 0;
	if (p->last.len > 0)
		qsort(p->last.pieces, p->last.len, sizeof(*p->last.pieces), compare_keys);
	return is_valid;
}

bool
pieces_reuse_fd(const struct pieces *p, int fd)
{
	return p && (size_t)fd < p->last.named_cap && p->last.named[fd] == NAMED_BY_REUSED;
}
