/* router: patterns, precedence and parameters, against examples and against a brute-force model. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "httpbed.h"
#include "run_suite.h"
#include "seed.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define N_HANDLERS   6

static struct bed bed;
static struct brood_router *router;
static int client;
static FILE *messages; /* standard error, while a table is checked */
static char value[256]; /* of {v} in the last request */
static int value_len;
static char seen_path[24]; /* of the last request, as the middleware saw it */
static int seen_path_len;

static void
respond_with_index(struct brood_request *r, void *data, int index)
{
	ck_assert_ptr_eq(data, &router);
	ck_assert_int_eq(brood_request_param(r, "", value, sizeof value), -ENOENT);
	value_len = brood_request_param(r, "v", value, sizeof value);
	if (value_len >= 0) {
		char small[sizeof value];

		ck_assert_int_eq(brood_request_param(r, "v", small, (size_t)value_len), -ENOSPC);
	}
	(void)brood_respond(r, 210 + index, NULL, NULL, 0);
}

#define HANDLER(i)                                                  \
	static void handler##i(struct brood_request *r, void *data) \
	{                                                           \
		respond_with_index(r, data, i);                     \
	}
HANDLER(0)
HANDLER(1)
HANDLER(2)
HANDLER(3)
HANDLER(4)
HANDLER(5)

static void
middleware(struct brood_request *r, void *data)
{
	(void)data;
	ck_assert_int_eq(brood_request_param(r, "v", value, sizeof value), -ENOENT);
	seen_path_len = brood_request_path(r, seen_path, sizeof seen_path);
	(void)brood_respond_header(r, "X-Wrapped", "yes");
	brood_router_dispatch(router, r, &router);
}

static void
set_up(void)
{
	bed_open(&bed, &(struct brood_http_options){.on_request = middleware});
	client = bed_connect(&bed);
	messages = tmpfile();
	ck_assert_ptr_nonnull(messages);
}

static void
tear_down(void)
{
	(void)close(client);
	bed_close(&bed);
	brood_router_free(router);
	router = NULL;
	(void)fclose(messages);
}

/* Replaces the router. patterns ends with NULL. Returns what was printed. */
static const char *
use_routes(const char *const *patterns)
{
	static brood_request_fn *const handlers[N_HANDLERS] = {
	    handler0, handler1, handler2, handler3, handler4, handler5};
	static char printed[512];
	struct brood_route table[N_HANDLERS + 1] = {0};
	int saved = dup(STDERR_FILENO), error;
	off_t from = lseek(fileno(messages), 0, SEEK_END);

	for (size_t i = 0; patterns[i] != NULL; i++)
		table[i] = (struct brood_route){patterns[i], handlers[i]};
	brood_router_free(router);
	(void)dup2(fileno(messages), STDERR_FILENO);
	router = brood_router_new(table);
	error = errno;
	(void)dup2(saved, STDERR_FILENO);
	(void)close(saved);
	memset(printed, 0, sizeof printed);
	ck_assert_int_ge(pread(fileno(messages), printed, sizeof printed - 1, from), 0);
	ck_assert(router != NULL ? *printed == '\0' : error == EINVAL);
	return printed;
}

static char allow[128]; /* of the last response */

/* Returns the index of the route that was called, or else the status. */
static int
ask(const char *method, const char *target)
{
	char request[1024];
	struct text t = {0};
	struct answer a;
	const char *header;
	size_t at = 0;

	(void)snprintf(
	    request, sizeof request, "%s %s HTTP/1.1\r\nHost: t\r\n\r\n", method, target);
	bed_say(&bed, client, request);
	BED_UNTIL(&bed, (bed_read(client, &t), answer_take(&t, &at, *method == 'H', &a)));
	ck_assert_msg(answer_has(&a, "X-Wrapped: yes"), "%s: %s", target, t.data);
	*allow = '\0';
	header = strstr(t.data, "\r\nAllow: ");
	if (header != NULL)
		(void)sscanf(header, "\r\nAllow: %127[^\r]", allow);
	free(a.body);
	text_free(&t);
	return a.status < 400 ? a.status - 210 : a.status;
}

START_TEST(requests_reach_the_most_specific_route)
{
	static const struct {
		const char *method, *target;
		int result;
		const char *text; /* {v}, or the Allow header */
	} rows[] = {
	    {"GET", "/", 0, NULL},
	    {"GET", "HTTP://host?x", 0, NULL},
	    {"GET", "/notes/7?v=8", 1, "7"},
	    {"HEAD", "http://host/notes/a+b%20c%2Fd%2541%", 1, "a+b c/d%41%"},
	    {"GET", "/%6eotes/new", 2, NULL},
	    {"DELETE", "/notes/new", 3, "new"},
	    {"PUT", "/notes/7", 405, "DELETE, GET, HEAD"},
	    {"GET", "/notes/", 404, NULL},
	    {"GET", "/notes/7/", 404, NULL},
	    {"GET", "/notes%2F7", 404, NULL},
	    {"GET", "/notes/a%00", 404, NULL},
	    {"PATCH", "/files/a//.b/...?c/..", 4, "a//.b/..."},
	    {"GET", "/files/", 4, ""},
	    {"GET", "/files", 404, NULL},
	    {"GET", "/files//etc", 404, NULL},
	    {"GET", "/files/a/../b", 404, NULL},
	    {"GET", "/files/a%2f%2e%2E", 404, NULL},
	    {"GET", "/1/2/3/4/5/6/7/8/9/x", 5, "x"},
	    {"GET", "/1/2/3/4/5/6/7/8/0/x", 404, NULL},
	    {"OPTIONS", "*", 404, NULL},
	};

	use_routes((const char *[]){"GET /{$}", "GET /notes/{v}", "GET /notes/new",
	    "DELETE \t/notes/{v}", "/files/{v...}", "/1/{vv}/3/4/5/6/7/8/9/{v}", NULL});
	for (size_t i = 0; i < COUNT(rows); i++) {
		int result = ask(rows[i].method, rows[i].target);

		ck_assert_msg(result == rows[i].result, "%s: %d", rows[i].target, result);
		if (rows[i].text != NULL)
			ck_assert_str_eq(result == 405 ? allow : value, rows[i].text);
		else if (result < N_HANDLERS)
			ck_assert_int_eq(value_len, -ENOENT);
	}
	use_routes((const char *[]){"/{v...}", "OPTIONS /", NULL});
	ck_assert_int_eq(ask("OPTIONS", "*"), 1);
}
END_TEST

START_TEST(dot_components_reach_no_route_that_ends_in_a_slash)
{
	use_routes((const char *[]){"/", "/public/", NULL});
	ck_assert_int_eq(ask("GET", "/public/../admin"), 404);
	ck_assert_int_eq(ask("GET", "/public/a%2f%2e%2E"), 404);
	ck_assert_int_eq(ask("GET", "/public//%00/../a"), 404);
	ck_assert_int_eq(ask("GET", "/./public/a"), 404);
	ck_assert_int_eq(ask("GET", "/public/.a/...?/.."), 1);
	/* These must not fall through to the catch-all route, which may be less strict. */
	ck_assert_int_eq(ask("GET", "/public//a"), 1);
	ck_assert_int_eq(ask("GET", "/public/%00"), 1);
}
END_TEST

START_TEST(middleware_sees_the_path_that_the_router_matches)
{
	static const char *const spellings[] = {
	    "/admin/a+b", "/%61dmin/a%2Bb?x=/..", "http://host/admin/a+b", "/admin/a+b#x"};
	static const char *const invalid[] = {
	    "/a/../admin/", "/a/%2e", "//admin/", "/%2Fadmin/", "/admin/%00", "*"};

	use_routes((const char *[]){"/admin/", NULL});
	for (size_t i = 0; i < COUNT(spellings); i++) {
		ck_assert_int_eq(ask("GET", spellings[i]), 0);
		ck_assert_str_eq(seen_path, "/admin/a+b");
		ck_assert_int_eq(seen_path_len, 10);
	}
	for (size_t i = 0; i < COUNT(invalid); i++) {
		(void)ask("OPTIONS", invalid[i]);
		ck_assert_msg(seen_path_len == -EINVAL, "%s", invalid[i]);
	}
	(void)ask("GET", "http://host?x");
	ck_assert_str_eq(seen_path, "/");
	(void)ask("GET", "/admin/89012345678901234");
	ck_assert_int_eq(seen_path_len, -ENOSPC);
}
END_TEST

START_TEST(a_bad_pattern_is_named)
{
	static const char *const bad[] = {"", "GET", "GET ", "notes", "host/notes", "get /a",
	    "CONNECT /", "GET POST /a", "/a b", "/a?b", "/a//b", "/{", "/}", "/{}", "/{...}", "/{a",
	    "/a{b}", "/{a}b", "/{a}{b}", "/{a-b}", "/{a...}/b", "/{a...}/", "/{$}/a", "/a{$}",
	    "/{a}/{a}", "/{a}/{a...}", "/{a}}"};

	for (size_t i = 0; i < COUNT(bad); i++) {
		char expected[64];
		const char *printed = use_routes((const char *[]){"PUT /good", bad[i], NULL});

		(void)snprintf(expected, sizeof expected, "invalid route \"%s\": ", bad[i]);
		ck_assert_msg(router == NULL && strstr(printed, expected) != NULL, "%s", bad[i]);
	}
	ck_assert_ptr_nonnull(strstr(use_routes((const char *[]){"GET /{a}", "GET /{b}", NULL}),
	    "\"GET /{b}\" conflicts with \"GET /{a}\""));
	ck_assert_ptr_null(brood_router_new((struct brood_route[]){{"/", NULL}, {NULL, NULL}}));
	mem_fail_at(1, 1);
	ck_assert_ptr_null(brood_router_new((struct brood_route[]){{NULL, NULL}}));
	ck_assert_int_eq(errno, ENOMEM);
}
END_TEST

/* --- the model ------------------------------------------------------------------------------- */

/* Patterns have up to three segments of "a" and "b", so these requests tell any two of them apart. */
static const char *const methods[] = {"GET", "HEAD", "POST", "PUT"};
#define N_PATHS (2 * (3 + 9 + 27 + 81) + 1)
static char paths[N_PATHS][12];

struct model {
	char pattern[64];
	bool matches[N_PATHS][COUNT(methods)];
};

static void
list_paths(void)
{
	size_t n = 1;

	(void)strcpy(paths[0], "/");
	for (size_t i = 0; n < N_PATHS; i += 2) {
		for (const char *c = "abc"; *c != '\0'; c++, n += 2) {
			size_t len = strlen(paths[i]);

			memcpy(paths[n], paths[i], len);
			paths[n][len] = *c;
			memcpy(paths[n + 1], paths[n], len + 1);
			paths[n + 1][len + 1] = '/';
		}
	}
}

/* In shape, '?' stands for one letter and '*' for the rest. */
static bool
fits(const char *shape, const char *path)
{
	for (; *shape != '\0' && *shape != '*'; shape++, path++) {
		if (*shape == '?' ? *path == '\0' || *path == '/' : *shape != *path)
			return false;
	}
	return *shape == '*' || *path == '\0';
}

static void
draw_route(struct model *m)
{
	static const char *const pieces[][2] = {{"/a", "/a"}, {"/%62", "/b"}, {"/{w%u}", "/?"},
	    {"/", "/*"}, {"/{v...}", "/*"}, {"/{$}", "/"}};
	unsigned method = seed_draw(4), n = 1 + seed_draw(3);
	char shape[12], *s = shape, *p = m->pattern;

	if (method < 3)
		p += sprintf(p, "%s ", methods[method]);
	for (unsigned i = 0; i < n; i++) {
		unsigned k = seed_draw(i + 1 < n ? 3 : 6);

		p += k == 2 ? sprintf(p, "/{w%u}", i) : sprintf(p, "%s", pieces[k][0]);
		s = stpcpy(s, pieces[k][1]);
	}
	for (size_t i = 0; i < N_PATHS; i++) {
		for (unsigned j = 0; j < COUNT(methods); j++)
			m->matches[i][j] = fits(shape, paths[i]) &&
			                   (method == 3 || method == j || (method == 0 && j == 1));
	}
}

/* Whether some request matches a, and matches b or does not. */
static bool
has_request(const struct model *a, const struct model *b, bool matches_b)
{
	for (size_t i = 0; i < N_PATHS; i++) {
		for (size_t j = 0; j < COUNT(methods); j++) {
			if (a->matches[i][j] && b->matches[i][j] == matches_b)
				return true;
		}
	}
	return false;
}

static void
check_request(const struct model *models, size_t n, size_t path, size_t method)
{
	int expected = 404, result = ask(methods[method], paths[path]);
	char allowed[32] = "";

	for (size_t j = 0, len = 0; j < COUNT(methods); j++) {
		for (size_t i = 0; i < n; i++) {
			if (!models[i].matches[path][j])
				continue;
			len +=
			    (size_t)sprintf(allowed + len, "%s%s", len > 0 ? ", " : "", methods[j]);
			expected = 405;
			break;
		}
	}
	for (size_t i = 0; i < n; i++) {
		if (models[i].matches[path][method] &&
		    (expected == 405 || !has_request(&models[i], &models[expected], false)))
			expected = (int)i;
	}
	ck_assert_msg(result == expected && strcmp(allow, expected == 405 ? allowed : "") == 0,
	    SEED_FMT "%s %s: %d (%s), not %d (%s)", seed_now, methods[method], paths[path], result,
	    allow, expected, allowed);
}

START_TEST(tables_behave_as_sets_of_requests)
{
	list_paths();
	for (uint64_t seed = 0; seed_next(&seed, 200);) {
		struct model models[N_HANDLERS];
		const char *patterns[N_HANDLERS + 1] = {0};
		size_t n = 0;

		while (n < N_HANDLERS) {
			struct model *m = &models[n];
			bool conflicts = false;

			draw_route(m);
			for (const struct model *old = models; old < m; old++)
				conflicts |=
				    has_request(m, old, true) &&
				    has_request(m, old, false) == has_request(old, m, false);
			patterns[n] = m->pattern;
			use_routes(patterns);
			ck_assert_msg(
			    (router == NULL) == conflicts, SEED_FMT "%s", seed_now, m->pattern);
			n += !conflicts;
		}
		/* The short paths come first, and match more often. */
		for (int i = 0; i < 60; i++)
			check_request(models, n, seed_draw(1 + seed_draw(N_PATHS)), seed_draw(4));
	}
}
END_TEST

static bool
leaves_directory(const char *text)
{
	char padded[80];

	(void)snprintf(padded, sizeof padded, "/%s/", text);
	return *text == '/' || strstr(padded, "/./") != NULL || strstr(padded, "/../") != NULL;
}

START_TEST(a_parameter_is_the_text_that_was_encoded)
{
	use_routes((const char *[]){"/one/{v}/end", "/rest/{v...}", NULL});
	for (uint64_t seed = 0; seed_next(&seed, 3000);) {
		unsigned is_rest = seed_draw(2);
		char text[64], target[256], *p = stpcpy(target, is_rest ? "/rest/" : "/one/");
		int expected = (int)is_rest;

		seed_text(text);
		for (char *c = text; seed % 2 == 0 && *c != '\0'; c++)
			*c = "../+a"[seed_draw(5)];
		for (const char *c = text; *c != '\0'; c++) {
			if (strchr(is_rest ? "aZ0.+=;/" : "aZ0.+=;", *c) != NULL &&
			    seed_draw(3) > 0)
				*p++ = *c;
			else
				p += sprintf(
				    p, seed_draw(2) ? "%%%02x" : "%%%02X", (unsigned char)*c);
		}
		(void)stpcpy(p, is_rest ? "?v=/.." : "/end");
		if (leaves_directory(text) || (*text == '\0' && !is_rest))
			expected = 404;
		ck_assert_msg(ask("GET", target) == expected, SEED_FMT "%s", seed_now, target);
		ck_assert_msg(
		    expected == 404 || (strcmp(value, text) == 0 && value_len == (int)strlen(text)),
		    SEED_FMT "%s", seed_now, target);
	}
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, requests_reach_the_most_specific_route);
	tcase_add_test(tc, dot_components_reach_no_route_that_ends_in_a_slash);
	tcase_add_test(tc, middleware_sees_the_path_that_the_router_matches);
	tcase_add_test(tc, a_bad_pattern_is_named);
	tcase_add_test(tc, tables_behave_as_sets_of_requests);
	tcase_add_test(tc, a_parameter_is_the_text_that_was_encoded);
}

int
main(void)
{
	return run_suite("router", set_up, tear_down, add_tests);
}
