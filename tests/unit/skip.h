/*
 * skip: Check has no way to skip a test, so a test that returns early would count as passed. skip() prints
 * a marker, which tests/lib/check-tap turns into TAP's SKIP directive on the test's result line.
 */
#ifndef BROOD_TESTS_UNIT_SKIP_H
#define BROOD_TESTS_UNIT_SKIP_H

#include <check.h>
#include <stdio.h>
#include <unistd.h>

#include "../lib/facility.h"

/* Marks the running test as skipped, unless it fails later. Returns true. */
static inline bool
skip(const char *why)
{
	(void)dprintf(STDOUT_FILENO, "# skipped: %s\n", why);
	return true;
}

/* Returns true, and marks the test as skipped, if this facility of facility.h is missing. */
static inline bool
skip_without(const char *facility)
{
	const char *reason = facility_check(facility);

	return reason && skip(reason);
}

/* Gives the test a private mount namespace. Returns false if it is skipped for lack of one. */
static inline bool
own_mounts(void)
{
	if (skip_without("namespaces"))
		return false;
	ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
	ck_assert_int_eq(mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	return true;
}

#endif
