/*
 * build: which sources a program was built from.
 */
#ifndef BROOD_LIB_UTIL_BUILD_H
#define BROOD_LIB_UTIL_BUILD_H

/* An abbreviated commit, followed by "+" and a checksum if it had uncommitted changes; or "unknown". */
extern const char *const build_commit;

#endif
