/*
 * check_watchloop: apps and people that save a watched file, on a virtual clock.
 */
#include <check.h>
#include <stdlib.h>

#include "broodd/watchloop.h"

#define STARTING_MS 1300
#define HOUR_MS     3600000

struct world {
	struct watchloop file;
	uint64_t now_ms, reloaded_ms, due_ms; /* due_ms: of the waiting reload; 0 = none */
	unsigned reloads;
	bool warned;
};

static void
save(struct world *w)
{
	const struct watchloop_save s = {
	    w->now_ms, w->reloaded_ms, w->now_ms - w->reloaded_ms < STARTING_MS, w->due_ms != 0};
	const struct watchloop_verdict v = watchloop_on_save(&w->file, &s);

	w->warned |= v.is_loop;
	if (v.reloads)
		w->due_ms = w->now_ms + v.delay_ms;
}

static void
tick(struct world *w)
{
	if (w->due_ms != 0 && w->due_ms <= w->now_ms) {
		w->due_ms = 0;
		w->reloaded_ms = w->now_ms;
		w->reloads++;
	}
	w->now_ms += 100;
}

/* When an app writes: first_ms after its start, then at each interval; or by the wall clock. */
static const struct app {
	uint64_t first_ms, interval_ms;
	bool by_clock;
} apps[] = {{200, 0, false}, {3000, 0, false}, {40000, 0, false}, {200, 500, false},
    {200, 2000, false}, {200, 3000, false}, {200, 30000, false}, {2200, 2000, false},
    {5200, 5000, false}, {3000, 10000, false}, {0, 2000, true}, {0, 5000, true}, {0, 30000, true}};

static bool
writes(const struct app *a, const struct world *w)
{
	uint64_t age_ms = a->by_clock ? w->now_ms : w->now_ms - w->reloaded_ms;

	return age_ms >= a->first_ms &&
	       (a->interval_ms ? (age_ms - a->first_ms) % a->interval_ms == 0
	                       : age_ms == a->first_ms);
}

START_TEST(an_app_that_rewrites_its_source_stops_reloading)
{
	struct world w = {.now_ms = HOUR_MS, .reloaded_ms = HOUR_MS};

	for (; w.now_ms < UINT64_C(2) * HOUR_MS; tick(&w))
		if (writes(&apps[_i], &w))
			save(&w);
	ck_assert(w.warned);
	ck_assert_uint_le(w.reloads, 8);
}
END_TEST

/* Each row is the pauses between saves, in tenths of a second. The first two are never delayed. */
static const unsigned people[][12] = {{50, 20, 300, 45, 80, 600, 25, 70, 33, 90, 41, 200},
    {600, 600, 600, 600, 600, 600, 600, 600, 600, 600, 600, 600},
    {30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30}, {5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5}};

START_TEST(the_last_save_of_a_person_is_loaded)
{
	struct world w = {.now_ms = HOUR_MS};
	uint64_t saved_ms = 0;

	for (size_t k = 0; k < sizeof(people[0]) / sizeof(people[0][0]); k++) {
		for (unsigned i = 0; i < people[_i][k]; i++)
			tick(&w);
		saved_ms = w.now_ms;
		save(&w);
		ck_assert(_i > 1 || w.due_ms == w.now_ms);
	}
	while (w.now_ms <= saved_ms + 5000)
		tick(&w);
	ck_assert_uint_ge(w.reloaded_ms, saved_ms);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("watchloop");
	TCase *t = tcase_create("watchloop");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_loop_test(
	    t, an_app_that_rewrites_its_source_stops_reloading, 0, sizeof(apps) / sizeof(*apps));
	tcase_add_loop_test(
	    t, the_last_save_of_a_person_is_loaded, 0, sizeof(people) / sizeof(*people));
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
