/* facts: what a master tells the next one comes back whole, and nothing else is taken for it. */
#include <check.h>
#include <jansson.h>
#include <string.h>

#include "lib/util/err.h"
#include "lib/util/mem.h"
#include "broodd/upgrade/snapshot_core.h"
#include "broodd/upgrade/snapshot_json.h"
#include "fakecluster.h"
#include "lib/proto/fields.h"
#include "run_suite.h"

static struct fake_cluster f;
static struct inherited_core x;
static struct err e;

static void
setup(void)
{
	fake_cluster_init(&f);
	fake_cluster_add(&f, "web", 3);
	fake_cluster_start(&f);
	fake_cluster_ready(&f);
	fake_cluster_exit(&f, "web", 1, 3, 0);
	fake_cluster_ready(&f);
	x = (struct inherited_core){0};
}

static void
teardown(void)
{
	inherited_done(&x);
	fake_cluster_done(&f);
}

static json_t *
save_nothing(void *arg, const struct generation *g)
{
	(void)arg;
	(void)g;
	return json_object();
}

/* Returns the snapshot of a core, as JSON that went through text. */
static json_t *
describe(const struct core *c)
{
	json_t *apps = json_array(), *back;
	json_t *record =
	    json_pack("{s:o, s:o}", "core", snapshot_core_save(c, f.now_us), "apps", apps);
	char *text;

	for (const struct app *a = c->apps; a; a = a->next)
		ck_assert_int_eq(
		    json_array_append_new(apps, snapshot_core_save_app(a, save_nothing, NULL)), 0);
	text = json_dumps(record, JSON_COMPACT);
	json_decref(record);
	back = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
	free(text);
	ck_assert_ptr_nonnull(back);
	return back;
}

static json_t *
first_app(const json_t *record)
{
	return json_array_get(json_object_get(record, "apps"), 0);
}

/* Loads a snapshot into x. Only the running generation can still be started. */
static void
load(const json_t *record)
{
	ck_assert_msg(snapshot_core_load(record, &x, &e) == 0, "%s", e.text);
	x.apps[0].generations[0].target = (struct core_target){.conf = &f.conf[0], .workers = 3};
}

/* Replaces the core with one that is restored from x, gap_us after the snapshot. */
static void
restore(uint64_t gap_us)
{
	const struct event ev = {.kind = EVENT_CONFIGURE, .configure = {.inherited = &x}};
	struct action_list actions = {0};

	f.now_us += gap_us;
	core_free(f.core);
	f.core = core_new(2);
	ck_assert_int_eq(core_step(f.core, f.now_us, &ev, &actions), 0);
	action_list_done(&actions);
	ck_assert_pstr_eq(core_check(f.core), NULL);
}

/* Returns the snapshot of a reload whose first new worker is starting. */
static json_t *
describe_rollout(void)
{
	const struct event ev = {
	    .kind = EVENT_RELOAD, .app = "web", .target = {.conf = &f.conf[0], .workers = 3}};

	f.conf[0].max_surge = 1;
	fake_cluster_step(&f, &ev);
	ck_assert_int_eq(f.core->apps->rollout.state, ROLLOUT_FORWARD);
	return describe(f.core);
}

START_TEST(core_comes_back_whole)
{
	json_t *record = describe_rollout(), *again;

	load(record);
	x.apps[0].generations[1].target = x.apps[0].generations[0].target;
	restore(0);
	ck_assert_uint_eq(f.core->apps->slots[1]->restarts, 1);
	ck_assert_int_eq(f.core->apps->slots[1]->last_code, 3);
	again = describe(f.core);
	ck_assert(json_equal(record, again));
	json_decref(again);
	json_decref(record);
}
END_TEST

START_TEST(deadline_that_passed_during_the_gap_is_postponed)
{
	json_t *record = describe_rollout();

	load(record);
	x.apps[0].generations[1].target = x.apps[0].generations[0].target;
	restore(3600 * 1000000ull);
	ck_assert_uint_eq(core_next_deadline(f.core), f.now_us + 1000000);
	json_decref(record);
}
END_TEST

START_TEST(rollout_fails_if_its_release_is_gone)
{
	json_t *record = describe_rollout();

	load(record);
	x.is_stale = true;
	restore(1000);
	ck_assert_int_eq(f.core->apps->rollout.state, ROLLOUT_NONE);
	ck_assert_uint_eq(f.core->apps->generation->number, 1);
	ck_assert_ptr_null(f.core->apps->previous);
	ck_assert_uint_eq(app_count_ready(f.core->apps), 3);
	json_decref(record);
}
END_TEST

START_TEST(passes_under_an_older_master_are_unknown)
{
	json_t *record = describe(f.core);

	ck_assert_uint_eq(f.core->apps->passed_path, PASSED_NONE);
	ck_assert_int_eq(json_object_del(first_app(record), "passed_path"), 0);
	load(record);
	restore(0);
	ck_assert_uint_eq(f.core->apps->passed_path, PASSED_UNKNOWN);
	json_decref(record);
}
END_TEST

/* change(app) makes the snapshot invalid; the message then says how. */
static void
is_refused(void (*change)(json_t *app), const char *what)
{
	json_t *record = describe(f.core);

	change(first_app(record));
	ck_assert_int_lt(snapshot_core_load(record, &x, &e), 0);
	ck_assert_msg(strstr(e.text, what), "%s", e.text);
	json_decref(record);
}

static json_t *
worker(const json_t *facts, size_t i)
{
	return json_array_get(json_object_get(facts, "workers"), i);
}

static void
drop_worker(json_t *facts)
{
	(void)json_array_remove(json_object_get(facts, "workers"), 0);
}

static void
double_worker(json_t *facts)
{
	(void)json_object_set(worker(facts, 0), "id", json_object_get(worker(facts, 1), "id"));
}

static void
take_init(json_t *facts)
{
	(void)json_object_set_new(worker(facts, 0), "pid", json_integer(1));
}

static void
leave_slots(json_t *facts)
{
	(void)json_object_set_new(worker(facts, 0), "slot", json_integer(7));
}

static void
invent_state(json_t *facts)
{
	(void)json_object_set_new(worker(facts, 0), "state", json_integer(99));
}

static void
want_too_much(json_t *facts)
{
	(void)json_object_set_new(facts, "target", json_integer(4));
}

static void
forget_name(json_t *facts)
{
	(void)json_object_del(facts, "name");
}

static void
invent_rollout(json_t *facts)
{
	(void)json_object_set_new(facts, "rollout", json_integer(ROLLOUT_FORWARD));
}

START_TEST(wrong_facts_are_refused)
{
	is_refused(drop_worker, "a slot has no worker");
	is_refused(double_worker, "a worker is listed twice");
	is_refused(take_init, "a worker has no process");
	is_refused(leave_slots, "a worker is in no slot");
	is_refused(invent_state, "state");
	is_refused(want_too_much, "too many slots");
	is_refused(forget_name, "name");
	is_refused(invent_rollout, "a rollout is incomplete");
}
END_TEST

START_TEST(events_and_deaths_come_back)
{
	struct journal_event event = {
	    .wall_ms = 5, .level = 'w', .app = "web", .slot = 2, .text = "\"hello\""};
	struct obituary death = {
	    .wall_ms = 7, .app = "web", .slot = 1, .pid = 9, .end = {.code = 3}};
	struct journal *other = journal_new();
	json_t *facts;

	journal_add_event(f.journal, &event);
	death.last_words = mem_strdup("no such table\n");
	journal_add_obituary(f.journal, &death);
	facts = snapshot_json_save_journal(f.journal, f.core);
	snapshot_json_load_journal(facts, other);
	json_decref(facts);
	ck_assert_uint_eq(journal_last_seq(other), journal_last_seq(f.journal));
	ck_assert_ptr_nonnull(journal_obituary(other, "web", 1, 0));
	ck_assert_int_eq(journal_obituary(other, "web", 1, 0)->end.code, 3);
	ck_assert_str_eq(journal_obituary(other, "web", 1, 0)->last_words, "no such table\n");
	journal_free(other);
}
END_TEST

START_TEST(events_keep_their_numbers_though_older_ones_are_forgotten)
{
	struct journal_event event = {.level = 'i', .slot = -1, .text = "hello"};
	struct journal *other = journal_new();
	json_t *facts;

	for (int i = 0; i < 2 * JOURNAL_EVENTS_MAX; i++)
		journal_add_event(f.journal, &event);
	facts = snapshot_json_save_journal(f.journal, f.core);
	snapshot_json_load_journal(facts, other);
	json_decref(facts);
	ck_assert_uint_eq(journal_last_seq(other), journal_last_seq(f.journal));
	journal_free(other);
}
END_TEST

START_TEST(counters_go_on)
{
	const struct worker_sums sums = {.requests = 100, .cpu_ms = 20};
	struct metrics *other = metrics_new();
	json_t *facts, *series;

	metrics_add_sums(f.metrics, "web", METRICS_APP, &sums);
	metrics_add_sums(f.metrics, "web", 0, &(struct worker_sums){.requests = 60});
	ck_assert(metrics_report(f.metrics, "web", 1, "orders_total", "counter", "", 5));
	facts = json_pack("[o]", snapshot_json_save_metrics(f.metrics, f.core->apps));
	snapshot_json_load_metrics(facts, other);
	json_decref(facts);
	ck_assert_uint_eq(metrics_get_sums(other, "web", METRICS_APP).requests, 100);
	ck_assert_uint_eq(metrics_get_sums(other, "web", 0).requests, 60);
	series = metrics_to_json(other, "web");
	ck_assert_double_eq(
	    json_number_value(json_object_get(json_array_get(series, 0), "value")), 5);
	json_decref(series);
	metrics_free(other);
}
END_TEST

static void
note_fd(void *arg, int fd)
{
	*(int *)arg = *(int *)arg * 10 + fd;
}

START_TEST(bytes_and_descriptors_are_found)
{
	json_t *o = json_pack(
	    "{s:i, s:[i, i], s:i, s:{s:i}}", "fd", 3, "fds", 4, 5, "pid", 6, "in", "x_fd", 7);
	int seen = 0;
	char *bytes;

	fields_save_bytes(o, "bytes", "\0\377z", 3);
	ck_assert_uint_eq(fields_load_bytes(o, "bytes", &bytes), 3);
	ck_assert_mem_eq(bytes, "\0\377z", 3);
	mem_free(bytes);
	ck_assert_uint_eq(fields_load_bytes(o, "missing", &bytes), 0);
	ck_assert_ptr_null(bytes);
	fields_each_fd(o, note_fd, &seen);
	ck_assert_int_eq(seen, 3457);
	json_decref(o);
}
END_TEST

START_TEST(texts_may_have_any_bytes)
{
	/* Latin-1, a character that stands for another byte, and one that doesn't. */
	static const char text[] = "caf\xE9 \xEF\x9E\x80 \xEF\x9D\x80 \xFF";
	json_t *o = json_pack("{s:[o]}", "list", fields_text(text));
	char *dump = json_dumps(o, JSON_COMPACT);

	ck_assert_ptr_nonnull(dump);
	json_decref(o);
	o = json_loads(dump, 0, NULL);
	free(dump);
	fields_restore_texts(o);
	ck_assert_str_eq(json_string_value(json_array_get(json_object_get(o, "list"), 0)), text);
	json_decref(o);
	ck_assert_ptr_null(fields_text(NULL));
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_add_test(tc, core_comes_back_whole);
	tcase_add_test(tc, deadline_that_passed_during_the_gap_is_postponed);
	tcase_add_test(tc, rollout_fails_if_its_release_is_gone);
	tcase_add_test(tc, passes_under_an_older_master_are_unknown);
	tcase_add_test(tc, wrong_facts_are_refused);
	tcase_add_test(tc, events_and_deaths_come_back);
	tcase_add_test(tc, events_keep_their_numbers_though_older_ones_are_forgotten);
	tcase_add_test(tc, counters_go_on);
	tcase_add_test(tc, bytes_and_descriptors_are_found);
	tcase_add_test(tc, texts_may_have_any_bytes);
}

int
main(void)
{
	return run_suite("facts", setup, teardown, add_tests);
}
