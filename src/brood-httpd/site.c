/*
 * site: what there is to ask for. Everything is read-only, and nothing of a request but its path, the
 * header Host and one number is looked at.
 *
 * The figures of the last hour are kept while somebody has looked at the page in the last hour, or if
 * the configuration asks for it. Only then does a timer ask the master by itself.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/proto/printable.h"
#include "lib/util/str.h"
#include "lib/client/member.h"
#include "lib/client/overview.h"
#include "lib/client/promtext.h"
#include "brood-httpd/asker.h"
#include "brood-httpd/assets.h"
#include "brood-httpd/history.h"
#include "brood-httpd/hosts.h"
#include "brood-httpd/httpd.h"

#define HOUR_MS (3600 * UINT64_C(1000))

/* A request that waits for the master. */
struct visit {
	struct httpd *httpd;
	struct brood_request *request;
	const struct place *place;
};

struct place {
	const char *path, *type;
	/* A part of the page: its content. */
	const unsigned char *content;
	const size_t *len;
	/* Else: how it is made of the master's answer. Returns the status of HTTP. */
	int (*make)(const struct answer *a, struct visit *v, struct str *out);
	bool with_reports;
};

/* --- what is made of an answer ------------------------------------------------------------------- */

static int
make_metrics(const struct answer *a, struct visit *v, struct str *out)
{
	(void)v;
	if (!a->status) {
		str_addf(out, "%s\n", a->error);
		return 503;
	}
	promtext_add(out, a->status, a->wall_ms);
	return 200;
}

static int
make_livez(const struct answer *a, struct visit *v, struct str *out)
{
	(void)v;
	str_addf(out, "%s\n", a->status ? "ok" : a->error);
	return a->status ? 200 : 503;
}

static int
make_readyz(const struct answer *a, struct visit *v, struct str *out)
{
	bool is_ready = a->status != NULL;
	const json_t *app;
	size_t i;

	(void)v;
	if (!a->status)
		str_addf(out, "%s\n", a->error);
	if (strcmp(text_of(a->status, "state"), "stopping") == 0) {
		is_ready = false;
		str_add(out, "the master is stopping\n");
	}
	json_array_foreach(json_object_get(a->status, "apps"), i, app)
	{
		/* Neither a scheduled job nor an app that a deploy is adding or removing is in service. */
		if (overview_app_is_well(app) || json_is_string(json_object_get(app, "next_run")) ||
		    json_is_true(json_object_get(app, "transient")))
			continue;
		is_ready = false;
		str_addf(out, "%s: %s, %lld of %lld workers are ready\n", text_of(app, "name"),
		    text_of(app, "state"), (long long)number_of(app, "ready"),
		    (long long)number_of(app, "workers"));
	}
	if (is_ready)
		str_add(out, "ok\n");
	return is_ready ? 200 : 503;
}

/* A copy of the answer to `status` whose apps are copies, too, without those members. The rest is
 * shared, so it must not be changed. */
static json_t *
copy_status(const json_t *status, const char *const *without)
{
	json_t *copy = json_copy((json_t *)(uintptr_t)status), *apps = json_array();
	json_t *app;
	size_t i;

	json_array_foreach(json_object_get(status, "apps"), i, app)
	{
		json_t *one = json_copy(app);

		for (const char *const *name = without; *name; name++)
			(void)json_object_del(one, *name);
		(void)json_array_append_new(apps, one);
	}
	(void)json_object_set_new(copy, "apps", apps);
	return copy;
}

static int
add_json(struct str *out, json_t *v, size_t flags)
{
	char *text = json_dumps(v, flags);

	json_decref(v);
	if (!text)
		return 500;
	str_addf(out, "%s\n", text);
	free(text);
	return 200;
}

static int
add_json_error(struct str *out, const struct answer *a)
{
	(void)add_json(out, json_pack("{s:s}", "error", a->error), 0);
	return 503;
}

/* As `brood status --json` prints it. */
static int
make_status(const struct answer *a, struct visit *v, struct str *out)
{
	static const char *const without[] = {"metrics", "last_deaths", "last_runs", NULL};

	(void)v;
	return a->status ? add_json(out, copy_status(a->status, without), JSON_INDENT(2))
	                 : add_json_error(out, a);
}

/* For page.js: the status with the last deaths and the history, from the step that it asks for. */
static int
make_page(const struct answer *a, struct visit *v, struct str *out)
{
	static const char *const without[] = {"metrics", NULL};
	char from[24] = "";
	json_t *page;

	if (!a->status)
		return add_json_error(out, a);
	page = copy_status(a->status, without);
	(void)json_object_set_new(page, "host", json_shown(v->httpd->machine));
	(void)brood_request_query(v->request, "from", from, sizeof(from));
	if (v->httpd->history)
		history_put(v->httpd->history, page, strtoull(from, NULL, 10));
	return add_json(out, page, JSON_COMPACT | JSON_REAL_PRECISION(5));
}

/* --- the places ---------------------------------------------------------------------------------- */

#define TEXT "text/plain; charset=utf-8"
#define JSON "application/json"

static const struct place places[] = {
    {.path = "/",
        .type = "text/html; charset=utf-8",
        .content = asset_html,
        .len = &asset_html_len},
    {.path = "/page.css",
        .type = "text/css; charset=utf-8",
        .content = asset_css,
        .len = &asset_css_len},
    {.path = "/page.js",
        .type = "text/javascript; charset=utf-8",
        .content = asset_js,
        .len = &asset_js_len},
    {.path = "/page.json", .type = JSON, .make = make_page, .with_reports = true},
    {.path = "/status.json", .type = JSON, .make = make_status},
    {.path = "/metrics",
        .type = "text/plain; version=0.0.4; charset=utf-8",
        .make = make_metrics,
        .with_reports = true},
    {.path = "/livez", .type = TEXT, .make = make_livez},
    {.path = "/readyz", .type = TEXT, .make = make_readyz},
};

static const struct place *
find_place(const char *target)
{
	size_t len = strcspn(target, "?#");

	for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++)
		if (strlen(places[i].path) == len && strncmp(places[i].path, target, len) == 0)
			return &places[i];
	return NULL;
}

/* --- answering ----------------------------------------------------------------------------------- */

static void
respond(struct brood_request *r, int status, const char *type, const void *body, size_t len)
{
	static const char *const headers[][2] = {
	    {"Cache-Control", "no-store"},
	    {"Content-Security-Policy",
	        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
	        "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
	    {"Cross-Origin-Resource-Policy", "same-origin"},
	    {"Referrer-Policy", "no-referrer"},
	    {"X-Content-Type-Options", "nosniff"},
	    {"X-Frame-Options", "DENY"},
	};

	for (size_t i = 0; i < sizeof(headers) / sizeof(*headers); i++)
		(void)brood_respond_header(r, headers[i][0], headers[i][1]);
	/* If the client has gone there is nobody to tell. */
	(void)brood_respond(r, status, type, body, len);
}

static void
respond_text(struct brood_request *r, int status, const char *text)
{
	respond(r, status, TEXT, text, strlen(text));
}

static void
on_answer(const struct answer *a, void *arg)
{
	struct visit *v = arg;
	struct str out = {0};
	int status = v->place->make(a, v, &out);

	if (str_failed(&out) || status == 500)
		respond_text(v->request, 500, "out of memory\n");
	else
		respond(v->request, status, v->place->type, str_text(&out), out.len);
	str_free(&out);
	free(v);
}

static void
ask(struct httpd *h, struct brood_request *r, const struct place *place)
{
	struct visit *v = malloc(sizeof(*v));

	if (!v) {
		respond_text(r, 500, "out of memory\n");
		return;
	}
	*v = (struct visit){.httpd = h, .request = r, .place = place};
	asker_ask(h->asker, place->with_reports, on_answer, v);
}

void
site_on_request(struct brood_request *r, void *data)
{
	const char *method = brood_request_method(r);
	const struct place *place = find_place(brood_request_target(r));
	struct httpd *h = data;

	if (!hosts_allow(brood_request_header(r, "Host"), h->machine, h->hosts)) {
		respond_text(r, 403,
		    "Unknown host name. If it is correct, add it to hosts in the [http] section; "
		    "see brood.conf(5).\n");
	} else if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
		(void)brood_respond_header(r, "Allow", "GET, HEAD");
		respond_text(r, 405, "This server is read-only.\n");
	} else if (!place) {
		respond_text(r, 404,
		    "Not found. Try /, /metrics, /livez, /readyz and /status.json; see "
		    "brood-httpd(8).\n");
	} else if (place->content) {
		respond(r, 200, place->type, place->content, *place->len);
	} else {
		if (place->make == make_page) {
			h->seen_ms = brood_now(h->loop);
			site_begin_history(h);
		}
		if (place->with_reports)
			asker_count_connections(h->asker);
		ask(h, r, place);
	}
}

/* --- the last hour ------------------------------------------------------------------------------- */

static void
on_tick_answer(const struct answer *a, void *arg)
{
	(void)a;
	(void)arg;
}

static void
on_tick(struct brood_loop *loop, void *arg)
{
	struct httpd *h = arg;

	if (!h->keep_history && brood_now(loop) >= h->seen_ms + HOUR_MS) {
		site_done(h);
		return;
	}
	asker_count_connections(h->asker);
	asker_ask(h->asker, false, on_tick_answer, NULL);
}

void
site_begin_history(struct httpd *h)
{
	if (!h->history)
		h->history = history_new();
	if (!h->history || h->tick != 0)
		return;
	h->tick = brood_set_interval(h->loop, HISTORY_STEP_MS, on_tick, h);
	brood_unref(h->loop, h->tick);
}

void
site_done(struct httpd *h)
{
	if (h->tick != 0)
		brood_clear(h->loop, h->tick);
	h->tick = 0;
	history_free(h->history);
	h->history = NULL;
}
