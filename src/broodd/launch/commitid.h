/*
 * commitid: finds the commit that a release was made from, without running git.
 */
#ifndef BROOD_BROODD_COMMITID_H
#define BROOD_BROODD_COMMITID_H

#define COMMITID_SIZE 65 /* SHA-256 in hexadecimal, and a NUL */

struct launch;

/* Reads the file REVISION in the launch's release, or else the HEAD of its .git. Only 7 to 64 hexadecimal
 * digits count. Parent directories are searched only for code that is updated in place, because a repository
 * around release directories says nothing about them. Returns false if there is no id; ret is then undefined. */
bool commitid_find(const struct launch *la, char ret[COMMITID_SIZE]);

#endif
