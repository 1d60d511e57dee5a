/*
 * known: servers that are known by the name of their program. They keep data, or have workers of their own, so that
 * one of each runs.
 */
#include <fnmatch.h>
#include <signal.h>
#include <string.h>

#include "lib/util/words.h"
#include "lib/conf/confparts.h"

static const struct known_server servers[] = {
    {.name = "apache2"},
    {.name = "caddy"},
    {.name = "etcd", .keeps_data = true},
    {.name = "haproxy"},
    {.name = "httpd"},
    {.name = "mariadbd", .keeps_data = true},
    {.name = "memcached"},
    {.name = "minio", .keeps_data = true},
    {.name = "mongod", .keeps_data = true},
    {.name = "mysqld", .keeps_data = true},
    {.name = "nats-server", .keeps_data = true},
    {.name = "nginx"},
    /* On TERM, PHP-FPM kills its workers in the middle of their requests. */
    {.name = "php-fpm", .stop_signal = SIGQUIT},
    {.name = "php-fpm[0-9]*", .stop_signal = SIGQUIT},
    /* On TERM, PostgreSQL waits until all clients have left, and would be aborted after stop_timeout. */
    {.name = "postgres", .keeps_data = true, .stop_signal = SIGINT, .ready = "pg_isready"},
    {.name = "rabbitmq-server", .keeps_data = true},
    {.name = "redis-server", .keeps_data = true, .ready = "redis-cli -e ping"},
    {.name = "temporal", .keeps_data = true},
    {.name = "traefik"},
    {.name = "valkey-server", .keeps_data = true, .ready = "valkey-cli -e ping"},
};

/* docker-entrypoint.sh prepares the data in the containers of most databases, and then becomes the server. */
const struct known_server *
known_server_find(char *const *argv)
{
	const char *name = argv && argv[0] ? path_base(argv[0]) : "";

	if (strcmp(name, "docker-entrypoint.sh") == 0 && argv[1])
		name = path_base(argv[1]);
	for (size_t i = 0; i < sizeof(servers) / sizeof(servers[0]); i++)
		if (fnmatch(servers[i].name, name, 0) == 0)
			return &servers[i];
	return NULL;
}
