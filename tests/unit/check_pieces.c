/*
 * check_pieces: which parts of a snapshot are reused or copied, and when a snapshot has to be written
 * again.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broodd/upgrade/pieces.h"
#include "lib/util/fd.h"
#include "lib/util/str.h"
#include "run_suite.h"

#define PARTS  12
#define ROUNDS 200

static struct pieces *pieces;
static int file = -1, held = -1; /* the new snapshot, and the one that a keeper would have */
static size_t copied; /* bytes of the new snapshot that were not in place */

static size_t
offset(void)
{
	if (file < 0) {
		file = pieces_open(pieces);
		copied = 0;
	}
	ck_assert_int_ge(file, 0);
	return (size_t)lseek(file, 0, SEEK_CUR);
}

static void
add(uint64_t key, const char *piece, int fd)
{
	size_t start = offset();

	ck_assert_int_eq(fd_write_all(file, piece, strlen(piece)), 0);
	if (fd >= 0)
		pieces_add_fd(pieces, fd);
	pieces_add(pieces, key, start, strlen(piece));
}

/* Appends the last snapshot's piece with that key, if there is one. */
static bool
reuse(uint64_t key)
{
	struct extent found;

	if (!pieces_reuse(pieces, key, offset(), &found))
		return false;
	ck_assert_int_eq(pieces_copy(pieces, found, file), 0);
	copied += found.is_in_place ? 0 : found.len;
	return true;
}

static bool
commit(void)
{
	off_t len = (off_t)offset();
	bool is_valid;

	ck_assert_int_eq(ftruncate(file, len), 0);
	is_valid = pieces_commit(pieces, file);
	if (is_valid) {
		fd_close(&held);
		held = dup(file);
	}
	fd_close(&file);
	return is_valid;
}

static void
assert_holds(int fd, const char *expected)
{
	static char text[1 << 16];
	ssize_t n = pread(fd, text, sizeof(text) - 1, 0);

	ck_assert_int_ge(n, 0);
	text[n] = '\0';
	ck_assert_msg(strcmp(text, expected) == 0, "%.200s instead of %.200s", text, expected);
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
	fd_close(&file);
	fd_close(&held);
}

START_TEST(pieces_are_reused_in_any_order_and_again)
{
	for (int round = 0; round < 3; round++) {
		ck_assert(!reuse(0));
		ck_assert(reuse(10));
		add(0, "new,", 3);
		ck_assert(reuse(20));
		ck_assert(commit());
		assert_holds(held, "api,new,web,");
		ck_assert(pieces_reuse_fd(pieces, 4) && pieces_reuse_fd(pieces, 5));
		ck_assert(!pieces_reuse_fd(pieces, 3) && !pieces_reuse_fd(pieces, 1000));
	}
}
END_TEST

/* Returns how many bytes a snapshot had to copy in which only the first piece is new. */
static size_t
renew(const char *first)
{
	add(0, first, 3);
	ck_assert(reuse(20) && reuse(10) && commit());
	return copied;
}

START_TEST(a_piece_is_copied_only_after_it_has_moved)
{
	ck_assert_uint_eq(renew("1111,"), 8);
	ck_assert_uint_eq(renew("2222,"), 0);
	ck_assert_uint_eq(renew("3333,"), 0);
	assert_holds(held, "3333,web,api,");
	ck_assert_uint_eq(renew("4,"), 8);
	ck_assert_uint_eq(renew("5,"), 8);
	ck_assert_uint_eq(renew("6,"), 0);
	assert_holds(held, "6,web,api,");
}
END_TEST

START_TEST(a_dropped_spare_is_not_overwritten)
{
	int first = dup(held);

	(void)renew("1111,");
	pieces_drop_spare(pieces);
	ck_assert_uint_eq(renew("2222,"), 8);
	assert_holds(first, "rest,web,api,");
	assert_holds(held, "2222,web,api,");
	fd_close(&first);
}
END_TEST

START_TEST(padding_keeps_the_length_of_a_piece_while_its_text_fits)
{
	static char large[20000];

	ck_assert_uint_eq(pieces_padding(pieces, 2), 3);
	ck_assert_uint_eq(pieces_padding(pieces, 5), 0);
	ck_assert_uint_eq(pieces_padding(pieces, 6), 6);
	ck_assert_uint_eq(pieces_padding(pieces, 100000), 4096);
	ck_assert_uint_eq(pieces_padding(NULL, 6), 0);
	memset(large, 'x', sizeof(large) - 1);
	(void)renew(large);
	ck_assert_uint_eq(pieces_padding(pieces, 10), 10);
}
END_TEST

START_TEST(copying_past_the_end_fails)
{
	const struct extent beyond = {.start = 9, .len = 5};

	ck_assert_uint_eq(offset(), 0);
	ck_assert_int_eq(pieces_copy(pieces, beyond, file), -EIO);
}
END_TEST

START_TEST(a_piece_that_was_left_out_is_forgotten)
{
	ck_assert(reuse(10));
	ck_assert(commit());
	ck_assert(!pieces_reuse_fd(pieces, 4));
	ck_assert(!reuse(20));
	pieces_clear(pieces);
	ck_assert(!reuse(10));
}
END_TEST

START_TEST(a_descriptor_number_with_two_owners_rejects_the_snapshot)
{
	ck_assert(reuse(20));
	add(11, "api,", 4);
	ck_assert(!commit());
	ck_assert(!reuse(20));
	ck_assert(!reuse(11));
	add(12, "again,", 4);
	assert_holds(held, "rest,web,api,");
}
END_TEST

/* Parts change, vanish and return. The held snapshot stays whole until the next one is complete. */
START_TEST(every_snapshot_has_the_current_text)
{
	struct str parts[PARTS] = {0}, before = {0}, now = {0};
	uint64_t keys[PARTS] = {0}, last_key = 100;
	unsigned seed = (unsigned)_i;

	str_add(&before, "rest,web,api,");
	for (int round = 0; round < ROUNDS; round++) {
		if (rand_r(&seed) % 20 == 0)
			pieces_drop_spare(pieces);
		for (int i = 0; i < PARTS; i++) {
			if (rand_r(&seed) % 50 == 0)
				continue;
			if (rand_r(&seed) % 10 == 0 || !reuse(keys[i])) {
				keys[i] = ++last_key;
				str_reset(&parts[i]);
				str_addf(&parts[i], "%0*d,", rand_r(&seed) % 40, (int)keys[i]);
				str_addf(&parts[i], "%*s",
				    (int)pieces_padding(pieces, parts[i].len), "");
				add(keys[i], parts[i].data, -1);
			}
			str_add(&now, parts[i].data);
		}
		assert_holds(held, str_text(&before));
		ck_assert(commit());
		assert_holds(held, str_text(&now));
		str_free(&before);
		before = now;
		now = (struct str){0};
	}
	for (int i = 0; i < PARTS; i++)
		str_free(&parts[i]);
	str_free(&before);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, pieces_are_reused_in_any_order_and_again);
	tcase_add_test(tc, a_piece_is_copied_only_after_it_has_moved);
	tcase_add_test(tc, a_dropped_spare_is_not_overwritten);
	tcase_add_test(tc, padding_keeps_the_length_of_a_piece_while_its_text_fits);
	tcase_add_test(tc, copying_past_the_end_fails);
	tcase_add_test(tc, a_piece_that_was_left_out_is_forgotten);
	tcase_add_test(tc, a_descriptor_number_with_two_owners_rejects_the_snapshot);
	tcase_add_loop_test(tc, every_snapshot_has_the_current_text, 0, 5);
}

int
main(void)
{
	return run_suite("pieces", setup, teardown, add_tests);
}
