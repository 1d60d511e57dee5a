/*
 * Simulates one app whose workers serve one client at a time, in ticks of a millisecond. The rules look
 * only at what happens to clients and processes, never at the core's state:
 *
 *   - Every client is served, except the one inside a hung worker.
 *   - Clients do not wait many times longer than they would in one shared queue.
 *   - A worker that makes progress is never replaced or killed.
 *   - A worker that hangs or fails its health checks is replaced, however busy the others are.
 */
#include "peak.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "broodd/core/life/health.h"
#include "broodd/core/model/pace.h"
#include "broodd/core/model/cluster.h"

#define SLOTS       8
#define PROCESSES   32
#define CLIENTS     2048
#define BEGIN_MS    1000
#define INCIDENT_MS 4000
#define END_MS      9000 /* of the arrivals */
#define LIMIT_MS    30000
#define WORK_MS     60 /* on average */

enum incident { INCIDENT_NONE, INCIDENT_HANG, INCIDENT_SICK, INCIDENT_RELOAD, INCIDENT_MAX };

/* A client's connection, or one of the master's. */
struct connection {
	enum probe_kind probe; /* PROBE_NONE for a client */
	unsigned at_ms, work_ms;
	unsigned serial; /* of a probe */
	worker_id target;
};

struct queue {
	struct connection items[CLIENTS];
	unsigned len, accepted;
	bool was_moved;
};

struct process {
	struct queue *queue; /* NULL unless it is alive */
	unsigned busy_until_ms;
	unsigned probes[PROBE_KIND_MAX]; /* the serial number of each that is under way, or 0 */
	bool has_lost_check, is_hung, is_sick, is_signaled;
	enum watch_kind watch;
};

struct waits {
	unsigned count, sum_ms, longest_ms;
};

struct peak {
	struct core *core;
	struct conf_app conf;
	struct action_list actions;
	unsigned short random[3];
	unsigned workers, load_percent;
	enum incident incident;
	bool moves_queues;
	unsigned now_ms, turn, serial;
	char launches[2];
	struct queue queues[SLOTS][2];
	struct process processes[PROCESSES]; /* by worker ID */
	unsigned ideal_free_ms[SLOTS]; /* when each worker of one shared queue would be free */
	struct waits actual, ideal;
	const char *fault;
	FILE *trace;
};

static unsigned
draw(struct peak *p, unsigned limit)
{
	return (unsigned)nrand48(p->random) % limit;
}

static void
require(struct peak *p, bool holds, const char *fault)
{
	if (!holds && !p->fault)
		p->fault = fault;
}

static void
enqueue(struct peak *p, struct queue *q, struct connection c)
{
	require(p, q->len < CLIENTS, "a queue overflows");
	if (q->len < CLIENTS)
		q->items[q->len++] = c;
}

static void
add_wait(struct waits *w, unsigned ms)
{
	w->count++;
	w->sum_ms += ms;
	if (ms > w->longest_ms)
		w->longest_ms = ms;
}

/* --- the master and the kernel --------------------------------------------------------------- */

static void
move_queue(struct peak *p, struct queue *from)
{
	const struct app *a = p->core->apps;
	struct queue *receivers[SLOTS];
	unsigned n = 0;

	for (unsigned i = 0; i < a->slots_len; i++) {
		const struct worker *w = a->slots[i]->current;

		if (worker_serves(w) && pace_of(w) == pace_best(a) &&
		    &p->queues[i][w->seat] != from)
			receivers[n++] = &p->queues[i][w->seat];
	}
	if (!p->moves_queues || n == 0)
		return;
	for (unsigned i = 0; i < from->len; i++)
		enqueue(p, receivers[draw(p, n)], from->items[i]);
	for (struct process *x = p->processes; x < p->processes + PROCESSES; x++)
		x->has_lost_check |= x->queue == from;
	from->len = from->accepted = 0;
	from->was_moved = true;
}

static void
send_probe(struct peak *p, worker_id id, enum probe_kind kind)
{
	struct process *x = &p->processes[id];

	x->probes[kind] = ++p->serial;
	if (kind == PROBE_HEALTH)
		x->has_lost_check = false;
	enqueue(p, x->queue, (struct connection){.probe = kind, .serial = p->serial, .target = id});
}

static void
step_core(struct peak *p, const struct event *ev)
{
	const char *broken;

	require(p, core_step(p->core, p->now_ms * UINT64_C(1000), ev, &p->actions) == 0,
	    "the core refuses an event");
	broken = core_check(p->core);
	require(p, !broken, broken);
}

static void
perform(struct peak *p, const struct action *a)
{
	struct process *x = &p->processes[a->worker % PROCESSES];
	bool is_well = !x->is_hung && !x->is_sick;

	require(p, a->worker < PROCESSES, "workers are replaced again and again");
	if (a->kind == ACTION_SPAWN) {
		x->queue = &p->queues[a->slot][a->seat];
		step_core(p, &(struct event){.kind = EVENT_SPAWNED,
		                 .worker = a->worker,
		                 .spawned.pid = (pid_t)(1000 + a->worker)});
	} else if (a->kind == ACTION_SIGNAL) {
		require(p, !is_well || (a->signal.signal == SIGTERM && x->queue->len == 0),
		    "a worker that makes progress is killed");
		x->is_signaled = true;
	} else if (a->kind == ACTION_WEIGH) {
		step_core(p, &(struct event){.kind = EVENT_WEIGHED, .app = "web"});
	} else if (a->kind == ACTION_WATCH) {
		x->watch = a->watch.kind;
	} else if (a->kind == ACTION_REDISTRIBUTE) {
		move_queue(p, &p->queues[a->slot][a->seat]);
	} else if (a->kind == ACTION_PROBE && a->probe.kind != PROBE_NONE) {
		send_probe(p, a->worker % PROCESSES, a->probe.kind);
	} else if (a->kind == ACTION_PROBE) {
		x->probes[PROBE_ACCEPT] = 0;
		if (a->probe.ends_check)
			x->probes[PROBE_HEALTH] = 0;
	} else if (a->kind == ACTION_NOTE) {
		require(
		    p, !is_well || a->note.kind != NOTE_PROBE_FAILED, "load fails a health check");
		require(p, x->is_hung || a->note.kind != NOTE_STALLED,
		    "a worker that makes progress is called stalled");
		if (p->trace)
			(void)fprintf(
			    p->trace, "%6u ms  slot %d: %s\n", p->now_ms, a->slot, a->text);
	}
}

static void
deliver(struct peak *p, const struct event *ev)
{
	p->actions.len = 0;
	step_core(p, ev);
	for (size_t i = 0; i < p->actions.len; i++) {
		const struct action a = p->actions.items[i]; /* the list may grow */

		perform(p, &a);
	}
}

static void
end_probe(struct peak *p, worker_id id, enum probe_kind kind, bool ok)
{
	bool was_moved = kind == PROBE_HEALTH && p->processes[id].has_lost_check;

	p->processes[id].probes[kind] = 0;
	deliver(p, &(struct event){.kind = EVENT_PROBED,
	               .worker = id,
	               .probed = {.kind = kind, .ok = ok && !was_moved, .was_moved = was_moved}});
}

static bool
is_awaited(const struct peak *p, const struct connection *c)
{
	return c->probe != PROBE_NONE && p->processes[c->target].probes[c->probe] == c->serial;
}

/* Like the master, this leaves out test connections. */
static void
sample_queues(struct peak *p)
{
	struct queue_sample items[2 * SLOTS];

	for (unsigned i = 0; i < 2 * p->workers; i++) {
		struct queue *q = &p->queues[i / 2][i % 2];

		items[i] = (struct queue_sample){.slot = i / 2,
		    .seat = i % 2,
		    .accepted = q->accepted,
		    .was_moved = q->was_moved};
		for (const struct connection *c = q->items; c < q->items + q->len; c++)
			items[i].len += c->probe != PROBE_ACCEPT || !is_awaited(p, c);
		q->accepted = 0;
		q->was_moved = false;
	}
	deliver(p,
	    &(struct event){.kind = EVENT_QUEUES, .app = "web", .queues = {items, 2 * p->workers}});
}

/* --- workers and clients --------------------------------------------------------------------- */

static void
accept_one(struct peak *p, worker_id id)
{
	struct process *x = &p->processes[id];
	struct queue *q = x->queue;
	const struct connection c = q->items[0];

	memmove(q->items, q->items + 1, --q->len * sizeof(c));
	q->accepted++;
	x->busy_until_ms = p->now_ms + c.work_ms;
	if (c.probe == PROBE_NONE)
		add_wait(&p->actual, p->now_ms - c.at_ms);
	else if (is_awaited(p, &c) && c.probe == PROBE_ACCEPT && c.target != id)
		send_probe(p, c.target, PROBE_ACCEPT);
	else if (is_awaited(p, &c))
		end_probe(p, c.target, c.probe, c.probe == PROBE_ACCEPT || !x->is_sick);
}

static void
run_process(struct peak *p, worker_id id)
{
	struct process *x = &p->processes[id];
	struct event ev = {.worker = id};

	while (!x->is_hung && !x->is_signaled && p->now_ms >= x->busy_until_ms && x->queue->len > 0)
		accept_one(p, id);
	if (x->probes[PROBE_HEALTH] != 0 &&
	    p->now_ms * UINT64_C(1000) >= health_deadline_us(core_find_worker(p->core, id)))
		end_probe(p, id, PROBE_HEALTH, false);
	if (x->is_signaled) {
		require(p, p->now_ms >= x->busy_until_ms, "a request is cut off");
		ev.kind = EVENT_EXITED;
		x->queue = NULL;
	} else if (x->watch == WATCH_EMPTY && x->queue->len == 0) {
		ev.kind = EVENT_EMPTIED;
	} else if (x->watch == WATCH_QUIET && p->now_ms >= x->busy_until_ms) {
		ev.kind = EVENT_QUIET;
	} else {
		return;
	}
	x->watch = WATCH_NONE;
	deliver(p, &ev);
}

static void
add_client(struct peak *p)
{
	const struct steer_table *t = &p->core->apps->steer;
	const struct connection c = {
	    .at_ms = p->now_ms, .work_ms = WORK_MS / 3 + draw(p, 4 * WORK_MS / 3)};
	unsigned *free_ms = p->ideal_free_ms;
	const struct steer_seat *to;

	require(p, t->len > 0, "a client is held off");
	if (t->len == 0)
		return;
	to = &t->seats[(p->moves_queues ? p->turn++ : draw(p, t->len)) % t->len];
	enqueue(p, &p->queues[to->slot][to->seat], c);
	for (unsigned i = 1; i < p->workers; i++)
		if (p->ideal_free_ms[i] < *free_ms)
			free_ms = &p->ideal_free_ms[i];
	if (*free_ms < p->now_ms)
		*free_ms = p->now_ms;
	add_wait(&p->ideal, *free_ms - p->now_ms);
	*free_ms += c.work_ms;
}

/* --- one run --------------------------------------------------------------------------------- */

static void
deploy(struct peak *p, unsigned release)
{
	const struct socket_context context = {.take = TAKE_FDS, .can_steer = true};
	struct core_target t = {.conf = &p->conf,
	    .launch = &p->launches[release - 1],
	    .workers = p->workers,
	    .plan = socket_plan_resolve(&p->conf, &context),
	    .release = {.number = release, .code = release, .place = release},
	    .moves_queues = p->moves_queues};

	deliver(
	    p, &(struct event){.kind = EVENT_CONFIGURE, .configure = {.targets = &t, .len = 1}});
}

/* All timeouts are much shorter than the queues of an overload. */
static void
set_up(struct peak *p, uint64_t seed)
{
	static const unsigned loads[] = {70, 85, 150};

	p->random[1] = (unsigned short)seed;
	p->random[2] = (unsigned short)(seed >> 16);
	p->moves_queues = seed % 2;
	p->load_percent = loads[seed / 2 % 3];
	p->incident = (enum incident)(seed / 6 % INCIDENT_MAX);
	p->workers = 3 + draw(p, SLOTS - 2);
	p->now_ms = 1;
	p->conf = (struct conf_app){.name = (char *)"web",
	    .listen_len = 1,
	    .balance = BALANCE_EVEN,
	    .stall_after_ms = 3,
	    .ready_timeout_ms = LIMIT_MS,
	    .watchdog_ms = p->incident == INCIDENT_HANG ? 0 : 500,
	    .probe_path = (char *)"/",
	    .probe_interval_ms = 500,
	    .probe_timeout_ms = 400,
	    .probe_failures = 2,
	    .stop_signal = SIGTERM,
	    .abort_signal = SIGABRT,
	    .stop_timeout_ms = 600,
	    .abort_timeout_ms = 500,
	    .max_surge = 1,
	    .max_generations = 2};
	deploy(p, 1);
}

static void
tick(struct peak *p)
{
	if (p->now_ms == INCIDENT_MS) {
		p->processes[1].is_hung = p->incident == INCIDENT_HANG;
		p->processes[1].is_sick = p->incident == INCIDENT_SICK;
		if (p->incident == INCIDENT_RELOAD)
			deploy(p, 2);
	}
	if (p->processes[1].is_hung && p->processes[1].queue)
		p->ideal_free_ms[0] += p->ideal_free_ms[0] > p->now_ms ? 1 : WORK_MS;
	if (p->now_ms >= BEGIN_MS && p->now_ms < END_MS &&
	    draw(p, 100 * WORK_MS) < p->load_percent * p->workers)
		add_client(p);
	for (worker_id id = 1; id < PROCESSES; id++)
		if (p->processes[id].queue)
			run_process(p, id);
	sample_queues(p);
	if (core_next_deadline(p->core) <= p->now_ms * UINT64_C(1000))
		deliver(p, &(struct event){.kind = EVENT_TIME});
}

static bool
has_replaced_first(const struct peak *p)
{
	return p->processes[1].is_signaled;
}

/* A client that cannot be moved waits for a hung worker's replacement, so that case has no limit. */
static void
judge(struct peak *p)
{
	unsigned factor = p->moves_queues ? 2 : 3;

	require(p, p->actual.count == p->ideal.count, "a client is never served");
	require(p, p->incident == INCIDENT_NONE || has_replaced_first(p),
	    "a hung, sick or old worker is not replaced");
	if (!p->moves_queues && p->incident == INCIDENT_HANG)
		return;
	require(p, p->actual.sum_ms <= factor * (p->ideal.sum_ms + p->ideal.count * WORK_MS / 8),
	    "clients wait much longer than in one queue");
	require(p, p->actual.longest_ms <= 3 * p->ideal.longest_ms + 6 * WORK_MS,
	    "a client waits many times longer than any would in one queue");
}

const char *
peak_run(uint64_t seed, FILE *trace)
{
	static struct peak p; /* too large for the stack */

	memset(&p, 0, sizeof(p));
	p.trace = trace;
	p.core = core_new(seed);
	if (!p.core)
		return "out of memory";
	for (set_up(&p, seed); !p.fault && p.now_ms < LIMIT_MS; p.now_ms++) {
		if (p.now_ms > END_MS && p.actual.count == p.ideal.count &&
		    (p.incident == INCIDENT_NONE || has_replaced_first(&p)))
			break;
		tick(&p);
	}
	judge(&p);
	if (trace && p.ideal.count > 0)
		(void)fprintf(trace,
		    "%u workers, %u %% load: mean wait %u ms (one queue: %u), longest %u ms (%u)\n",
		    p.workers, p.load_percent, p.actual.sum_ms / p.ideal.count,
		    p.ideal.sum_ms / p.ideal.count, p.actual.longest_ms, p.ideal.longest_ms);
	core_free(p.core);
	action_list_done(&p.actions);
	return p.fault;
}
