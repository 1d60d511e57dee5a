/*
 * denial: finds a permission error in a program's output, as Node.js, Python, Ruby, Go, Java and
 * shells report it.
 */
#ifndef BROOD_LIB_FORMAT_DENIAL_H
#define BROOD_LIB_FORMAT_DENIAL_H

#include <stdbool.h>

struct denial {
	char path[256]; /* absolute or relative; "" if the message names none */
	unsigned port; /* of a refused TCP connection; 0 if the message names none */
};

/* Returns false if text has no such error. Otherwise *ret describes the last one that names a path
 * or a port, and is empty if none does. */
bool denial_find(const char *text, struct denial *ret);

#endif
