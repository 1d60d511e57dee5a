/*
 * hosts: whether a client asks by a name that belongs to this server. A page of a stranger can make its
 * own name lead here, and its script would then read the answers as its own. The browser sends that
 * name, so a name that nobody gave to this server is refused.
 */
#ifndef BROOD_HTTPD_HOSTS_H
#define BROOD_HTTPD_HOSTS_H

/* host: the header Host, with or without a port, or NULL. Allowed are none (no browser), IP addresses,
 * localhost and what ends in .localhost, the machine's name as a whole or up to its first dot, and the
 * names in `names`, which are separated by spaces. */
bool hosts_allow(const char *host, const char *machine, const char *names);

#endif
