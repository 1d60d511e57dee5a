/*
 * explain: `why` and `describe`: the state of things in sentences, for somebody who was woken up
 * by it. Facts come from the master; what they mean and what to do next is said here.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/units.h"
#include "lib/util/words.h"
#include "brood/cli.h"
#include "brood/commands.h"
#include "lib/client/member.h"
#include "lib/client/overview.h"
#include "brood/table.h"
#include "lib/client/target.h"
#include "lib/client/when.h"
#include "lib/proto/printable.h"

#define QUERY_MS 10000
#define EVENTS_LINES \
	500 /* of the latest events, to find why the master refused a worker its address */

static void
heading(const struct cli *cli, const char *text)
{
	printf("\n%s%s%s\n", term_on(cli->term.color, TINT_BOLD), text, term_off(cli->term.color));
}

/* One sentence for each state, with what is needed to read it. */
static void
print_state(const struct cli *cli, const char *app, const json_t *slot)
{
	const struct term *t = &cli->term;
	const char *state = text_of(slot, "state"), *reason = text_of(slot, "reason");
	const json_t *worker = json_object_get(slot, "worker");
	json_int_t restarts = number_of(slot, "restarts");
	bool stalled = strcmp(text_of(worker, "state"), "stalled") == 0;
	char buf[32];

	if (stalled) {
		state = "stalled";
		reason = text_of(worker, "reason");
	} else if (json_is_true(json_object_get(slot, "drained")) &&
	           strcmp(state, "resting") == 0) {
		state = "drained";
	}
	printf("%s", term_on(t->color, TINT_BOLD));
	term_put(stdout, app);
	printf(".%lld%s is %s", (long long)number_of(slot, "slot"), term_off(t->color),
	    term_on(t->color, term_state_tint(state)));
	term_put(stdout, state);
	printf("%s", term_off(t->color));
	/* How long the slot has served says nothing of that. */
	if (!stalled)
		printf(" for %s", age_text(number_of(slot, "since_ms"), buf));
	if (json_is_object(worker) && number_of(worker, "pid") > 0)
		printf(", pid %lld of generation %lld", (long long)number_of(worker, "pid"),
		    (long long)number_of(worker, "generation"));
	if (cli_has_other_number(slot, worker)) {
		printf(", once a spare: it knows itself as ");
		term_put(stdout, app);
		printf(".%lld", (long long)number_of(worker, "number"));
	}
	if (restarts > 0)
		printf(", after %lld restart%s", (long long)restarts, restarts == 1 ? "" : "s");
	if (number_of(slot, "stalls") > 0)
		printf(", stalled %lld time%s", (long long)number_of(slot, "stalls"),
		    number_of(slot, "stalls") == 1 ? "" : "s");
	if (*reason) {
		printf(": ");
		term_put(stdout, reason);
	}
	(void)putchar('\n');
}

/* Returns true if the worker ended as it was told to, and the master did not have to force it. */
static bool
is_intended(const json_t *o)
{
	static const char *const forced[] = {"ABRT", "KILL", "SIGABRT", "SIGKILL", NULL};

	return json_is_true(json_object_get(o, "expected")) &&
	       !word_is(text_of(o, "signal"), forced);
}

/* Keeps the text of each event "listen_failed" in arg, by the worker's process id. */
static bool
on_event(void *arg, const char *method, const json_t *params)
{
	json_t *refusals = arg;
	char pid[24];

	if (strcmp(method, "event") == 0 &&
	    strcmp(text_of(params, "event"), "listen_failed") == 0) {
		(void)snprintf(pid, sizeof(pid), "%lld", (long long)number_of(params, "pid"));
		(void)json_object_set(refusals, pid, json_object_get(params, "text"));
	}
	return true;
}

/* Returns an object with the reason for which the master refused an address, by the process id of the worker. A
 * program often ends then, and its exit code says nothing. The object is empty if the master does not tell. */
static json_t *
find_refusals(struct cli *cli, const char *app)
{
	json_t *refusals = json_object(),
	       *params = json_pack("{s:s, s:i}", "app", app, "lines", EVENTS_LINES);
	struct failure ignored = {0};

	client_on_notification(cli->instance.client, on_event, refusals);
	json_decref(client_call(
	    cli->instance.client, "events", params, cli_deadline_us(cli, QUERY_MS), &ignored));
	client_on_notification(cli->instance.client, NULL, NULL);
	failure_done(&ignored);
	return refusals;
}

static void
print_refusal(const json_t *refusals, const json_t *o)
{
	char pid[24];
	const char *text;

	(void)snprintf(pid, sizeof(pid), "%lld", (long long)number_of(o, "pid"));
	text = text_of(refusals, pid);
	if (*text) {
		printf("    the master refused its address: ");
		term_put(stdout, text);
		(void)putchar('\n');
	}
}

/* "12s ago (02:29:00) pid 812 of generation 7: SIGKILL, 3m12s after it was started, ready" */
static void
print_obituary(const struct cli *cli, const json_t *refusals, const json_t *o)
{
	const struct term *t = &cli->term;
	bool expected = json_is_true(json_object_get(o, "expected"));
	const char *reason = text_of(o, "reason"), *words = text_of(o, "last_words");
	char ago[48], clock[32], buf[32], mem[32];

	when_format_ago(text_of(o, "time"), ago, sizeof(ago));
	when_format(text_of(o, "time"), clock, sizeof(clock));
	printf("  %s (%s) pid %lld of generation %lld: %s", ago, clock,
	    (long long)number_of(o, "pid"), (long long)number_of(o, "generation"),
	    term_on(t->color, expected ? TINT_NONE : TINT_BAD));
	term_put(stdout, text_of(o, "text"));
	printf("%s, after %s, %s\n", term_off(t->color), age_text(number_of(o, "uptime_ms"), buf),
	    json_is_true(json_object_get(o, "was_ready")) ? "it had been ready"
	                                                  : "before it was ready");
	printf("    cause: ");
	term_put(stdout, text_of(o, "cause"));
	if (*reason) {
		printf(" (");
		term_put(stdout, reason);
		printf(")");
	}
	units_format_size((uint64_t)number_of(o, "max_rss_bytes") >> 20 << 20, mem, sizeof(mem));
	printf("%s; used %.1f s of CPU and %s of memory\n", is_intended(o) ? ", as intended" : "",
	    (double)(number_of(o, "user_ms") + number_of(o, "system_ms")) / 1000, mem);
	print_refusal(refusals, o);
	if (*words) {
		printf("    last words:\n");
		term_put_lines(stdout, "      | ", words);
	} else if (!expected)
		printf("    it wrote nothing to its standard error\n");
}

static void
print_obituaries(
    const struct cli *cli, const json_t *refusals, const json_t *list, const char *title)
{
	size_t i;
	const json_t *o;

	if (json_array_size(list) == 0)
		return;
	heading(cli, title);
	json_array_foreach(list, i, o)
	{
		print_obituary(cli, refusals, o);
	}
}

/* Prints what comes next for a job, or for a slot that waits for something else than its worker. Returns false if
 * neither is so. */
static bool
print_waits(const json_t *why, const char *state)
{
	const char *app = text_of(why, "app"), *first = text_of(why, "waits_for");
	bool is_resting = strcmp(state, "resting") == 0, runs = strcmp(state, "serving") == 0;
	char next[32];

	if (runs && *text_of(why, "next_run")) {
		when_format(text_of(why, "next_run"), next, sizeof(next));
		printf("  It runs to its end. The next time of its schedule is %s.\n", next);
		return true;
	}
	if (!is_resting && strcmp(state, "exited") != 0 && strcmp(state, "failed") != 0)
		return false;
	if (is_resting && json_is_true(json_object_get(why, "releasing"))) {
		printf("  Its first worker starts when the command of `release` has ended.\n");
	} else if (is_resting && *first) {
		printf("  Its first worker starts when %s is ready or done, as `after` says.\n",
		    first);
	} else if (*text_of(why, "next_run")) {
		when_format(text_of(why, "next_run"), next, sizeof(next));
		printf("  It runs next at %s. `brood run-now %s` runs it at once.\n", next, app);
	} else if (!is_resting && *text_of(why, "next_restart")) {
		when_format(text_of(why, "next_restart"), next, sizeof(next));
		printf(
		    "  Its next worker starts at %s, as `restart_at` says. `brood restart %s` starts "
		    "it at once.\n",
		    next, app);
	} else {
		return false;
	}
	return true;
}

static void
print_next(const struct cli *cli, const json_t *why, const json_t *slot)
{
	const char *state = text_of(slot, "state"), *app = text_of(why, "app");
	const json_t *next = json_object_get(slot, "next_ms"),
	             *worker = json_object_get(slot, "worker");
	char buf[32] = "";

	if (json_is_integer(next))
		age_text(json_integer_value(next), buf);
	heading(cli, "What comes next");
	if (!json_is_true(json_object_get(slot, "drained")) && print_waits(why, state))
		return;
	if (strcmp(state, "backoff") == 0)
		printf("  A new worker is started in %s.\n", *buf ? buf : "a moment");
	else if (strcmp(state, "failed") == 0)
		printf(
		    "  Nothing by itself: the master has given up, for the reason in the first line.\n"
		    "  After the cause is removed, `brood reload %s` tries again.\n",
		    app);
	else if (strcmp(state, "exited") == 0)
		printf("  Nothing by itself: its worker ended and `restart` wants no other.\n"
		       "  `brood restart %s` starts it again.\n",
		    app);
	else if (json_is_true(json_object_get(slot, "drained")))
		printf("  Nothing by itself: an operator drained it. `brood resume %s.%lld` ends "
		       "that.\n",
		    app, (long long)number_of(slot, "slot"));
	else if (strcmp(state, "resting") == 0)
		printf("  Nothing by itself: it wants no worker. `brood start %s` or `brood scale "
		       "%s N`\n"
		       "  wakes it.\n",
		    app, app);
	else if (strcmp(state, "starting") == 0 && *buf && number_of(worker, "pid") == 0)
		printf("  The master tries to start its worker again in %s.\n", buf);
	else if (strcmp(state, "starting") == 0 && *buf &&
	         json_is_true(json_object_get(slot, "ready_then")))
		printf(
		    "  Its worker counts as ready when it listens, or in %s if it is still alive.\n",
		    buf);
	else if (strcmp(state, "starting") == 0 && *buf)
		printf("  Its worker has %s left to become ready; then it is taken for failed.\n",
		    buf);
	else if (strcmp(state, "starting") == 0)
		printf("  Its worker is expected to become ready.\n");
	else if (strcmp(state, "parked") == 0)
		printf("  It takes the place of the next worker that dies.\n");
	else if (json_is_object(json_object_get(slot, "next")))
		printf("  Pid %lld of generation %lld is to take over when it is ready.\n",
		    (long long)number_of(json_object_get(slot, "next"), "pid"),
		    (long long)number_of(json_object_get(slot, "next"), "generation"));
	else if (strcmp(text_of(worker, "state"), "stalled") == 0)
		printf(
		    "  New connections go round it until it takes one, or answers, again.\n"
		    "  `brood kill %s.%lld KILL` has it replaced now; the key watchdog does so by itself.\n",
		    app, (long long)number_of(slot, "slot"));
	else
		printf("  Nothing: it serves. If pid %lld dies, a new worker replaces it.\n",
		    (long long)number_of(worker, "pid"));
}

static void
print_history(const struct cli *cli, const json_t *history)
{
	static const struct column columns[] = {{"  WHEN", true, false}, {"PID", true, false},
	    {"GEN", true, false}, {"WHAT", false, false}, {"FROM", false, false},
	    {"TO", false, false}, {"CAUSE", false, false}, {"REASON", false, true}};
	struct table *tb;
	const json_t *h;
	size_t i;
	char buf[32];

	if (json_array_size(history) == 0)
		return;
	heading(cli, "History");
	tb = table_new(&cli->term, columns, sizeof(columns) / sizeof(columns[0]));
	json_array_foreach(history, i, h)
	{
		const char *cause = text_of(h, "cause");
		table_add_row(tb);
		table_addf(tb, "  %s ago", age_text(number_of(h, "at_ms_ago"), buf));
		table_add_number(tb, number_of(h, "pid") > 0, number_of(h, "pid"));
		table_add_number(tb, number_of(h, "generation") > 0, number_of(h, "generation"));
		table_add(tb, text_of(h, "what"));
		table_add(tb, text_of(h, "from"));
		table_add_tinted(tb, term_state_tint(text_of(h, "to")), text_of(h, "to"));
		table_add(tb, strcmp(cause, "none") == 0 ? "" : cause);
		table_add(tb, text_of(h, "reason"));
	}
	table_print(tb);
}

static void
explain_slot(const struct cli *cli, const json_t *refusals, const json_t *why, const json_t *slot)
{
	print_state(cli, text_of(why, "app"), slot);
	print_obituaries(cli, refusals, json_object_get(slot, "obituaries"), "What happened");
	print_next(cli, why, slot);
	print_history(cli, json_object_get(slot, "history"));
}

static bool
has_death(const json_t *slot)
{
	size_t i;
	const json_t *o;

	json_array_foreach(json_object_get(slot, "obituaries"), i, o)
	{
		if (!json_is_true(json_object_get(o, "expected")))
			return true;
	}
	return false;
}

/* Of a whole app the slots with a story are told in full, the others in a line. */
static void
print_why(struct cli *cli, const json_t *why)
{
	const json_t *slots = json_object_get(why, "slots"), *slot;
	const char *name = text_of(why, "app"), *app;
	struct str safe = {0};
	json_t *refusals = find_refusals(cli, name);
	size_t i;

	str_add_escaped(&safe, name, strlen(name));
	app = str_text(&safe);
	json_array_foreach(slots, i, slot)
	{
		const char *state = text_of(slot, "state");
		bool serves =
		    (strcmp(state, "serving") == 0 || strcmp(state, "parked") == 0) &&
		    strcmp(text_of(json_object_get(slot, "worker"), "state"), "stalled") != 0;
		if (json_array_size(slots) == 1 || !serves || has_death(slot)) {
			if (i > 0)
				(void)putchar('\n');
			explain_slot(cli, refusals, why, slot);
		} else
			print_state(cli, app, slot);
	}
	json_decref(refusals);
	str_free(&safe);
}

/* Prints when and how a worker of the slot last ended without being told to. */
static void
print_last_death(const json_t *slot)
{
	const json_t *o;
	char ago[48], clock[32];
	size_t i;

	json_array_foreach(json_object_get(slot, "obituaries"), i, o)
	{
		if (json_is_true(json_object_get(o, "expected")))
			continue;
		when_format_ago(text_of(o, "time"), ago, sizeof(ago));
		when_format(text_of(o, "time"), clock, sizeof(clock));
		printf("  last death %s (%s): ", ago, clock);
		term_put(stdout, text_of(o, *text_of(o, "reason") ? "reason" : "text"));
		(void)putchar('\n');
		return;
	}
}

/* Prints the slots that have something to explain. Returns false if there is none. */
static bool
sum_up(const struct cli *cli, const json_t *why, bool is_well)
{
	const json_t *slot;
	bool any = false;
	size_t i;

	json_array_foreach(json_object_get(why, "slots"), i, slot)
	{
		if (!has_death(slot) && (is_well || strcmp(text_of(slot, "state"), "serving") == 0))
			continue;
		print_state(cli, text_of(why, "app"), slot);
		print_last_death(slot);
		any = true;
	}
	return any;
}

/* Sums up the apps of one master, and adds those that have nothing to explain to quiet. Returns an exit code. */
static int
sum_up_master(struct cli *cli, struct instance *in, struct str *quiet)
{
	struct failure f = {0};
	const json_t *app;
	json_t *why;
	size_t i;
	int code;

	json_array_foreach(json_object_get(in->status, "apps"), i, app)
	{
		const char *name = text_of(app, "name");

		why = client_call(in->client, "why", json_pack("{s:s}", "app", name),
		    cli_deadline_us(cli, QUERY_MS), &f);
		if (!why) {
			code = cli_fail_with(cli, &f);
			failure_done(&f);
			return code;
		}
		if (!sum_up(cli, why, overview_app_is_well(app))) {
			str_add(quiet, quiet->len > 0 ? ", " : "");
			str_add_escaped(quiet, name, strlen(name));
		}
		json_decref(why);
	}
	return CLI_OK;
}

bool
explain_all(struct cli *cli, int *ret_code)
{
	struct failure ignored = {0};
	struct instance_list l;
	struct str quiet = {0};
	size_t apps = 0;
	int code;

	if (cli->verb->run != cmd_why || cli->args_len > 0 || cli->json)
		return false;
	if (instance_list_scan(cli_scope(cli), cli->instance_name, true, &l, &ignored) < 0) {
		failure_done(&ignored);
		return false;
	}
	for (size_t i = 0; i < l.len; i++)
		apps += json_array_size(json_object_get(l.items[i].status, "apps"));
	*ret_code = CLI_OK;
	for (size_t i = 0; apps > 1 && i < l.len; i++) {
		if (l.items[i].state != INSTANCE_RUNNING)
			continue;
		code = sum_up_master(cli, &l.items[i], &quiet);
		*ret_code = *ret_code ? *ret_code : code;
	}
	if (quiet.len > 0)
		printf("nothing to explain: %s\n", str_text(&quiet));
	if (apps > 1)
		puts("`brood why APP` has the details");
	str_free(&quiet);
	instance_list_done(&l);
	return apps > 1;
}

static int
fail_with(const struct cli *cli, struct failure *f)
{
	int code = cli_fail_with(cli, f);

	failure_done(f);
	return code;
}

/* The app that is meant when none is named: the only one. NULL after explaining. malloc. */
static char *
only_app(struct cli *cli, int *ret_code)
{
	struct failure f = {0};
	struct str names = {0};
	const json_t *app;
	const char *name;
	size_t i;

	if (instance_get_status(&cli->instance, 0, &f) < 0) {
		*ret_code = fail_with(cli, &f);
		return NULL;
	}
	name = json_string_value(json_object_get(target_only_app(cli->instance.status), "name"));
	if (name)
		return strdup(name);
	json_array_foreach(json_object_get(cli->instance.status, "apps"), i, app)
	{
		str_addf(&names, "%s%s", i ? ", " : "", text_of(app, "name"));
	}
	*ret_code = cli_fail(
	    cli, CLI_USAGE, "%s which app? There are: %s", cli->verb->name, str_text(&names));
	str_free(&names);
	return NULL;
}

/* Calls method for the app, and slot, that is named or the only one. NULL after explaining. */
static json_t *
ask(struct cli *cli, const char *method, int *ret_code)
{
	struct failure f = {0};
	int slot = TARGET_ALL_SLOTS;
	char *app = cli->args_len ? cli_take_target(cli, &slot) : only_app(cli, ret_code);
	json_t *params, *result;

	if (!app)
		return NULL;
	params = json_pack("{s:o}", "app", json_shown(app));
	if (slot != TARGET_ALL_SLOTS)
		(void)json_object_set_new(params, "slot", json_integer(slot));
	free(app);
	result =
	    client_call(cli->instance.client, method, params, cli_deadline_us(cli, QUERY_MS), &f);
	if (!result)
		*ret_code = fail_with(cli, &f);
	return result;
}

int
cmd_why(struct cli *cli)
{
	int code = CLI_SYSTEM;
	json_t *why = ask(cli, "why", &code);

	if (!why)
		return code;
	if (cli->json)
		(void)cli_print_json(cli, why, false);
	else
		print_why(cli, why);
	json_decref(why);
	return CLI_OK;
}

static void
print_pair(const char *key, const json_t *value)
{
	char *text = json_is_string(value) ? strdup(json_string_value(value))
	                                   : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
	struct str name = {0};

	str_add_escaped(&name, key, strlen(key));
	printf("  %-20s ", str_text(&name));
	str_free(&name);
	term_put(stdout, text ? text : "");
	(void)putchar('\n');
	free(text);
}

static void
print_listeners(const struct cli *cli, const json_t *list)
{
	static const struct column columns[] = {{"  ADDRESS", false, false}, {"NAME", false, false},
	    {"SOCKETS", true, false}, {"SHAPE", false, false}};
	struct table *tb;
	size_t i;
	const json_t *l;

	if (json_array_size(list) == 0)
		return;
	heading(cli, "Listeners");
	tb = table_new(&cli->term, columns, sizeof(columns) / sizeof(columns[0]));
	json_array_foreach(list, i, l)
	{
		struct str address = {0};

		overview_add_address(&address, l);
		table_add_row(tb);
		table_addf(tb, "  %s", str_text(&address));
		str_free(&address);
		table_add(tb, text_of(l, "name"));
		table_addf(tb, "%lld", (long long)number_of(l, "sockets"));
		if (json_object_get(l, "unused_as") != NULL)
			table_addf(tb, "%s, unused", text_of(l, "shape"));
		else if (json_is_true(json_object_get(l, "asked")))
			table_addf(tb, "%s, asked for by workers", text_of(l, "shape"));
		else
			table_add(tb, text_of(l, "shape"));
	}
	table_print(tb);
}

static void
add_place(struct table *tb, const json_t *slot, const char *mark)
{
	const json_t *w = json_object_get(slot, "worker");
	bool has = json_is_object(w);
	const char *state = text_of(slot, "state");
	char buf[32];

	table_add_row(tb);
	cli_add_slot_number(tb, slot, w, mark);
	table_add_number(tb, has, number_of(w, "pid"));
	table_add_tinted(tb, term_state_tint(state), state);
	table_add_number(tb, has, number_of(w, "generation"));
	table_add(tb, has ? age_text(number_of(w, "uptime_ms"), buf) : "");
	table_addf(tb, "%lld", (long long)number_of(slot, "restarts"));
	if (has)
		table_addf(tb, "%lld/%lld", (long long)number_of(w, "messages_in"),
		    (long long)number_of(w, "messages_out"));
	else
		table_add(tb, "");
	table_add_number(tb, has, number_of(w, "log_lines"));
	table_add(
	    tb, has && *text_of(w, "status") ? text_of(w, "status") : text_of(slot, "reason"));
}

static void
print_workers(const struct cli *cli, const json_t *app)
{
	static const struct column columns[] = {{"  SLOT", true, false}, {"PID", true, false},
	    {"STATE", false, false}, {"GEN", true, false}, {"UPTIME", true, false},
	    {"RESTARTS", true, false}, {"MESSAGES", true, false}, {"LOG LINES", true, false},
	    {"STATUS", false, true}};
	struct table *tb = table_new(&cli->term, columns, sizeof(columns) / sizeof(columns[0]));
	size_t i;
	const json_t *slot;

	heading(cli, "Slots");
	json_array_foreach(json_object_get(app, "slots"), i, slot)
	{
		add_place(tb, slot, "  ");
	}
	json_array_foreach(json_object_get(app, "spares"), i, slot)
	{
		add_place(tb, slot, "  spare ");
	}
	table_print(tb);
}

static void
print_ways(const struct cli *cli, const json_t *slots)
{
	static const struct column columns[] = {{"  SLOT", true, false}, {"TIER", false, false},
	    {"QUEUE", true, false}, {"TAKEN", true, false}, {"STALLS", true, false}};
	struct table *tb = table_new(&cli->term, columns, sizeof(columns) / sizeof(columns[0]));
	size_t i;
	const json_t *slot;

	heading(cli, "Connections");
	json_array_foreach(slots, i, slot)
	{
		table_add_row(tb);
		table_addf(tb, "  %lld", (long long)number_of(slot, "slot"));
		cli_add_ways(tb, slot);
	}
	table_print(tb);
}

static void
print_metrics(const struct cli *cli, const json_t *metrics)
{
	size_t i;
	const json_t *m;

	if (json_array_size(metrics) == 0)
		return;
	heading(cli, "Metrics of the workers, summed");
	json_array_foreach(metrics, i, m)
	{
		const char *labels = text_of(m, "labels");
		printf("  ");
		term_put(stdout, text_of(m, "name"));
		if (*labels) {
			(void)putchar('{');
			term_put(stdout, labels);
			(void)putchar('}');
		}
		printf(" %.17g\n", json_number_value(json_object_get(m, "value")));
	}
}

static void
print_description(const struct cli *cli, const json_t *app)
{
	const struct term *t = &cli->term;
	const char *key, *state = text_of(app, "state");
	/* The list of the last deaths has crashes alone. An older master does not count them. */
	const char *deaths = json_object_get(app, "crashes") ? "crashes" : "deaths";
	json_t *value;

	printf("%s", term_on(t->color, TINT_BOLD));
	term_put(stdout, text_of(app, "name"));
	printf("%s: %s", term_off(t->color), term_on(t->color, term_state_tint(state)));
	term_put(stdout, state);
	printf("%s, %lld/%lld ready, generation %lld, starts %lld, deaths %lld so far\n",
	    term_off(t->color), (long long)number_of(app, "ready"),
	    (long long)number_of(app, "workers"), (long long)number_of(app, "generation"),
	    (long long)number_of(app, "starts"), (long long)number_of(app, deaths));
	print_listeners(cli, json_object_get(app, "listeners"));
	print_workers(cli, app);
	print_ways(cli, json_object_get(app, "slots"));
	if (json_object_size(json_object_get(app, "config")) > 0)
		heading(cli, "Configuration");
	json_object_foreach(json_object_get(app, "config"), key, value)
	{
		print_pair(key, value);
	}
	print_metrics(cli, json_object_get(app, "metrics"));
	print_obituaries(cli, NULL, json_object_get(app, "last_deaths"), "Last deaths");
}

int
cmd_describe(struct cli *cli)
{
	int code = CLI_SYSTEM;
	json_t *app = ask(cli, "describe", &code);

	if (!app)
		return code;
	if (cli->json)
		(void)cli_print_json(cli, app, false);
	else
		print_description(cli, app);
	json_decref(app);
	return CLI_OK;
}
