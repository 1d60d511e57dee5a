/*
 * waits: finds clients by the app's addresses, and outgoing connections by the inodes in /proc/PID/fd.
 */
#include "lib/client/waits.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "lib/client/member.h"
#include "lib/client/usage.h"
#include "lib/linux/proc.h"
#include "lib/reuseport/portstats.h"
#include "lib/util/procfs.h"

#define WAIT_MIN_MS  1000
#define ADDRESS_SIZE (INET6_ADDRSTRLEN + sizeof("[]:65535"))

static void
increment(json_t *o, const char *key)
{
	(void)json_object_set_new(o, key, json_integer(number_of(o, key) + 1));
}

static void
keep_longest(json_t *o, const char *key, json_int_t ms)
{
	if (ms >= number_of(o, key))
		(void)json_object_set_new(o, key, json_integer(ms));
}

static void
count_client(json_t *clients, const struct port_socket *s)
{
	if (!s->is_established || s->is_from_master)
		return;
	increment(clients, "connected");
	if (s->inode == 0) {
		increment(clients, "queued");
		keep_longest(clients, "queued_ms", s->sent_ms);
	} else if (s->is_unanswered && s->received_ms >= WAIT_MIN_MS) {
		increment(clients, "unanswered");
		keep_longest(clients, "unanswered_ms", s->received_ms);
	}
}

json_t *
waits_count_clients(const json_t *app, const struct port_sockets *all)
{
	json_t *clients = json_object(), *l;
	struct port_address at;
	size_t i;

	json_array_foreach(json_object_get(app, "listeners"), i, l)
	{
		if (!portstats_parse(text_of(l, "address"), (uint16_t)number_of(l, "port"), &at))
			continue;
		for (const struct port_socket *s = NULL; (s = portstats_next(all, &at, s));)
			count_client(clients, s);
	}
	if (number_of(clients, "queued_ms") >= WAIT_MIN_MS || number_of(clients, "unanswered") > 0)
		return clients;
	json_decref(clients);
	return NULL;
}

/* Adds the sockets of a worker and its descendants to a set, as keys such as "socket:[4711]". */
static void
collect_sockets(json_t *set, const json_t *worker)
{
	pid_t pids[USAGE_TREE_MAX] = {(pid_t)number_of(worker, "pid")};
	char link[PROCFS_LINK_SIZE];
	struct procfs fds;
	int fd, descendants;

	if (pids[0] <= 0)
		return;
	descendants = proc_descendants(pids[0], pids + 1, USAGE_TREE_MAX - 1);
	for (int i = 0; i == 0 || i <= descendants; i++) {
		(void)procfs_open(&fds, pids[i], "fd");
		while ((fd = procfs_next_entry(&fds)) >= 0)
			if (procfs_fd_link(&fds, fd, link) == 0 && procfs_socket_inode(link) != 0)
				(void)json_object_set_new(set, link, json_true());
		procfs_close(&fds);
	}
}

static void
count_peer(json_t *peers, const struct port_socket *s)
{
	char host[INET6_ADDRSTRLEN] = "", address[ADDRESS_SIZE];
	json_t *peer;

	(void)inet_ntop(s->peer.family, s->peer.ip, host, sizeof(host));
	(void)snprintf(address, sizeof(address), s->peer.family == AF_INET ? "%s:%u" : "[%s]:%u",
	    host, s->peer.port);
	if (!json_object_get(peers, address))
		(void)json_object_set_new(peers, address, json_object());
	peer = json_object_get(peers, address);
	increment(peer, "connections");
	if (s->is_connecting)
		increment(peer, "connecting");
	else
		keep_longest(peer, "longest_silence_ms", s->received_ms);
	if (s->has_received && (!json_object_get(peer, "received_ms_ago") ||
	                           s->received_ms < number_of(peer, "received_ms_ago")))
		(void)json_object_set_new(peer, "received_ms_ago", json_integer(s->received_ms));
}

json_t *
waits_list_peers(const json_t *app, const struct port_sockets *all)
{
	json_t *held = json_object(), *peers = NULL, *slot;
	char link[PROCFS_LINK_SIZE];
	uint16_t listening = 0;
	size_t i;

	json_array_foreach(json_object_get(app, "slots"), i, slot)
	{
		collect_sockets(held, json_object_get(slot, "worker"));
		collect_sockets(held, json_object_get(slot, "next"));
	}
	for (i = 0; i < all->len && json_object_size(held) > 0; i++) {
		const struct port_socket *s = &all->items[i];

		listening = s->listens ? s->local.port : listening;
		if (s->local.port == listening)
			continue;
		(void)snprintf(link, sizeof(link), "socket:[%u]", s->inode);
		if (!json_object_get(held, link))
			continue;
		peers = peers ? peers : json_object();
		count_peer(peers, s);
	}
	json_decref(held);
	return peers;
}
