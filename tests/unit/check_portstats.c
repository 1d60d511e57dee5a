/*
 * check_portstats: the connections of a listening address, as the kernel lists and counts them
 * (lib/reuseport/portstats.h).
 */
#include "sys_support.h"

#include <netinet/tcp.h>

#include "net_support.h"
#include "lib/reuseport/portstats.h"

#define SHORT_ONES 300
#define WAIT_MS    1400 /* until the third retransmission: 200 + 400 + 800 */

static const struct {
	struct reach reach;
	const char *address;
} listeners[] = {
    {{"127.0.0.1", "127.0.0.1"}, "tcp:127.0.0.1:0"},
    {{"*", "127.0.0.1"}, "tcp:*:0"},
    {{"[::1]", "::1"}, "tcp:[::1]:0"},
};

static unsigned
count_open(const struct port_address *at)
{
	const struct port_socket *s = NULL;
	struct port_sockets all;
	unsigned n = 0;

	ck_assert_int_eq(portstats_list(&all), 0);
	while ((s = portstats_next(&all, at, s)))
		n += !s->listens && s->inode != 0;
	portstats_done(&all);
	return n;
}

/* listen_open() picks a port with an extra socket. The kernel may announce the end of that one so late
 * that the counter sees it. Returns the port. */
static uint16_t
open_listener(const char *host, int *ret_fd)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct sockaddr_in6 v6 = {
	    .sin6_family = AF_INET6, .sin6_addr = *host == '*' ? in6addr_any : in6addr_loopback};
	const bool is_v4 = strchr(host, '.') != NULL;
	struct sockaddr *at = is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6;
	socklen_t len = is_v4 ? sizeof(v4) : sizeof(v6);
	const int off = 0;
	int fd = socket(at->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	ck_assert(is_v4 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) == 0);
	ck_assert_int_eq(bind(fd, at, len), 0);
	ck_assert_int_eq(listen(fd, SOMAXCONN), 0);
	ck_assert_int_eq(getsockname(fd, at, &len), 0);
	*ret_fd = fd;
	return ntohs(is_v4 ? v4.sin_port : v6.sin6_port);
}

static int
accept_one(int listener)
{
	int fd = -1;

	wait_until(fd >= 0 || (fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0);
	return fd;
}

START_TEST(connections_are_listed_and_counted_by_address)
{
	const struct reach *reach = &listeners[_i].reach;
	struct port_address at, elsewhere;
	int listener, counter, other, ends[2];
	uint32_t taken = 0, other_taken = 0;
	uint16_t port;

	if (!can_try(reach))
		return;
	become_nobody();
	port = open_listener(reach->host, &listener);
	ck_assert_uint_gt(portstats_count(), 0);
	ck_assert(portstats_parse(listeners[_i].address, port, &at));
	ck_assert(portstats_parse("tcp:127.0.0.2:0", port, &elsewhere));
	counter = portstats_open_counter(&at);
	other = portstats_open_counter(&elsewhere);
	ck_assert(counter >= 0 && other >= 0);
	ends[0] = connect_to(NULL, reach->client, port);
	ck_assert_uint_eq(count_open(&at), 0);
	ends[1] = accept_one(listener);
	ck_assert_uint_eq(count_open(&at), 1);
	ck_assert_uint_eq(count_open(&elsewhere), 0);
	for (int i = 0; i < SHORT_ONES; i++) {
		close_fds(ends, 2);
		ends[0] = connect_to(NULL, reach->client, port);
		ends[1] = accept_one(listener);
	}
	wait_until(portstats_read_counter(counter, &taken) == SHORT_ONES);
	ck_assert_uint_eq(portstats_read_counter(other, &other_taken), 0);
	close_fds((int[]){ends[0], ends[1], counter, other, listener}, 5);
}
END_TEST

/* Returns the socket that is connected to that port. */
static struct port_socket
find_client(uint16_t port)
{
	struct port_socket found = {0};
	struct port_sockets all;

	ck_assert_int_eq(portstats_list(&all), 0);
	for (size_t i = 0; i < all.len; i++)
		if (all.items[i].peer.port == port && all.items[i].is_established)
			found = all.items[i];
	portstats_done(&all);
	return found;
}

static unsigned
count_retransmissions(int fd)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);

	ck_assert_int_eq(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len), 0);
	return info.tcpi_retransmits;
}

START_TEST(a_retransmission_does_not_restart_the_wait)
{
	const int min_ttl = 255; /* makes the server drop every packet, without privileges */
	int listener, client, server;
	uint16_t port = open_listener("127.0.0.1", &listener);
	struct port_socket s;

	client = connect_to(NULL, "127.0.0.1", port);
	server = accept_one(listener);
	ck_assert_int_eq(write(server, "hello", 5), 5);
	wait_until(find_client(port).has_received && find_client(port).received_ms >= 50);
	ck_assert_int_eq(setsockopt(server, IPPROTO_IP, IP_MINTTL, &min_ttl, sizeof(min_ttl)), 0);
	ck_assert_int_eq(write(client, "query", 5), 5);
	wait_until(count_retransmissions(client) >= 3);
	s = find_client(port);
	ck_assert(s.awaits_answer);
	ck_assert_uint_ge(s.sent_ms, WAIT_MS);
	ck_assert_uint_le(s.sent_ms, s.received_ms);
	close_fds((int[]){client, server, listener}, 3);
}
END_TEST

/* A client's first writes may be a greeting that the server has yet to answer. */
START_TEST(a_log_collector_owes_no_answer)
{
	int listener, client, server;
	uint16_t port = open_listener("127.0.0.1", &listener);
	char byte;

	client = connect_to(NULL, "127.0.0.1", port);
	server = accept_one(listener);
	for (int writes = 1; writes <= 10; writes++) {
		ck_assert_int_eq(write(client, "\n", 1), 1);
		/* This blocks, so each write is a segment of its own. */
		ck_assert_int_eq(read(server, &byte, 1), 1);
		if (writes == 1)
			ck_assert(find_client(port).awaits_answer);
	}
	ck_assert(find_client(port).has_sent);
	ck_assert(!find_client(port).awaits_answer);
	close_fds((int[]){client, server, listener}, 3);
}
END_TEST

START_TEST(only_tcp_has_a_port_address)
{
	struct port_address at;

	ck_assert(!portstats_parse("udp:127.0.0.1:53", 53, &at));
	ck_assert(!portstats_parse("unix:/run/web.sock", 0, &at));
	ck_assert(portstats_parse("tcp:[fe80::1%eth0]:80", 80, &at));
	ck_assert_int_eq(at.family, AF_INET6);
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("portstats");

	tcase_add_loop_test(t, connections_are_listed_and_counted_by_address, 0, 3);
	tcase_add_test(t, a_retransmission_does_not_restart_the_wait);
	tcase_add_test(t, a_log_collector_owes_no_answer);
	tcase_add_test(t, only_tcp_has_a_port_address);
	return support_main("portstats", t);
}
