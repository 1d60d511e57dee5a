/*
 * elf: what the head of a program says about how it will be loaded. Only numbers and names are read,
 * each checked against what is there; nothing is mapped, since files change.
 */
#ifndef BROOD_SYS_ELF_H
#define BROOD_SYS_ELF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct elf {
	unsigned char file_class;	/* as in the file: 32 or 64 bits, byte order, machine */
	unsigned char byte_order;
	uint16_t machine;
	bool is_foreign;		/* not of the class and byte order of this program: what
					 * follows is unknown */
	bool is_dynamic;		/* it asks for a loader, which may preload */
	bool is_go;			/* of the Go tool chain, which calls the system itself */
	char loader[256];		/* with is_dynamic: its path */
};

/* 1: *ret is filled. 0: no ELF file, or one that is cut off or makes no sense. Negative errno: it
 * can't be read. */
int elf_read(int fd, struct elf *ret);
/* Returns true if the file is known to be a Go program that neither handles nor ignores any signal through
 * os/signal. This reads all its function names, which may be megabytes. */
bool elf_is_go_without_signals(int fd);
/* Looks up an address, as the file has it, in the symbol tables. Returns true with the name of its function,
 * cut to size - 1 bytes. */
bool elf_find_function(int fd, uint64_t address, char *name, size_t size);

#endif
