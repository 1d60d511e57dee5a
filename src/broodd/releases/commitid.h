/*
 * commitid: finds the commit that a release was made from, without running git.
 */
#ifndef BROOD_BROODD_COMMITID_H
#define BROOD_BROODD_COMMITID_H

#include <stdbool.h>

#define COMMITID_SIZE 65 /* SHA-256 in hexadecimal, and a NUL */

/* Reads the file REVISION in that directory, or else the HEAD of its .git. Only 7 to 64 hexadecimal
 * digits count. Parent directories are not searched, because a repository around the releases says
 * nothing about them. Returns false if there is no id; ret is then undefined. */
bool commitid_find(const char *directory, char ret[COMMITID_SIZE]);

#endif
