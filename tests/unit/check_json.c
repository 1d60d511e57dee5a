/* json: values between this process and another, by brood_json_open(), and a child at the other end. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "run_suite.h"
#include "runtime/phases.h"

#define NOT_OVER 1

static struct brood_loop *loop;
static struct brood_json *link_;
static int peer;
static char said[256]; /* all values, each with a blank behind it */
static size_t n_said, longest;
static ssize_t over;

static void
on_json(struct brood_json *j, const char *json, ssize_t len, void *arg)
{
	ck_assert_str_eq(arg, "arg");
	ck_assert_int_eq(over, NOT_OVER);
	if (json == NULL) {
		over = len;
		return;
	}
	ck_assert_uint_eq(strlen(json), (size_t)len);
	if (strlen(said) + (size_t)len + 2 < sizeof said)
		(void)strcat(strcat(said, json), " ");
	n_said++;
	if ((size_t)len > longest)
		longest = (size_t)len;
	if (strcmp(json, "\"close\"") == 0)
		brood_json_close(j);
}

static void
setup(void)
{
	int ends[2];

	loop = brood_loop_new();
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	link_ = brood_json_open(loop, ends[0], on_json, "arg");
	ck_assert_ptr_nonnull(link_);
	peer = ends[1];
	over = NOT_OVER;
}

static void
teardown(void)
{
	brood_json_close(link_);
	brood_loop_free(loop);
	(void)close(peer);
}

static void
write_peer(const char *text, size_t len)
{
	ck_assert_int_eq(send(peer, text, len, MSG_NOSIGNAL), (ssize_t)len);
}

START_TEST(values_arrive_however_they_are_cut)
{
	static const char text[] = "{\"a\": [1, 2]}\n\"b\"\r\nnull\n 3 \n";

	for (size_t i = 0; i < sizeof text - 1; i++) {
		write_peer(text + i, 1);
		(void)uv_run(brood_uv(loop), UV_RUN_NOWAIT);
	}
	write_peer(text, sizeof text - 1);
	ck_assert_int_eq(shutdown(peer, SHUT_WR), 0);
	/* The loop has nothing left when the other end is closed. */
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_str_eq(
	    said, "{\"a\": [1, 2]} \"b\"\r null  3  {\"a\": [1, 2]} \"b\"\r null  3  ");
	ck_assert_int_eq(over, 0);
}
END_TEST

START_TEST(what_is_no_json_ends_the_reading)
{
	static const char *const texts[] = {
	    "1\nx\n2\n", "1\n\n2\n", "1\n{\"a\":}\n2\n", "1\n\"\x01\"\n"};

	write_peer(texts[_i], strlen(texts[_i]));
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_str_eq(said, "1 ");
	ck_assert_int_eq(over, -EBADMSG);
	/* The other direction still works. */
	ck_assert_int_eq(brood_json_send(link_, "\"bye\""), 0);
	ck_assert_int_eq(read(peer, said, sizeof said), 6);
}
END_TEST

START_TEST(the_program_may_close_it_for_a_value)
{
	char byte;

	write_peer("\"close\"\n1\n", 10);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_str_eq(said, "\"close\" ");
	ck_assert_int_eq(over, NOT_OVER);
	ck_assert_int_le(recv(peer, &byte, 1, 0), 0);
	link_ = NULL;
}
END_TEST

/* --- sending --------------------------------------------------------------------------------- */

START_TEST(a_value_is_sent_as_one_line)
{
	char text[100] = "";

	ck_assert_int_eq(brood_json_send(link_, "{\n  \"a\": 1\r\n}"), 0);
	ck_assert_int_eq(read(peer, text, sizeof text - 1), 14);
	ck_assert_str_eq(text, "{   \"a\": 1  }\n");
	ck_assert_int_eq(brood_json_send(link_, ""), -EINVAL);
	ck_assert_int_eq(brood_json_send(link_, "1 2"), -EINVAL);
	ck_assert_int_eq(brood_json_send(link_, "\"a\nb\""), -EINVAL);
}
END_TEST

#define LONG ((size_t)16 << 20)

/* A string of len bytes with its quotes. */
static char *
long_value(size_t len)
{
	char *text = malloc(len + 2);

	memset(text, 'a', len);
	text[0] = text[len - 1] = '"';
	text[len] = '\0';
	return text;
}

static void
read_peer(struct brood_loop *l, void *arg)
{
	static char data[1 << 16];
	size_t *n = arg;
	ssize_t r;

	while ((r = recv(peer, data, sizeof data, MSG_DONTWAIT)) > 0)
		*n += (size_t)r;
	if (r != 0)
		(void)brood_set_timeout(l, 1, read_peer, n);
}

START_TEST(what_was_sent_goes_out_after_the_close)
{
	char *text = long_value(LONG);
	size_t n = 0;

	ck_assert_int_eq(brood_json_send(link_, text), 0);
	ck_assert_int_eq(brood_json_send(link_, "1"), 0);
	brood_json_close(link_);
	link_ = NULL;
	read_peer(loop, &n);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_uint_eq(n, LONG + 3);
	free(text);
}
END_TEST

START_TEST(a_peer_that_does_not_read_is_given_no_more)
{
	char *text = long_value(LONG);
	int r, n = 0;

	while ((r = brood_json_send(link_, text)) == 0)
		n++;
	ck_assert_int_eq(r, -EAGAIN);
	ck_assert_int_ge(n, 2);
	ck_assert_int_le(n, 3);
	/* The loop's end drops what is left. */
	free(text);
	text = long_value(LONG + 1);
	ck_assert_int_eq(brood_json_send(link_, text), -EMSGSIZE);
	free(text);
}
END_TEST

START_TEST(a_peer_that_has_gone_is_an_error)
{
	ck_assert_int_eq(close(peer), 0);
	peer = -1;
	ck_assert_int_eq(brood_json_send(link_, "1"), -EPIPE);
	ck_assert_int_eq(brood_json_send(link_, "1"), -EPIPE);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_int_eq(over, 0);
}
END_TEST

/* --- long values ----------------------------------------------------------------------------- */

struct writing {
	char *text;
	size_t len, at;
};

static void
write_on(struct brood_loop *l, void *arg)
{
	struct writing *w = arg;
	ssize_t n = 0;

	while (n >= 0 && w->at < w->len) {
		n = send(peer, w->text + w->at, w->len - w->at, MSG_DONTWAIT | MSG_NOSIGNAL);
		w->at += n > 0 ? (size_t)n : 0;
	}
	if (w->at < w->len && over == NOT_OVER)
		(void)brood_set_timeout(l, 1, write_on, w);
	else
		(void)shutdown(peer, SHUT_WR);
}

START_TEST(a_value_has_a_greatest_length)
{
	for (size_t more = 0; more < 2; more++) {
		struct writing w = {.text = long_value(LONG + more), .len = LONG + more + 1};

		w.text[LONG + more] = '\n';
		write_on(loop, &w);
		ck_assert_int_eq(brood_run(loop), 0);
		ck_assert_int_eq(over, more == 0 ? 0 : -EMSGSIZE);
		ck_assert_uint_eq(longest, LONG);
		free(w.text);
		teardown();
		setup();
	}
}
END_TEST

/* --- a child --------------------------------------------------------------------------------- */

static int child_status = -1;

static void
on_exit_(struct brood_child *child, int status, void *arg)
{
	(void)child;
	(void)arg;
	child_status = status;
}

static void
on_answer(struct brood_json *j, const char *json, ssize_t len, void *arg)
{
	(void)len;
	(void)arg;
	if (json == NULL) {
		brood_json_close(j);
		return;
	}
	(void)strcat(said, json);
	ck_assert_int_eq(brood_json_send(j, "\"end\""), 0);
}

START_TEST(a_child_has_the_other_end)
{
	static const char *const argv[] = {"sh", "-c",
	    "read -r a; echo \"[$a]\" >&0; read -r b; [ \"$b\" = '\"end\"' ] && exit 3", NULL};
	const struct brood_child_options o = {
	    .argv = argv, .fds = {BROOD_CHILD_SOCKET, 1, 2}, .on_exit = on_exit_};
	struct brood_child *child = brood_child_start(loop, &o);
	struct brood_json *j;

	ck_assert_ptr_nonnull(child);
	j = brood_json_open(loop, brood_child_take_fd(child, 0), on_answer, NULL);
	ck_assert_ptr_nonnull(j);
	ck_assert_int_eq(brood_json_send(j, "{\"a\": 1}"), 0);
	ck_assert_int_eq(shutdown(peer, SHUT_WR), 0);
	ck_assert_int_eq(brood_run(loop), 0);
	ck_assert_str_eq(said, "[{\"a\": 1}]");
	ck_assert(WIFEXITED(child_status));
	ck_assert_int_eq(WEXITSTATUS(child_status), 3);
}
END_TEST

/* --- refused --------------------------------------------------------------------------------- */

static int
open_error(int fd, brood_json_fn *fn)
{
	errno = 0;
	ck_assert_ptr_null(brood_json_open(loop, fd, fn, NULL));
	return errno;
}

START_TEST(a_descriptor_is_taken_also_when_it_is_refused)
{
	int fd = dup(peer);

	ck_assert_int_eq(open_error(fd, NULL), EINVAL);
	ck_assert_int_eq(fcntl(fd, F_GETFD), -1);
	fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	ck_assert_int_eq(open_error(fd, on_json), ENOTSOCK);
	ck_assert_int_eq(fcntl(fd, F_GETFD), -1);
	ck_assert_int_eq(open_error(socket(AF_INET, SOCK_DGRAM, 0), on_json), EPROTOTYPE);
	ck_assert_int_eq(open_error(-1, on_json), EBADF);
	brood_json_close(NULL);
}
END_TEST

START_TEST(lack_of_memory_is_an_error)
{
	mem_fail_at(1, 1);
	ck_assert_int_eq(open_error(dup(peer), on_json), ENOMEM);
	mem_fail_at(1, 1);
	ck_assert_int_eq(brood_json_send(link_, "1"), -ENOMEM);
	mem_fail_at(0, 0);
	ck_assert_int_eq(brood_json_send(link_, "2"), 0);
	ck_assert_int_eq(read(peer, said, sizeof said), 2);
	ck_assert_int_eq(memcmp(said, "2\n", 2), 0);
	said[0] = '\0';
	write_peer("3\n", 2);
	mem_fail_at(1, 1);
	ck_assert_int_eq(brood_run(loop), 0);
	mem_fail_at(0, 0);
	ck_assert_int_eq(over, -ENOMEM);
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, values_arrive_however_they_are_cut);
	tcase_add_loop_test(tc, what_is_no_json_ends_the_reading, 0, 4);
	tcase_add_test(tc, the_program_may_close_it_for_a_value);
	tcase_add_test(tc, a_value_is_sent_as_one_line);
	tcase_add_test(tc, what_was_sent_goes_out_after_the_close);
	tcase_add_test(tc, a_peer_that_does_not_read_is_given_no_more);
	tcase_add_test(tc, a_peer_that_has_gone_is_an_error);
	tcase_add_test(tc, a_value_has_a_greatest_length);
	tcase_add_test(tc, a_child_has_the_other_end);
	tcase_add_test(tc, a_descriptor_is_taken_also_when_it_is_refused);
	tcase_add_test(tc, lack_of_memory_is_an_error);
}

int
main(void)
{
	return run_suite("json", setup, teardown, add_tests);
}
