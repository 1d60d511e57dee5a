/*
 * pieces: an index of the last snapshot, an index of the one that is being written, and their files.
 */
#include "broodd/upgrade/pieces.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "lib/linux/memfile.h"
#include "lib/util/array.h"
#include "lib/util/fd.h"
#include "lib/util/hash.h"
#include "lib/util/mem.h"

#define NOWHERE   SIZE_MAX
#define SLACK_MAX 4096 /* bytes by which a piece can grow without moving the later ones */

enum { NAMED_BY_NEW = 1, NAMED_BY_REUSED = 2 };

struct piece {
	uint64_t key;
	size_t start, len;
	size_t old_start; /* in the previous snapshot; NOWHERE if it is new */
	size_t first_fd, fds_len;
};

struct index {
	struct piece *pieces;
	size_t len, cap;
	int *fds;
	size_t fds_len, fds_cap;
	size_t fds_taken; /* by its pieces */
	uint8_t *named; /* by descriptor number */
	size_t named_cap;
	bool is_ambiguous, has_reused, has_failed;
	bool is_in_spare; /* its file held the snapshot before the last one */
};

struct pieces {
	struct index last, next;
	const struct piece **table; /* last.pieces by key, with open addressing */
	size_t table_len, table_cap; /* the length is a power of two, or 0 */
	int fd; /* the file of the last snapshot, or -1 */
	int spare_fd; /* the file of the second-to-last snapshot, or negative */
};

static void
index_done(struct index *x)
{
	mem_free(x->pieces);
	mem_free(x->fds);
	mem_free(x->named);
	*x = (struct index){0};
}

/* Empties the index, but keeps its memory. */
static void
index_reset(struct index *x)
{
	x->len = x->fds_len = x->fds_taken = 0;
	x->is_ambiguous = x->has_reused = x->has_failed = x->is_in_spare = false;
	if (x->named)
		memset(x->named, 0, x->named_cap);
}

struct pieces *
pieces_new(void)
{
	struct pieces *p = mem_calloc(1, sizeof(*p));

	if (p)
		p->fd = p->spare_fd = -1;
	return p;
}

void
pieces_clear(struct pieces *p)
{
	if (!p)
		return;
	fd_close(&p->fd);
	fd_close(&p->spare_fd);
	index_done(&p->last);
	index_done(&p->next);
	p->table_len = 0;
}

void
pieces_free(struct pieces *p)
{
	pieces_clear(p);
	if (p)
		mem_free(p->table);
	mem_free(p);
}

void
pieces_drop_spare(struct pieces *p)
{
	if (p)
		fd_close(&p->spare_fd);
}

static int
new_file(void)
{
	return memfile_new("record", "", 0, 0);
}

int
pieces_open(struct pieces *p)
{
	int fd = p ? p->spare_fd : -1;

	if (fd < 0 || lseek(fd, 0, SEEK_SET) < 0)
		return new_file();
	p->spare_fd = -1;
	p->next.is_in_spare = true;
	return fd;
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

static void
add_piece(struct index *x, struct piece piece)
{
	piece.first_fd = x->fds_taken;
	piece.fds_len = x->fds_len - x->fds_taken;
	x->fds_taken = x->fds_len;
	if (ARRAY_RESERVE(x->pieces, x->cap, x->len + 1) == 0)
		x->pieces[x->len++] = piece;
}

void
pieces_add(struct pieces *p, uint64_t key, size_t start, size_t len)
{
	if (p)
		add_piece(&p->next,
		    (struct piece){.key = key, .start = start, .len = len, .old_start = NOWHERE});
}

/* The piece at the same position in the last snapshot is most likely the one that this replaces. */
size_t
pieces_padding(const struct pieces *p, size_t len)
{
	size_t old_len = p && p->next.len < p->last.len ? p->last.pieces[p->next.len].len : 0;

	if (!p)
		return 0;
	if (old_len >= len && old_len - len <= 2 * SLACK_MAX)
		return old_len - len;
	return len < SLACK_MAX ? len : SLACK_MAX;
}

/* Returns the entry of the table that has the key, or the empty one where it belongs. */
static const struct piece **
find_entry(const struct pieces *p, uint64_t key)
{
	size_t i = key * HASH_MULTIPLIER >> 32, mask = p->table_len - 1;

	while (p->table[i & mask] && p->table[i & mask]->key != key)
		i++;
	return &p->table[i & mask];
}

/* Without memory, the table stays empty. */
static void
fill_table(struct pieces *p)
{
	size_t len = 1;

	while (len <= 2 * p->last.len)
		len *= 2;
	if (ARRAY_RESERVE(p->table, p->table_cap, len) < 0)
		return;
	memset(p->table, 0, len * sizeof(const struct piece *));
	p->table_len = len;
	for (size_t i = 0; i < p->last.len; i++)
		if (p->last.pieces[i].key != 0)
			*find_entry(p, p->last.pieces[i].key) = &p->last.pieces[i];
}

bool
pieces_reuse(struct pieces *p, uint64_t key, size_t start, struct extent *ret)
{
	const struct piece *found = p && p->table_len > 0 ? *find_entry(p, key) : NULL;

	if (!found)
		return false;
	for (size_t i = 0; i < found->fds_len; i++)
		add_fd(&p->next, p->last.fds[found->first_fd + i], NAMED_BY_REUSED);
	add_piece(&p->next,
	    (struct piece){
	        .key = key, .start = start, .len = found->len, .old_start = found->start});
	p->next.has_reused = true;
	*ret = (struct extent){.start = found->start,
	    .len = found->len,
	    .is_in_place = p->next.is_in_spare && found->old_start == start};
	return true;
}

int
pieces_copy(const struct pieces *p, struct extent from, int fd)
{
	off_t offset = (off_t)from.start;

	if (from.is_in_place)
		return lseek(fd, (off_t)from.len, SEEK_CUR) < 0 ? -errno : 0;
	while (from.len > 0) {
		ssize_t n = sendfile(fd, p->fd, &offset, from.len);

		if (n > 0)
			from.len -= (size_t)n;
		else if (n == 0 || errno != EINTR)
			return n == 0 ? -EIO : -errno;
	}
	return 0;
}

bool
pieces_commit(struct pieces *p, int fd)
{
	struct index old;

	if (!p)
		return true;
	if (p->next.is_ambiguous || (p->next.has_failed && p->next.has_reused)) {
		pieces_clear(p);
		return false;
	}
	old = p->last;
	p->last = p->next;
	p->next = old;
	index_reset(&p->next);
	fd_close(&p->spare_fd);
	/* An empty spare keeps the number of open descriptors constant. */
	p->spare_fd = p->fd >= 0 ? p->fd : new_file();
	p->fd = fcntl(fd, F_DUPFD_CLOEXEC, 3);
	p->table_len = 0;
	if (p->fd >= 0 && !p->last.has_failed)
		fill_table(p);
	return true;
}

bool
pieces_reuse_fd(const struct pieces *p, int fd)
{
	return p && (size_t)fd < p->last.named_cap && p->last.named[fd] == NAMED_BY_REUSED;
}
