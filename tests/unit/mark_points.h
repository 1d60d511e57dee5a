/*
 * mark_points: makes assertions cheap in long loops. The Makefile includes this in every unit test.
 *
 * Check writes the location of each passing assertion to a file, to report how far a crashed test got.
 * The writes dominate the run time of some tests, so later locations are only sampled. Failed assertions
 * still report their exact location.
 */
#ifndef BROOD_TESTS_UNIT_MARK_POINTS_H
#define BROOD_TESTS_UNIT_MARK_POINTS_H

#include <check.h>

#define MARK_POINTS_EXACT    1000 /* per thread and source file */
#define MARK_POINTS_INTERVAL 101 /* a prime, so that the samples move through a loop's body */

/* Not inlined, because a task may move to another thread between two assertions. */
static __attribute__((noinline, unused)) void
sample_mark_point(const char *file, int line)
{
	static thread_local unsigned count;

	count++;
	if (count <= MARK_POINTS_EXACT || count % MARK_POINTS_INTERVAL == 0)
		_mark_point(file, line);
}

#define _mark_point sample_mark_point

#endif
