/*
 * Tests of how the master sees the clients of a socket: lib/linux/arrivals.c, conns_open() and
 * unixsock_count_connections(). Most tests run with a TCP socket and with a UNIX socket.
 */
#include "sys_support.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "lib/linux/arrivals.h"
#include "lib/linux/unixsock.h"
#include "lib/reuseport/conns.h"

enum { TCP, UNIX, KINDS };

/* The kernel picks a free port, or an abstract name. */
static int
open_listener(int kind)
{
	const struct sockaddr_in in = {
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const struct sockaddr unnamed = {.sa_family = AF_UNIX};
	int fd = socket(kind == TCP ? AF_INET : AF_UNIX, SOCK_STREAM, 0);

	if (kind == TCP)
		ck_assert_int_eq(bind(fd, (const struct sockaddr *)&in, sizeof(in)), 0);
	else
		ck_assert_int_eq(bind(fd, &unnamed, sizeof(sa_family_t)), 0);
	ck_assert_int_eq(listen(fd, 8), 0);
	return fd;
}

/* Returns the accepted end of a new connection. */
static int
connect_and_accept(int listener, int *ret_client)
{
	struct sockaddr_storage address;
	socklen_t len = sizeof(address);

	ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&address, &len), 0);
	*ret_client = socket(address.ss_family, SOCK_STREAM, 0);
	ck_assert_int_eq(connect(*ret_client, (struct sockaddr *)&address, len), 0);
	return accept(listener, NULL, NULL);
}

static void
visit(int listener)
{
	int client, server = connect_and_accept(listener, &client);

	ck_assert_int_eq(close(server), 0);
	ck_assert_int_eq(close(client), 0);
}

START_TEST(a_connection_that_has_come_and_gone_is_reported_once)
{
	int listener = open_listener(_i), other = open_listener(_i);
	struct arrivals a;

	ck_assert_int_eq(arrivals_open(&a), 0);
	ck_assert_int_eq(arrivals_add(&a, listener), 0);
	ck_assert_int_eq(arrivals_start(&a), 0);
	for (int i = 0; i < 3; i++) {
		visit(other);
		ck_assert(!arrivals_take(&a));
		visit(listener);
		ck_assert(arrivals_take(&a));
	}
	arrivals_close(&a);
	ck_assert_msg(arrivals_take(&a), "a closed set cannot rule out a client");
}
END_TEST

START_TEST(a_connection_counts_until_the_server_closes_it)
{
	int (*count)(int) = _i == TCP ? conns_open : unixsock_count_connections;
	int listener = open_listener(_i), other = open_listener(_i), client, server;

	ck_assert_int_eq(count(listener), 0);
	server = connect_and_accept(listener, &client);
	ck_assert_int_eq(count(listener), 1);
	ck_assert_int_eq(count(other), 0);
	ck_assert_int_eq(shutdown(server, SHUT_WR), 0);
	ck_assert_int_eq(count(listener), 1);
	ck_assert_int_eq(close(server), 0);
	ck_assert_int_eq(count(listener), 0);
}
END_TEST

static int
bind_file(const char *path)
{
	const struct unixsock_spec spec = {
	    .path = path, .type = SOCK_STREAM, .mode = 0600, .uid = (uid_t)-1, .gid = (gid_t)-1};
	int fd = unixsock_bind(&spec, NULL);

	ck_assert_int_ge(fd, 0);
	return fd;
}

/* A program holds such a socket until the master's listener has taken its place. */
START_TEST(a_socket_that_is_only_bound_to_the_same_path_is_no_connection)
{
	int bound = bind_file(in_dir("app.sock")), listener, client, server;

	ck_assert_int_eq(unlink(in_dir("app.sock")), 0);
	listener = bind_file(in_dir("app.sock"));
	ck_assert_int_eq(listen(listener, 8), 0);
	ck_assert(!unixsock_is_connection_of(bound, listener));
	ck_assert(!unixsock_is_connection_of(listener, listener));
	ck_assert_int_eq(unixsock_count_connections(listener), 0);

	/* A real connection counts even after its client has left. */
	server = connect_and_accept(listener, &client);
	ck_assert_int_eq(close(client), 0);
	ck_assert(unixsock_is_connection_of(server, listener));
	ck_assert_int_eq(unixsock_count_connections(listener), 1);

	/* So does one that is still queued. */
	ck_assert_int_ge(unixsock_connect(in_dir("app.sock")), 0);
	ck_assert_int_eq(unixsock_count_connections(listener), 2);
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("arrivals");

	tcase_add_loop_test(t, a_connection_that_has_come_and_gone_is_reported_once, 0, KINDS);
	tcase_add_loop_test(t, a_connection_counts_until_the_server_closes_it, 0, KINDS);
	tcase_add_test(t, a_socket_that_is_only_bound_to_the_same_path_is_no_connection);
	return support_main("arrivals", t);
}
