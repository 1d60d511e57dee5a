/*
 * hosts: see the header.
 */
#include "brood-httpd/hosts.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define HOST_MAX 254

static bool
is_address(const char *host)
{
	unsigned char bytes[16];

	return inet_pton(AF_INET, host, bytes) == 1 || inet_pton(AF_INET6, host, bytes) == 1;
}

/* Copies the host without its port, the brackets of IPv6 and a dot at its end. False: too long. */
static bool
take_name(const char *host, char name[HOST_MAX])
{
	size_t len = strcspn(host, ":");

	if (host[0] == '[') {
		host++;
		len = strcspn(host, "]");
	}
	if (len > 0 && host[len - 1] == '.')
		len--;
	if (len >= HOST_MAX)
		return false;
	memcpy(name, host, len);
	name[len] = '\0';
	return true;
}

static bool
ends_with(const char *name, const char *end)
{
	size_t len = strlen(name), end_len = strlen(end);

	return len > end_len && strcasecmp(name + len - end_len, end) == 0;
}

static bool
is_listed(const char *name, const char *names)
{
	size_t len = strlen(name);

	while (*names != '\0') {
		size_t word = strcspn(names, " ");

		if (len > 0 && word == len && strncasecmp(names, name, len) == 0)
			return true;
		names += word + (names[word] == ' ');
	}
	return false;
}

bool
hosts_allow(const char *host, const char *machine, const char *names)
{
	size_t first = strcspn(machine, ".");
	char name[HOST_MAX];

	if (!host || *host == '\0')
		return true;
	if (!take_name(host, name))
		return false;
	return is_address(name) || strcasecmp(name, "localhost") == 0 ||
	       ends_with(name, ".localhost") || is_listed(name, machine) ||
	       (first > 0 && strlen(name) == first && strncasecmp(name, machine, first) == 0) ||
	       is_listed(name, names);
}
