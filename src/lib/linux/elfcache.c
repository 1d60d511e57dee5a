/*
 * elfcache: knows a file by its inode, size and ctime, and forgets the oldest entry first.
 */
#include "lib/linux/elfcache.h"

#include <stddef.h>
#include <sys/stat.h>

#include "lib/linux/elf.h"

#define PROGRAMS_MAX 8

struct program {
	dev_t device;
	ino_t inode;
	off_t size;
	struct timespec changed;
	bool has_head, has_signals;
	struct elf head;
	bool is_go_without_signals; /* if has_signals */
};

static bool
is_same_file(const struct program *p, const struct stat *st)
{
	return p->device == st->st_dev && p->inode == st->st_ino && p->size == st->st_size &&
	       p->changed.tv_sec == st->st_ctim.tv_sec && p->changed.tv_nsec == st->st_ctim.tv_nsec;
}

/* Returns the file's entry, which may be new, or NULL if fstat() fails. */
static struct program *
find_program(int fd)
{
	static struct program known[PROGRAMS_MAX];
	static size_t next;
	struct program *p;
	struct stat st;

	if (fstat(fd, &st) < 0)
		return NULL;
	for (p = known; p < known + PROGRAMS_MAX; p++)
		if (is_same_file(p, &st))
			return p;
	p = &known[next++ % PROGRAMS_MAX];
	*p = (struct program){
	    .device = st.st_dev, .inode = st.st_ino, .size = st.st_size, .changed = st.st_ctim};
	return p;
}

int
elfcache_read(int fd, struct elf *ret)
{
	struct program *p = find_program(fd);
	int r;

	if (p && p->has_head) {
		*ret = p->head;
		return 1;
	}
	r = elf_read(fd, ret);
	if (p && r == 1) {
		p->head = *ret;
		p->has_head = true;
	}
	return r;
}

bool
elfcache_is_go_without_signals(int fd)
{
	struct program *p = find_program(fd);

	if (!p)
		return false;
	if (!p->has_signals)
		p->is_go_without_signals = elf_is_go_without_signals(fd);
	p->has_signals = true;
	return p->is_go_without_signals;
}
