/*
 * skip: Check has no way to skip a test, so a test that returns early would count as passed. skip() prints
 * a marker, which tests/lib/check-tap turns into TAP's SKIP directive on the test's result line.
 */
#ifndef BROOD_TESTS_UNIT_SKIP_H
#define BROOD_TESTS_UNIT_SKIP_H

#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

/* Marks the running test as skipped, unless it fails later. Returns true. */
static inline bool
skip(const char *why)
{
	(void)dprintf(STDOUT_FILENO, "# skipped: %s\n", why);
	return true;
}

/* Returns true, and marks the test as skipped, if the tests are not running as root. */
static inline bool
skip_unless_root(void)
{
	return geteuid() != 0 && skip("needs root");
}

#endif
