/*
 * build: the fallback for programs that do not report their build. brood and broodd link the file
 * that src/build-commit writes instead, so that a commit changes no library and no test program.
 */
#include "lib/util/build.h"

__attribute__((weak)) const char *const build_commit = "unknown";
