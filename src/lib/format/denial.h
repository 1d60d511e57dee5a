/*
 * denial: finds a permission error in a program's output, as Node.js, Python, Ruby, Go, Java and
 * shells report it.
 */
#ifndef BROOD_LIB_FORMAT_DENIAL_H
#define BROOD_LIB_FORMAT_DENIAL_H

#include <stddef.h>

struct denial {
	char path[256]; /* absolute or relative; "" if the message names none */
	unsigned port; /* of a refused TCP connection; 0 if the message names none */
	bool is_shared_memory; /* it came from sem_open(3) or shm_open(3), which use /dev/shm */
	bool saw_shared_memory; /* private */
};

/* Reads one line of output. Returns true if it is such an error, which *d then describes. Start with
 * all zeros, and pass the same d for each line, since a traceback spans several. */
bool denial_read(struct denial *d, const char *text, size_t len);

#endif
