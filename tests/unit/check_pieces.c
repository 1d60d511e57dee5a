/*
 * check_pieces: which parts of a snapshot are reused, and when a snapshot has to be written again.
 */
#include <check.h>
#include <string.h>
#include <unistd.h>

#include "broodd/upgrade/pieces.h"
#include "lib/linux/memfile.h"
#include "lib/util/str.h"
#include "run_suite.h"

static struct pieces *pieces;
static struct str text;

static void
add(uint64_t key, const char *piece, int fd)
{
	size_t start = text.len;

	str_add(&text, piece);
	pieces_add_fd(pieces, fd);
	pieces_add(pieces, key, &text, start);
}

static bool
commit(void)
{
	int fd = memfile_new("test", text.data, text.len, 0);
	bool is_valid = pieces_commit(pieces, fd);

	ck_assert_int_eq(close(fd), 0);
	str_reset(&text);
	return is_valid;
}

static void
setup(void)
{
	pieces = pieces_new();
	add(0, "rest,", 3);
	add(20, "web,", 4);
	add(10, "api,", 5);
	ck_assert(commit());
}

static void
teardown(void)
{
	pieces_free(pieces);
	str_free(&text);
}

START_TEST(pieces_are_reused_in_any_order_and_again)
{
	for (int round = 0; round < 2; round++) {
		ck_assert(!pieces_reuse(pieces, 0, &text));
		ck_assert(pieces_reuse(pieces, 10, &text));
		add(0, "new,", 3);
		ck_assert(pieces_reuse(pieces, 20, &text));
		ck_assert_str_eq(str_text(&text), "api,new,web,");
		ck_assert(commit());
		ck_assert(pieces_reuse_fd(pieces, 4) && pieces_reuse_fd(pieces, 5));
		ck_assert(!pieces_reuse_fd(pieces, 3) && !pieces_reuse_fd(pieces, 1000));
	}
}
END_TEST

START_TEST(a_piece_is_found_after_text_that_was_flushed)
{
	pieces_advance(pieces, strlen("flushed,"));
	add(30, "job,", 6);
	str_reset(&text);
	str_add(&text, "flushed,job,");
	ck_assert(commit());
	ck_assert(pieces_reuse(pieces, 30, &text));
	ck_assert_str_eq(str_text(&text), "job,");
}
END_TEST

START_TEST(a_piece_that_was_left_out_is_forgotten)
{
	ck_assert(pieces_reuse(pieces, 10, &text));
	ck_assert(commit());
	ck_assert(!pieces_reuse_fd(pieces, 4));
	ck_assert(!pieces_reuse(pieces, 20, &text));
	pieces_clear(pieces);
	ck_assert(!pieces_reuse(pieces, 10, &text));
}
END_TEST

START_TEST(a_descriptor_number_with_two_owners_rejects_the_snapshot)
{
	ck_assert(pieces_reuse(pieces, 20, &text));
	add(11, "api,", 4);
	ck_assert(!commit());
	ck_assert(!pieces_reuse(pieces, 20, &text));
	ck_assert(!pieces_reuse(pieces, 11, &text));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, pieces_are_reused_in_any_order_and_again);
	tcase_add_test(tc, a_piece_is_found_after_text_that_was_flushed);
	tcase_add_test(tc, a_piece_that_was_left_out_is_forgotten);
	tcase_add_test(tc, a_descriptor_number_with_two_owners_rejects_the_snapshot);
}

int
main(void)
{
	return run_suite("pieces", setup, teardown, add_tests);
}
