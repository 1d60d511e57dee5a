/*
 * assetname: errs on the side of "no". A server may load every file of a directory, such as its migrations, so it
 * must never find one from another release there.
 */
#include "brood/releases/assetname.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/conf/conf.h"

#define LOWERCASE "abcdefghijklmnopqrstuvwxyz"
#define BASE64URL LOWERCASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

constexpr size_t HASH_LEN = 8;

/* Removes the last extension of name if it is in the list. */
static bool
cut_extension(char *name, const char *const *list)
{
	char *dot = strrchr(name, '.');

	if (!dot || !word_is(dot, list)) {
		return false;
	}
	*dot = '\0';
	return true;
}

/* Returns false unless browsers fetch files of this type. Source maps are left out, so that they can be withdrawn. */
static bool
cut_to_stem(char *name)
{
	static const char *const compressed[] = {".gz", ".br", NULL};
	static const char *const types[] = {".js", ".mjs", ".css", ".wasm", ".woff", ".woff2",
	    ".ttf", ".otf", ".eot", ".svg", ".png", ".jpg", ".jpeg", ".gif", ".webp", ".avif",
	    ".ico", NULL};
	static const char *const after_hash[] = {".chunk", NULL}; /* Create React App */

	(void)cut_extension(name, compressed);
	if (!cut_extension(name, types)) {
		return false;
	}
	(void)cut_extension(name, after_hash);
	return true;
}

/* As from webpack, Sprockets and Django. */
static bool
ends_in_hexadecimal_hash(const char *stem)
{
	const char *end = stem + strlen(stem), *hash = end;

	while (hash > stem && strchr("0123456789abcdef", hash[-1])) {
		hash--;
	}
	return (size_t)(end - hash) >= HASH_LEN && (hash == stem || strchr("-._", hash[-1]));
}

/* As from Vite, Rollup and esbuild. */
static bool
ends_in_base64_hash(const char *stem)
{
	const char *hash;

	if (strlen(stem) < HASH_LEN) {
		return false;
	}
	hash = stem + strlen(stem) - HASH_LEN;
	if (hash > stem && !strchr("-.", hash[-1])) {
		return false;
	}
	/* Eight lowercase letters are usually a word, as in user.entities.js. */
	return strspn(hash, BASE64URL) == HASH_LEN && strspn(hash, LOWERCASE) < HASH_LEN;
}

static size_t
measure_usual_root(const char *path)
{
	static const char *const roots[] = {"public", "browser", "_astro", "_app", "_nuxt", NULL};
	static const char *const packages[] = {"node_modules", "site-packages", NULL};
	char name[NAME_MAX + 1];

	for (const char *at = path, *slash; (slash = strchr(at, '/')); at = slash + 1) {
		(void)snprintf(name, sizeof(name), "%.*s", (int)(slash - at), at);
		if (word_is(name, packages)) {
			return 0;
		}
		/* dist/server has a server's chunks, but a top-level one is part of a monorepo. */
		if (at > path && strcmp(name, "server") == 0) {
			return 0;
		}
		if (strstr(name, "static") || strstr(name, "assets") || word_is(name, roots)) {
			return (size_t)(slash + 1 - path);
		}
	}
	return 0;
}

static size_t
measure_named_root(const struct words *roots, const char *path)
{
	for (size_t i = 0; i < roots->len; i++) {
		size_t len = strlen(roots->items[i]) - word_ends(roots->items[i], "/");

		if (strncmp(path, roots->items[i], len) == 0 && path[len] == '/') {
			return len + 1;
		}
	}
	return 0;
}

bool
assetname_is_off(const struct conf_releases *conf)
{
	return conf->assets.len == 1 && strcmp(conf->assets.items[0], CONF_NO_ASSETS) == 0;
}

size_t
assetname_measure_root(const struct conf_releases *conf, const char *path)
{
	bool is_named = conf->assets.len > 0;
	size_t root = is_named ? measure_named_root(&conf->assets, path) : measure_usual_root(path);
	char stem[NAME_MAX + 1];

	if (root == 0 || assetname_is_off(conf)) {
		return 0;
	}
	(void)snprintf(stem, sizeof(stem), "%s", path_base(path));
	if (!cut_to_stem(stem)) {
		return 0;
	}
	/* Next.js has its own alphabet, and also puts hashes into the names of directories. */
	if (is_named || strstr(path, ".next/static/")) {
		return root;
	}
	return ends_in_hexadecimal_hash(stem) || ends_in_base64_hash(stem) ? root : 0;
}
