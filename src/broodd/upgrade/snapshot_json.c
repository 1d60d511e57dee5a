/*
 * snapshot_json: see the header.
 */
#include "broodd/upgrade/snapshot_json.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/err.h"
#include "lib/util/mem.h"
#include "lib/proto/fields.h"

#define LEN(a)  (sizeof(a) / sizeof((a)[0]))
#define NO_MOST UINT64_MAX

#define APP(name, member, kind, most)    FIELD_OF(struct app, name, member, kind, most)
#define SLOT(name, member, kind, most)   FIELD_OF(struct slot, name, member, kind, most)
#define WORKER(name, member, kind, most) FIELD_OF(struct worker, name, member, kind, most)

static const struct field app_fields[] = {
    APP("name", name, FIELD_TEXT, 0),
    APP("wanted", wanted, FIELD_UINT, APP_GO),
    APP("last_number", last_number, FIELD_UINT, UINT32_MAX),
    APP("slots", slots_len, FIELD_UINT, 2 * CONF_WORKERS_MAX),
    APP("spares", spares_len, FIELD_UINT, CONF_WORKERS_MAX),
    APP("target", target_len, FIELD_UINT, CONF_WORKERS_MAX),
    APP("scaled", scaled, FIELD_BOOL, 0),
    APP("ever_ready", ever_ready, FIELD_BOOL, 0),
    APP("kind", kind, FIELD_UINT, KIND_MAX - 1),
    APP("first_us", first_us, FIELD_UINT, NO_MOST),
    APP("tells_ready", tells_ready, FIELD_BOOL, 0),
    APP("starts", starts, FIELD_UINT, NO_MOST),
    APP("deaths", deaths, FIELD_UINT, NO_MOST),
    APP("crashes", crashes, FIELD_UINT, NO_MOST),
    APP("alarm_s", alarm.due_s, FIELD_UINT, INT64_MAX),
    APP("run_waits", alarm.run_waits, FIELD_BOOL, 0),
    APP("restart_us", alarm.restart_us, FIELD_UINT, NO_MOST),
};

static const struct field generation_fields[] = {
    FIELD_OF(struct inherited_app, "generation", generation, FIELD_UINT, UINT32_MAX),
    FIELD_OF(struct inherited_app, "task", task, FIELD_UINT, INHERITED_TASK_MAX - 1),
    FIELD_OF(struct inherited_app, "task_generation", to, FIELD_UINT, UINT32_MAX),
    FIELD_OF(struct inherited_app, "previous", previous, FIELD_UINT, UINT32_MAX),
    FIELD_OF(struct inherited_app, "last_worker", last_worker, FIELD_UINT, UINT32_MAX),
    FIELD_OF(struct inherited_app, "epollsets", epollsets, FIELD_BOOL, 0),
    FIELD_OF(struct inherited_app, "released", released, FIELD_BOOL, 0),
    FIELD_OF(struct inherited_app, "told_uncounted", told_uncounted, FIELD_BOOL, 0),
};

static const struct field op_fields[] = {
    FIELD_OF(struct inherited_op, "kind", it.kind, FIELD_UINT, OP_KIND_MAX - 1),
    FIELD_OF(struct inherited_op, "workers", it.workers, FIELD_UINT, CONF_WORKERS_MAX),
    FIELD_OF(struct inherited_op, "slot", it.slot, FIELD_INT, 0),
    FIELD_OF(struct inherited_op, "starting", it.starting, FIELD_BOOL, 0),
    FIELD_OF(struct inherited_op, "automatic", it.automatic, FIELD_BOOL, 0),
    FIELD_OF(struct inherited_op, "reason", it.reason, FIELD_TEXT, 0),
    FIELD_OF(struct inherited_op, "generation", target, FIELD_UINT, UINT32_MAX),
};

static const struct field slot_fields[] = {
    SLOT("index", index, FIELD_UINT, UINT32_MAX),
    SLOT("state", state, FIELD_UINT, SLOT_STATE_MAX - 1),
    SLOT("seat", seat, FIELD_UINT, 1),
    SLOT("back", back, FIELD_UINT, CONF_WORKERS_MAX),
    SLOT("drained", drained, FIELD_BOOL, 0),
    SLOT("blocked", blocked, FIELD_BOOL, 0),
    SLOT("recycled", recycled, FIELD_BOOL, 0),
    SLOT("ended_as_job", ended_as_job, FIELD_BOOL, 0),
    SLOT("at_generation", at_generation, FIELD_UINT, UINT32_MAX),
    SLOT("at_number", at_number, FIELD_UINT, UINT32_MAX),
    SLOT("stalls", stalls, FIELD_UINT, NO_MOST),
    SLOT("reason", reason, FIELD_TEXT, 0),
    SLOT("since_us", since_us, FIELD_UINT, NO_MOST),
    SLOT("restarts", restarts, FIELD_UINT, NO_MOST),
    SLOT("last_code", last_code, FIELD_INT, 0),
    SLOT("last_signal", last_signal, FIELD_INT, 0),
    SLOT("due_us", timer.due_us, FIELD_UINT, NO_MOST),
};

static const struct field worker_fields[] = {
    WORKER("id", id, FIELD_UINT, UINT32_MAX),
    WORKER("pid", pid, FIELD_UINT, INT32_MAX),
    WORKER("state", state, FIELD_UINT, WORKER_STATE_MAX - 1),
    WORKER("step", step, FIELD_UINT, LEAVE_STEP_MAX - 1),
    WORKER("cause", cause, FIELD_UINT, CAUSE_MAX - 1),
    WORKER("reason", reason, FIELD_TEXT, 0),
    WORKER("since_us", since_us, FIELD_UINT, NO_MOST),
    WORKER("spawned_us", spawned_us, FIELD_UINT, NO_MOST),
    WORKER("ready_us", ready_us, FIELD_UINT, NO_MOST),
    WORKER("asked_us", drain.started_us, FIELD_UINT, NO_MOST),
    WORKER("speaks", speaks, FIELD_BOOL, 0),
    WORKER("announced", announced, FIELD_BOOL, 0),
    WORKER("mute", mute, FIELD_BOOL, 0),
    WORKER("asked", asked, FIELD_BOOL, 0),
    WORKER("answered", answered, FIELD_BOOL, 0),
    WORKER("listens", listens, FIELD_BOOL, 0),
    WORKER("takes", takes, FIELD_BOOL, 0),
    WORKER("judged", judged, FIELD_BOOL, 0),
    WORKER("leads", leads, FIELD_BOOL, 0),
    WORKER("seat", seat, FIELD_UINT, 1),
    WORKER("back", back, FIELD_UINT, CONF_WORKERS_MAX),
    WORKER("waits", drain.waits_for_peers, FIELD_BOOL, 0),
    WORKER("standby", drain.standby, FIELD_BOOL, 0),
    WORKER("hurries", drain.short_wait, FIELD_BOOL, 0),
    WORKER("number", number, FIELD_UINT, UINT32_MAX),
    WORKER("promoted", promoted, FIELD_BOOL, 0),
    WORKER("said", startup.signs, FIELD_UINT, UINT32_MAX),
    WORKER("epollset", has_epollset, FIELD_BOOL, 0),
    WORKER("neighbours", neighbours, FIELD_UINT, UINT32_MAX),
    WORKER("keeps_time", keeps_time, FIELD_BOOL, 0),
    WORKER("alive_us", alive_us, FIELD_UINT, NO_MOST),
    WORKER("interval_us", interval_us, FIELD_UINT, NO_MOST),
    WORKER("written_off", drain.written_off, FIELD_BOOL, 0),
    WORKER("operator_signal", operator_signal, FIELD_INT, 0),
    WORKER("replace_cause", replace_cause, FIELD_UINT, CAUSE_MAX - 1),
    WORKER("replace_reason", replace_reason, FIELD_TEXT, 0),
    WORKER("overran", overran, FIELD_BOOL, 0),
    WORKER("passed", serving.exceeded, FIELD_UINT, LIMIT_MEMORY),
    WORKER("most_requests", serving.max_requests, FIELD_UINT, NO_MOST),
    WORKER("ends_us", serving.expires_us, FIELD_UINT, NO_MOST),
    WORKER("oom_kills", oom_kills, FIELD_UINT, NO_MOST),
    WORKER("due_us", timer.due_us, FIELD_UINT, NO_MOST),
};

static const struct field place_fields[] = {
    FIELD_OF(struct inherited_worker, "place", place, FIELD_UINT, INHERITED_PLACE_MAX - 1),
    FIELD_OF(struct inherited_worker, "spare", spare, FIELD_BOOL, 0),
    FIELD_OF(struct inherited_worker, "slot", slot, FIELD_UINT, UINT32_MAX),
    FIELD_OF(struct inherited_worker, "generation", generation, FIELD_UINT, UINT32_MAX),
};

/* --- addresses where a worker listens ------------------------------------------------------- */

static void
save_addresses(json_t *object, const struct addresses *at)
{
	json_t *list = at->len > 0 ? json_array() : NULL;

	for (unsigned i = 0; list && i < at->len; i++)
		(void)json_array_append_new(list, fields_text(at->text[i]));
	if (list)
		(void)json_object_set_new(object, "at", list);
}

static void
load_addresses(const json_t *object, struct addresses *ret)
{
	const json_t *list = json_object_get(object, "at"), *text;
	size_t i;

	ret->len = 0;
	json_array_foreach(list, i, text)
	{
		if (json_is_string(text) && ret->len < ADDRESSES_MAX)
			(void)snprintf(ret->text[ret->len++], sizeof(ret->text[0]), "%s",
			    json_string_value(text));
	}
}

/* --- apps ----------------------------------------------------------------------------------- */

static void
save_ops(json_t *app, const struct inherited_app *x)
{
	json_t *list = x->ops_len > 0 ? json_array() : NULL;

	for (unsigned i = 0; i < x->ops_len; i++) {
		json_t *o = json_object();

		fields_save(o, op_fields, LEN(op_fields), &x->ops[i]);
		(void)json_array_append_new(list, o);
	}
	if (list)
		(void)json_object_set_new(app, "queue", list);
}

static const char *
load_ops(const json_t *list, struct inherited_app *x)
{
	const char *bad = json_array_size(list) > INHERITED_OPS_MAX ? "queue" : NULL;

	for (; !bad && x->ops_len < json_array_size(list); x->ops_len++)
		bad = fields_load(json_array_get(list, x->ops_len), op_fields, LEN(op_fields),
		    &x->ops[x->ops_len]);
	return bad;
}

json_t *
snapshot_json_save_app(const struct inherited_app *x)
{
	json_t *app = json_object(), *slots = json_array(), *workers = json_array(), *o;

	fields_save(app, app_fields, LEN(app_fields), &x->it);
	fields_save(app, generation_fields, LEN(generation_fields), x);
	for (unsigned i = 0; i < x->it.slots_len + x->it.spares_len; i++) {
		o = json_object();
		fields_save(o, slot_fields, LEN(slot_fields), &x->slots[i]);
		(void)json_object_set_new(o, "generation", json_integer(x->slot_generations[i]));
		save_addresses(o, &x->slots[i].at);
		(void)json_array_append_new(slots, o);
	}
	for (size_t i = 0; i < x->workers_len; i++) {
		o = json_object();
		fields_save(o, worker_fields, LEN(worker_fields), &x->workers[i].it);
		fields_save(o, place_fields, LEN(place_fields), &x->workers[i]);
		save_addresses(o, &x->workers[i].it.at);
		(void)json_array_append_new(workers, o);
	}
	save_ops(app, x);
	(void)json_object_set_new(app, "places", slots);
	(void)json_object_set_new(app, "workers", workers);
	return app;
}

static const char *
load_places(const json_t *list, struct inherited_app *x)
{
	const char *bad = NULL;
	const json_t *o;
	size_t i;

	if (json_array_size(list) != (size_t)x->it.slots_len + x->it.spares_len)
		return "places";
	json_array_foreach(list, i, o)
	{
		json_int_t number = json_integer_value(json_object_get(o, "generation"));

		x->slots[i].last_code = 0;
		bad = bad ? bad : fields_load(o, slot_fields, LEN(slot_fields), &x->slots[i]);
		if (number < 0 || number > UINT32_MAX)
			bad = "generation";
		x->slot_generations[i] = (unsigned)number;
		load_addresses(o, &x->slots[i].at);
	}
	return bad;
}

static const char *
load_workers(const json_t *list, struct inherited_app *x)
{
	const char *bad = NULL;
	const json_t *o;
	size_t i;

	json_array_foreach(list, i, o)
	{
		struct inherited_worker *w = &x->workers[i];

		bad = bad ? bad : fields_load(o, worker_fields, LEN(worker_fields), &w->it);
		bad = bad ? bad : fields_load(o, place_fields, LEN(place_fields), w);
		load_addresses(o, &w->it.at);
	}
	x->workers_len = json_array_size(list);
	return bad;
}

static const char *
load_parts(const json_t *saved, struct inherited_app *x)
{
	const char *bad = load_places(json_object_get(saved, "places"), x);

	bad = bad ? bad : load_workers(json_object_get(saved, "workers"), x);
	bad = bad ? bad : load_ops(json_object_get(saved, "queue"), x);
	return bad ? bad : inherited_check(x);
}

int
snapshot_json_load_app(const json_t *saved, struct inherited_app *ret, struct err *e)
{
	size_t workers = json_array_size(json_object_get(saved, "workers")), slots;
	const char *bad;

	*ret = (struct inherited_app){0};
	bad = fields_load(saved, app_fields, LEN(app_fields), &ret->it);
	bad = bad ? bad : fields_load(saved, generation_fields, LEN(generation_fields), ret);
	if (bad || ret->it.name[0] == '\0')
		return err_set(e, -EINVAL, "an app: %s", bad ? bad : "name");
	slots = (size_t)ret->it.slots_len + ret->it.spares_len;
	ret->slots = mem_calloc(slots + 1, sizeof(*ret->slots));
	ret->slot_generations = mem_calloc(slots + 1, sizeof(*ret->slot_generations));
	ret->workers = mem_calloc(workers + 1, sizeof(*ret->workers));
	if (!ret->slots || !ret->slot_generations || !ret->workers) {
		inherited_done(ret);
		return err_set(e, -ENOMEM, "out of memory");
	}
	bad = load_parts(saved, ret);
	if (!bad)
		return 0;
	inherited_done(ret);
	return err_set(e, -EINVAL, "app %s: %s", ret->it.name, bad);
}

/* --- events and obituaries ------------------------------------------------------------------ */

#define EVENT(name, member, kind, most) FIELD_OF(struct journal_event, name, member, kind, most)
#define DEATH(name, member, kind, most) FIELD_OF(struct obituary, name, member, kind, most)

static const struct field event_fields[] = {
    EVENT("seq", seq, FIELD_UINT, NO_MOST),
    EVENT("wall_ms", wall_ms, FIELD_UINT, NO_MOST),
    EVENT("event", event, FIELD_TEXT, 0),
    EVENT("level", level, FIELD_UINT, 127),
    EVENT("app", app, FIELD_TEXT, 0),
    EVENT("slot", slot, FIELD_INT, 0),
    EVENT("pid", pid, FIELD_UINT, INT32_MAX),
    EVENT("generation", generation, FIELD_UINT, UINT32_MAX),
};

static const struct field death_fields[] = {
    DEATH("wall_ms", wall_ms, FIELD_UINT, NO_MOST),
    DEATH("app", app, FIELD_TEXT, 0),
    DEATH("slot", slot, FIELD_UINT, CONF_WORKERS_MAX),
    DEATH("pid", pid, FIELD_UINT, INT32_MAX),
    DEATH("generation", generation, FIELD_UINT, UINT32_MAX),
    DEATH("code", end.code, FIELD_INT, 0),
    DEATH("signal", end.signal, FIELD_INT, 0),
    DEATH("core_dumped", end.core_dumped, FIELD_BOOL, 0),
    DEATH("user_us", end.user_us, FIELD_UINT, NO_MOST),
    DEATH("system_us", end.system_us, FIELD_UINT, NO_MOST),
    DEATH("max_rss_bytes", end.max_rss_bytes, FIELD_UINT, NO_MOST),
    DEATH("cause", end.cause, FIELD_UINT, CAUSE_MAX - 1),
    DEATH("expected", end.expected, FIELD_BOOL, 0),
    DEATH("done", end.done, FIELD_BOOL, 0),
    DEATH("was_ready", end.was_ready, FIELD_BOOL, 0),
    DEATH("uptime_us", end.uptime_us, FIELD_UINT, NO_MOST),
    DEATH("reason", reason, FIELD_TEXT, 0),
};

static bool
save_event(void *arg, const struct journal_event *e)
{
	json_t *o = json_object();

	fields_save(o, event_fields, LEN(event_fields), e);
	(void)json_object_set_new(o, "text", fields_text(e->text));
	(void)json_array_append_new(arg, o);
	return true;
}

static void
save_deaths(json_t *list, const struct journal *j, const char *app, unsigned slot)
{
	/* The oldest first, as they will be added. */
	for (unsigned i = JOURNAL_OBITUARIES; i-- > 0;) {
		const struct obituary *o = journal_obituary(j, app, slot, i);
		json_t *death = o ? json_object() : NULL;

		if (!death)
			continue;
		fields_save(death, death_fields, LEN(death_fields), o);
		if (o->last_words)
			(void)json_object_set_new(death, "last_words", fields_text(o->last_words));
		(void)json_array_append_new(list, death);
	}
}

json_t *
snapshot_json_save_journal(const struct journal *j, const struct core *core)
{
	json_t *o = json_object(), *events = json_array(), *deaths = json_array();

	journal_walk_events(j, 0, save_event, events);
	for (const struct app *a = core->apps; a; a = a->next)
		for (unsigned i = 0; i < a->slots_len; i++)
			save_deaths(deaths, j, a->name, i);
	(void)json_object_set_new(o, "events", events);
	(void)json_object_set_new(o, "deaths", deaths);
	return o;
}

static void
load_event(const json_t *o, struct journal *j)
{
	struct journal_event e = {.text = json_string_value(json_object_get(o, "text"))};

	e.text = e.text ? e.text : "";
	if (fields_load(o, event_fields, LEN(event_fields), &e))
		return;
	if (e.seq > 0)
		journal_count_from(j, e.seq - 1);
	journal_add_event(j, &e);
}

static void
load_death(const json_t *o, struct journal *j)
{
	const char *words = json_string_value(json_object_get(o, "last_words"));
	struct obituary death = {0};

	if (fields_load(o, death_fields, LEN(death_fields), &death))
		return;
	death.last_words = words ? mem_strdup(words) : NULL;
	journal_add_obituary(j, &death);
}

void
snapshot_json_load_journal(const json_t *saved, struct journal *j)
{
	const json_t *o;
	size_t i;

	json_array_foreach(json_object_get(saved, "events"), i, o)
	{
		load_event(o, j);
	}
	json_array_foreach(json_object_get(saved, "deaths"), i, o)
	{
		load_death(o, j);
	}
}

/* --- counters ------------------------------------------------------------------------------- */

#define SUMS(name, member) FIELD_OF(struct worker_sums, name, member, FIELD_UINT, NO_MOST)

static const struct field sums_fields[] = {
    SUMS("requests", requests),
    SUMS("cpu_ms", cpu_ms),
    SUMS("log_lines", log_lines),
    SUMS("log_bytes", log_bytes),
    SUMS("log_dropped", log_dropped),
    SUMS("messages_in", messages_in),
    SUMS("messages_out", messages_out),
    SUMS("done_ms", done_ms),
};

static json_t *
save_sums(const struct metrics *m, const struct app *a, int slot)
{
	const struct worker_sums sums = metrics_get_sums(m, a->name, slot);
	json_t *o = json_object();

	/* Most slots have none, and the record is written often. */
	if (slot == METRICS_APP || memcmp(&sums, &(struct worker_sums){0}, sizeof(sums)) != 0)
		fields_save(o, sums_fields, LEN(sums_fields), &sums);
	return o;
}

static void
load_sums(const json_t *o, struct metrics *m, const char *app, int slot)
{
	struct worker_sums sums = {0};

	if (!fields_load(o, sums_fields, LEN(sums_fields), &sums))
		metrics_add_sums(m, app, slot, &sums);
}

json_t *
snapshot_json_save_metrics(const struct metrics *m, const struct core *core)
{
	json_t *list = json_array();

	for (const struct app *a = core->apps; a; a = a->next) {
		json_t *o = save_sums(m, a, METRICS_APP), *slots = json_array();

		for (unsigned i = 0; i < a->slots_len; i++)
			(void)json_array_append_new(slots, save_sums(m, a, (int)i));
		(void)json_object_set_new(o, "slots", slots);
		(void)json_object_set_new(o, "app", fields_text(a->name));
		(void)json_object_set_new(o, "series", metrics_to_json(m, a->name));
		(void)json_array_append_new(list, o);
	}
	return list;
}

/* Workers tell their gauges again. */
static void
load_counter(const json_t *o, struct metrics *m, const char *app)
{
	const char *name = json_string_value(json_object_get(o, "name"));
	const char *type = json_string_value(json_object_get(o, "type"));
	const char *labels = json_string_value(json_object_get(o, "labels"));

	if (name && type && strcmp(type, "counter") == 0)
		(void)metrics_report(m, app, 0, name, type, labels ? labels : "",
		    json_number_value(json_object_get(o, "value")));
}

void
snapshot_json_load_metrics(const json_t *saved, struct metrics *m)
{
	const json_t *o, *series;
	size_t i, k;

	json_array_foreach(saved, i, o)
	{
		const char *app = json_string_value(json_object_get(o, "app"));
		const json_t *slots = json_object_get(o, "slots");

		if (!app)
			continue;
		load_sums(o, m, app, METRICS_APP);
		for (k = 0; k < json_array_size(slots) && k < CONF_WORKERS_MAX; k++)
			load_sums(json_array_get(slots, k), m, app, (int)k);
		json_array_foreach(json_object_get(o, "series"), k, series)
		{
			load_counter(series, m, app);
		}
	}
}
