/*
 * elf: see the header.
 */
#include "lib/linux/elf.h"

#include <elf.h>
#include <endian.h>
#include <errno.h>
#include <link.h>
#include <string.h>
#include <unistd.h>

#define HEADERS_MAX  4096 /* more is no program that anybody runs */
#define NOTES_MAX    4096 /* bytes */
#define SYMBOLS_MAX  (4 * 1024 * 1024)
#define NATIVE_CLASS (sizeof(void *) == 8 ? ELFCLASS64 : ELFCLASS32)
#define NATIVE_ORDER (__BYTE_ORDER == __LITTLE_ENDIAN ? ELFDATA2LSB : ELFDATA2MSB)

#define GO_1_16_MAGIC 0xfffffffa
#define GO_1_18_MAGIC 0xfffffff0
#define GO_1_20_MAGIC 0xfffffff1
#define GO_NAMES_MAX  (16 * 1024 * 1024) /* bytes */

/* 1: all of it; 0: the file ends before; negative errno. */
static int
read_at(int fd, void *buf, size_t len, uint64_t at)
{
	size_t n = 0;

	while (n < len) {
		ssize_t r =
		    at + n <= INT64_MAX ? pread(fd, (char *)buf + n, len - n, (off_t)(at + n)) : 0;

		if (r < 0 && errno == EINTR)
			continue;
		if (r < 0)
			return -errno;
		if (r == 0)
			return 0;
		n += (size_t)r;
	}
	return 1;
}

static int
read_loader(int fd, const ElfW(Phdr) * p, struct elf *e)
{
	size_t len = p->p_filesz;
	int r;

	if (len == 0 || len > sizeof(e->loader))
		return 0;
	r = read_at(fd, e->loader, len, p->p_offset);
	if (r == 1 && (e->loader[0] != '/' || !memchr(e->loader, '\0', len)))
		r = 0;
	e->is_dynamic = r == 1;
	return r;
}

/* Notes: three words, then a name and a text, each filled up to words. Go's has its build id. */
static int
look_for_go_note(int fd, const ElfW(Phdr) * p, struct elf *e)
{
	char notes[NOTES_MAX];
	size_t len = p->p_filesz < sizeof(notes) ? p->p_filesz : sizeof(notes), at = 0;
	int r = read_at(fd, notes, len, p->p_offset);

	while (r == 1 && len - at >= sizeof(ElfW(Nhdr)) + 4) {
		ElfW(Nhdr) n;
		size_t name, text;

		memcpy(&n, notes + at, sizeof(n));
		at += sizeof(n);
		if (n.n_namesz == 4 && memcmp(notes + at, "Go\0", 4) == 0)
			e->is_go = true;
		name = ((size_t)n.n_namesz + 3) & ~(size_t)3;
		text = ((size_t)n.n_descsz + 3) & ~(size_t)3;
		if (name > len - at || text > len - at - name)
			break;
		at += name + text;
	}
	return r;
}

static int
look_at_segments(int fd, const ElfW(Ehdr) * h, struct elf *e)
{
	int r = 1;

	if (h->e_phnum > HEADERS_MAX || (h->e_phnum > 0 && h->e_phentsize != sizeof(ElfW(Phdr))))
		return 0;
	for (uint64_t i = 0; i < h->e_phnum && r == 1; i++) {
		ElfW(Phdr) p;

		r = read_at(fd, &p, sizeof(p), h->e_phoff + i * sizeof(p));
		if (r == 1 && p.p_type == PT_INTERP)
			r = read_loader(fd, &p, e);
		else if (r == 1 && p.p_type == PT_NOTE)
			r = look_for_go_note(fd, &p, e);
	}
	return r;
}

/* What is wrong with sections does not matter to a loader, so it only means that none is found. */
static bool
find_section(int fd, const ElfW(Ehdr) * h, const char *wanted, ElfW(Shdr) * ret)
{
	size_t size = strlen(wanted) + 1;
	ElfW(Shdr) names;
	char name[32];

	if (h->e_shnum > HEADERS_MAX || h->e_shentsize != sizeof(*ret) ||
	    h->e_shstrndx >= h->e_shnum ||
	    read_at(fd, &names, sizeof(names), h->e_shoff + h->e_shstrndx * sizeof(*ret)) != 1)
		return false;
	for (uint64_t i = 0; i < h->e_shnum && size <= sizeof(name); i++) {
		if (read_at(fd, ret, sizeof(*ret), h->e_shoff + i * sizeof(*ret)) != 1)
			return false;
		if (read_at(fd, name, size, names.sh_offset + ret->sh_name) == 1 &&
		    memcmp(name, wanted, size) == 0)
			return true;
	}
	return false;
}

int
elf_read(int fd, struct elf *ret)
{
	union {
		ElfW(Ehdr) h;
		unsigned char ident[EI_NIDENT];
	} head;
	int r;

	memset(ret, 0, sizeof(*ret));
	r = read_at(fd, &head, sizeof(head), 0);
	if (r != 1 || memcmp(head.ident, ELFMAG, SELFMAG) != 0)
		return r < 0 ? r : 0;
	ret->file_class = head.ident[EI_CLASS];
	ret->byte_order = head.ident[EI_DATA];
	ret->machine = head.h.e_machine; /* at the same place in both classes */
	ret->is_foreign = ret->file_class != NATIVE_CLASS || ret->byte_order != NATIVE_ORDER;
	if (ret->is_foreign)
		return 1;
	r = look_at_segments(fd, &head.h, ret);
	/* A build id may be left out, but the section with the versions of its modules is always there. */
	if (r == 1 && !ret->is_go)
		ret->is_go = find_section(fd, &head.h, ".go.buildinfo", &(ElfW(Shdr)){0});
	return r;
}

/* Finds the names of a Go program's functions, which even a stripped one has. The layout is pcHeader in Go's
 * runtime/symtab.go. */
static bool
find_go_names(int fd, uint64_t *ret_at, uint64_t *ret_len)
{
	struct {
		uint32_t magic, sizes;
		uintptr_t words[5];
	} header;
	const uintptr_t *bounds;
	ElfW(Shdr) table;
	ElfW(Ehdr) h;

	if (read_at(fd, &h, sizeof(h), 0) != 1 || h.e_ident[EI_CLASS] != NATIVE_CLASS)
		return false;
	if (!find_section(fd, &h, ".gopclntab", &table) &&
	    !find_section(fd, &h, ".data.rel.ro.gopclntab", &table))
		return false;
	if (read_at(fd, &header, sizeof(header), table.sh_offset) != 1)
		return false;
	if (header.magic == GO_1_18_MAGIC || header.magic == GO_1_20_MAGIC)
		bounds = &header.words[3];
	else if (header.magic == GO_1_16_MAGIC)
		bounds = &header.words[2];
	else
		return false;
	*ret_at = table.sh_offset + bounds[0];
	*ret_len = bounds[1] - bounds[0];
	return *ret_len <= GO_NAMES_MAX;
}

bool
elf_is_go_without_signals(int fd)
{
	static const char *const handling[] = {
	    "os/signal.Notify", "os/signal.signal_enable", "os/signal.signal_ignore",
	    "_linux_lib", /* the entry of a Go library, whose C program may have handlers */
	};
	char chunk[32 * 1024];
	const size_t overlap = 32; /* so that no name is missed at the end of a chunk */
	bool has_runtime = false;
	uint64_t at, len;

	if (!find_go_names(fd, &at, &len))
		return false;
	for (uint64_t done = 0; done < len; done += sizeof(chunk) - overlap) {
		size_t n = len - done < sizeof(chunk) ? (size_t)(len - done) : sizeof(chunk);

		if (read_at(fd, chunk, n, at + done) != 1)
			return false;
		for (size_t i = 0; i < sizeof(handling) / sizeof(*handling); i++)
			if (memmem(chunk, n, handling[i], strlen(handling[i]) + 1))
				return false;
		has_runtime |= memmem(chunk, n, "runtime.main", sizeof("runtime.main")) != NULL;
	}
	return has_runtime;
}

/* Returns the offset of the function's name in the table's strings, or 0. */
static uint32_t
search_symbols(int fd, const ElfW(Shdr) * table, uint64_t address)
{
	ElfW(Sym) chunk[512];
	uint64_t len = table->sh_size / sizeof(*chunk);

	for (uint64_t at = 0; at < len && at < SYMBOLS_MAX; at += 512) {
		size_t n = len - at < 512 ? (size_t)(len - at) : 512;

		if (read_at(fd, chunk, n * sizeof(*chunk), table->sh_offset + at * sizeof(*chunk)) != 1)
			break;
		for (size_t i = 0; i < n; i++)
			if (ELF64_ST_TYPE(chunk[i].st_info) == STT_FUNC &&
			    address - chunk[i].st_value < chunk[i].st_size)
				return chunk[i].st_name;
	}
	return 0;
}

bool
elf_find_function(int fd, uint64_t address, char *name, size_t size)
{
	ElfW(Shdr) table, strings;
	ElfW(Ehdr) h;
	uint32_t offset;

	memset(name, 0, size);
	if (read_at(fd, &h, sizeof(h), 0) != 1 || h.e_shentsize != sizeof(table))
		return false;
	for (uint64_t i = 0; i < h.e_shnum && i < HEADERS_MAX && !*name; i++)
		if (read_at(fd, &table, sizeof(table), h.e_shoff + i * sizeof(table)) == 1 &&
		    (table.sh_type == SHT_SYMTAB || table.sh_type == SHT_DYNSYM) &&
		    (offset = search_symbols(fd, &table, address)) > 0 &&
		    read_at(fd, &strings, sizeof(strings), h.e_shoff + table.sh_link * sizeof(table)) == 1)
			(void)read_at(fd, name, size - 1, strings.sh_offset + offset);
	return *name != '\0';
}
