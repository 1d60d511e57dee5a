/*
 * systemd_socket: the addresses of the .socket unit of a service. The program finds the sockets as it
 * did, from descriptor 3 on.
 */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/mem.h"
#include "lib/util/units.h"
#include "brood/import/systemd.h"

#define PATH_MOST 107 /* bytes that the path of a socket may have */

static const char odd[] = " \t?&=%"; /* in the name of a user: not for an address */

static const struct unit_line *
get(const struct sd *s, const char *key)
{
	return unit_get(&s->now->socket, "Socket", key);
}

static void
add_option(struct str *address, const char *name, const char *value)
{
	str_addf(address, "%c%s=%s", strchr(str_text(address), '?') ? '&' : '?', name, value);
}

static void
copy_option(struct str *address, const char *name, const struct unit_line *l)
{
	add_option(address, name, str_text(&l->value));
	sd_mark_converted(l);
}

static void
add_unix_options(struct sd *s, struct str *address)
{
	const struct unit_line *mode = get(s, "SocketMode"), *user = get(s, "SocketUser");
	const struct unit_line *group = get(s, "SocketGroup");
	unsigned long bits = mode ? strtoul(str_text(&mode->value), NULL, 8) : 0666;
	char text[16];

	(void)snprintf(text, sizeof(text), "%04lo", bits & 0777);
	add_option(address, "mode", text);
	sd_mark_converted(mode);
	if (user && !strpbrk(str_text(&user->value), odd))
		copy_option(address, "owner", user);
	if (group && !strpbrk(str_text(&group->value), odd))
		copy_option(address, "group", group);
}

/* "8000", "127.0.0.1:8000", "[::1]:8000" with its host checked. false: it is something else. */
static bool
add_host(const char *text, struct str *address)
{
	const char *colon = strrchr(text, ':'), *port = colon ? colon + 1 : text;
	char host[INET6_ADDRSTRLEN + 2] = "";
	unsigned char bytes[16];
	size_t len = colon ? (size_t)(colon - text) : 0;
	uint64_t n;

	if (units_parse_uint(port, 65535, &n) < 0 || n == 0 || len >= sizeof(host))
		return false;
	memcpy(host, text, len);
	if (!colon)
		str_addf(address, "*:%s", port);
	else if (strcmp(host, "[::]") == 0)
		str_addf(address, "*:%s", port);
	else if (host[0] == '[' && len > 2 && host[len - 1] == ']') {
		host[len - 1] = '\0';
		if (inet_pton(AF_INET6, host + 1, bytes) != 1)
			return false;
		str_addf(address, "[%s]:%s", host + 1, port);
	} else {
		if (inet_pton(AF_INET, host, bytes) != 1)
			return false;
		str_addf(address, "%s:%s", host, port);
	}
	return true;
}

/* false: brood has no such address. */
static bool
read_address(struct sd *s, const struct unit_line *l, struct str *address)
{
	const struct unit_line *backlog = get(s, "Backlog"), *name = get(s, "FileDescriptorName");
	bool datagram = strcmp(l->key, "ListenDatagram") == 0;
	struct str text = {0};
	bool good = true;
	uint64_t n;

	sd_expand(s, &s->now->socket, l, str_text(&l->value), &text);
	if (*str_text(&text) == '/') {
		good = !datagram && text.len <= PATH_MOST && text.data[text.len - 1] != '/' &&
		       !strpbrk(text.data, "?&");
		str_addf(address, "unix:%s", text.data);
		add_unix_options(s, address);
	} else {
		str_add(address, datagram ? "udp:" : "");
		good = add_host(str_text(&text), address);
	}
	if (good && backlog && units_parse_uint(str_text(&backlog->value), 65535, &n) == 0 && n > 0)
		copy_option(address, "backlog", backlog);
	if (good && name && name_is_valid(str_text(&name->value)))
		copy_option(address, "name", name);
	s->im->draft.failed |= str_failed(address);
	str_free(&text);
	return good;
}

/* systemd makes the directory of a socket. brood does not, and opens its sockets before it starts
 * the job that makes those of RuntimeDirectory=. */
static void
check_directory(struct sd *s, const struct about *at, const char *path)
{
	const char *slash = strrchr(path, '/');
	struct str directory = {0};
	const char *made;
	bool changes;

	str_add_n(&directory, path, slash > path ? (size_t)(slash - path) : 1);
	s->im->draft.failed |= str_failed(&directory);
	made = sd_variable(s, "RUNTIME_DIRECTORY", &changes);
	if (!s->im->draft.failed && (import_kind(s->im, directory.data) != PATH_DIRECTORY ||
	                                (made && strstr(made, directory.data) && slash > path + 4)))
		draft_note(&s->im->draft, at,
		    "to create it at every boot, add `d DIRECTORY 0755` to "
		    "/etc/tmpfiles.d/brood.conf, then run `systemd-tmpfiles --create`",
		    "brood does not create the directory %s, and cannot start without it",
		    directory.data);
	str_free(&directory);
}

static bool
add_address(struct sd *s, const struct unit_line *l)
{
	struct about at = sd_about(s, &s->now->socket, l);
	struct str address = {0};
	bool added = false;

	if (!read_address(s, l, &address))
		draft_note(&s->im->draft, &at,
		    "use an address format from brood.conf(5), such as unix:/run/shop.sock",
		    "brood cannot listen on this address");
	else if (!s->im->draft.failed)
		added = draft_listen(&s->im->draft, &at, sd_from(s, l), str_text(&address));
	if (added && *str_text(&l->value) == '/')
		check_directory(s, &at, str_text(&l->value));
	str_free(&address);
	return added;
}

/* The first socket as standard input: programs of inetd and FastCGI. */
static bool
is_stdin(const struct sd *s)
{
	const struct unit_line *l = sd_get(s, "StandardInput");

	return l && strcmp(str_text(&l->value), "socket") == 0;
}

bool
sd_add_sockets(struct sd *s)
{
	static const char *const known[] = {"ListenStream", "ListenDatagram", NULL};
	const struct unit *u = &s->now->socket;
	const struct unit_line *accept = get(s, "Accept");
	size_t n = 0;

	if (u->lines_len == 0)
		return false;
	if (sd_is_true(accept, false)) {
		struct about at = sd_about(s, u, accept);

		draft_note(&s->im->draft, &at,
		    "leave it to systemd, or accept connections with a program such as socat",
		    "brood does not start a process per connection");
		return false;
	}
	for (size_t i = 0; i < u->lines_len; i++) {
		const struct unit_line *l = &u->lines[i];
		struct about at = sd_about(s, u, l);

		if (strcmp(l->section, "Socket") != 0 || !word_begins(l->key, "Listen") ||
		    l->value.len == 0)
			continue;
		if (word_is(l->key, known))
			n += add_address(s, l);
		else
			draft_note(&s->im->draft, &at, "have the program open it",
			    "brood opens only stream sockets and UDP ports");
	}
	sd_mark_converted(accept);
	if (n > 0 && is_stdin(s))
		sd_mark_converted(sd_get(s, "StandardInput"));
	if (n > 0)
		KEY(s, "it gets its sockets the same way as under systemd", "take",
		    is_stdin(s) ? "stdin" : "fds");
	return n > 0;
}

/* The value of an option at *i, as "-b VALUE", "--bind VALUE" or "--bind=VALUE", or NULL. */
static const char *
option_value(const struct words *w, size_t *i, const char *letter, const char *name)
{
	const char *word = w->items[*i];
	size_t len = strlen(name);

	if (strcmp(word, letter) == 0 || strcmp(word, name) == 0)
		return ++*i < w->len ? w->items[*i] : NULL;
	return strncmp(word, name, len) == 0 && word[len] == '=' ? word + len + 1 : NULL;
}

bool
sd_add_gunicorn_socket(
    struct sd *s, const struct command *c, const char *directory, const char *user)
{
	const struct unit_line *group = sd_get(s, "Group");
	struct about at = sd_about(s, &s->now->unit, c->line);
	const char *bind = NULL;
	unsigned long mask = 0;
	struct str address = {0};
	char *path = NULL, text[16];
	size_t binds = 0;
	bool added = false;

	for (size_t i = 1; i < c->words.len; i++) {
		size_t k = i;
		const char *value = option_value(&c->words, &i, "-b", "--bind");

		binds += value != NULL;
		bind = value ? value : bind;
		value = i == k ? option_value(&c->words, &i, "-m", "--umask") : NULL;
		mask = value ? strtoul(value, NULL, 0) : mask;
	}
	if (strcmp(c->program, "gunicorn") == 0 && binds == 1 && word_begins(bind, "unix:"))
		path = import_path(directory, bind + strlen("unix:"));
	if (path && strlen(path) <= PATH_MOST && !strpbrk(path, "?&")) {
		(void)snprintf(text, sizeof(text), "%04lo", 0777 & ~mask);
		str_addf(&address, "unix:%s", path);
		add_option(&address, "mode", text);
		if (*user && !strpbrk(user, odd))
			add_option(&address, "owner", user);
		if (group && !s->now->of_user && !strpbrk(str_text(&group->value), odd))
			add_option(&address, "group", str_text(&group->value));
		s->im->draft.failed |= str_failed(&address);
		added = !s->im->draft.failed && draft_listen(&s->im->draft, &at,
		                                    "from its --bind, so that the old process "
		                                    "keeps serving until the new one is ready",
		                                    address.data);
	}
	if (added) {
		KEY(s, "gunicorn uses the inherited socket and ignores --bind", "take", "fds");
		check_directory(s, &at, path);
	}
	mem_free(path);
	str_free(&address);
	return added;
}
