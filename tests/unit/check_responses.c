/*
 * check_responses: the window of recent responses slides without a timer, and survives a snapshot.
 */
#include "run_suite.h"
#include "broodd/api/responses.h"

#define SEC UINT64_C(1000000)

/* Returns a member of the window's JSON, or -1 if the window has no errors. */
static json_int_t
member_at(const struct response_window *w, uint64_t now_s, const char *name)
{
	json_t *o = response_window_to_json(w, now_s * SEC);
	json_int_t n = o ? json_integer_value(json_object_get(o, name)) : -1;

	json_decref(o);
	return n;
}

START_TEST(old_responses_leave_the_window)
{
	struct response_window w = {0};

	response_window_add(&w, 100, 0, 10 * SEC);
	ck_assert_int_eq(member_at(&w, 10, "errors"), -1);
	response_window_add(&w, 20, 20, 50 * SEC);
	response_window_add(&w, 7, 3, 200 * SEC);
	ck_assert_int_eq(member_at(&w, 350, "responses"), 127);
	ck_assert_int_eq(member_at(&w, 350, "errors"), 23);
	ck_assert_int_eq(member_at(&w, 350, "first_ms_ago"), 300000);
	ck_assert_int_eq(member_at(&w, 350, "last_ms_ago"), 150000);
	ck_assert_int_eq(member_at(&w, 360, "errors"), 3);
	response_window_add(&w, 1, 0, 370 * SEC); /* reuses the first bucket */
	ck_assert_int_eq(member_at(&w, 370, "responses"), 8);
	ck_assert_int_eq(member_at(&w, 540, "errors"), -1);
}
END_TEST

START_TEST(absurd_counts_saturate)
{
	struct response_window w = {0};

	response_window_add(&w, 5, 5, SEC);
	response_window_add(&w, 0, UINT64_MAX, SEC);
	ck_assert_int_eq(member_at(&w, 1, "errors"), UINT32_MAX);
	ck_assert_int_eq(member_at(&w, 1, "responses"), UINT32_MAX);
}
END_TEST

START_TEST(a_snapshot_keeps_everything)
{
	struct response_window w = {.deployed_us = 5 * SEC}, loaded = {0};
	json_t *saved;

	response_window_add(&w, 9, 4, 1000 * SEC);
	response_window_add(&w, 6, 0, 1100 * SEC);
	saved = response_window_save(&w);
	response_window_load(&loaded, saved);
	ck_assert_mem_eq(&loaded, &w, sizeof(w));
	json_decref(saved);
}
END_TEST

static void
add_tests(TCase *t)
{
	tcase_add_test(t, old_responses_leave_the_window);
	tcase_add_test(t, absurd_counts_saturate);
	tcase_add_test(t, a_snapshot_keeps_everything);
}

int
main(void)
{
	return run_suite("responses", NULL, NULL, add_tests);
}
