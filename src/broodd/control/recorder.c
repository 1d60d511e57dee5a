/*
 * recorder: gives a client a socket to the recorder in a Node.js worker, for `brood profile` and `brood heap`.
 * What goes over that socket never reaches the master. While the client stays connected, the worker's watchdog
 * is suspended, because a recorder pauses its event loop.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "broodd/api/json.h"
#include "broodd/control/client.h"
#include "broodd/core/life/worker.h"
#include "broodd/core/model/cluster.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"
#include "broodd/worker/stacks.h"
#include "lib/linux/freemem.h"
#include "lib/util/clock.h"
#include "lib/util/fd.h"

void
record_end(struct client *c)
{
	struct recording *r = &c->recording;
	worker_id worker = r->worker;

	if (r->capture)
		stacks_cancel(r->capture);
	json_decref(r->id);
	json_decref(r->result);
	*r = (struct recording){0};
	fd_close(&c->passed_fd);
	if (worker)
		attach_report(c->control, worker);
}

static void
on_connected(void *arg, json_t *processes, int socket, const char *error)
{
	struct client *c = arg;
	struct recording *r = &c->recording;
	const json_t *process = json_array_get(processes, 0);
	bool has_socket = process && !json_object_get(process, "obstacle");

	r->capture = NULL;
	if (has_socket && socket >= 0)
		c->passed_fd = fcntl(socket, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	if (process)
		json_put(r->result, "process", json_deep_copy(process));
	else
		json_put_text(
		    r->result, "error", processes ? "the worker has no such process" : error);
	request_answer(c, r->id, json_incref(r->result));
	client_touch(c);
}

static json_t *
describe_worker(const struct worker *w, bool is_snapshot)
{
	json_t *o = json_object();

	json_put_text(o, "app", w->app->name);
	json_put_count(o, "slot", w->slot->index);
	json_put_count(o, "pid", (uint64_t)w->pid);
	if (is_snapshot) {
		json_put_count(o, "available_bytes", freemem_bytes());
		json_put_count(o, "max_memory_hard", w->generation->conf->max_memory_hard);
		json_put(o, "can_overlap", json_boolean(worker_can_overlap(w)));
	}
	return o;
}

const char *
record_begin(struct client *c, const struct ctl_plan *plan, const json_t *id)
{
	const struct worker *w = core_find_worker(c->control->loop->core, plan->worker);
	struct proc *p = procs_find(c->control->loop, plan->worker);
	bool is_snapshot = plan->outcome == CTL_SNAPSHOT;
	struct recording *r = &c->recording;

	if (r->worker)
		return "this connection already has a recording";
	if (!w || !p || p->ended)
		return "the app has no such worker";
	r->id = json_deep_copy(id);
	r->result = describe_worker(w, is_snapshot);
	if (r->id && r->result)
		r->capture = stacks_connect(p, plan->process, is_snapshot, on_connected, c);
	if (!r->capture) {
		int error = r->id && r->result ? errno : id ? ENOMEM : EINVAL;

		record_end(c);
		return strerror(error);
	}
	r->worker = w->id;
	r->is_snapshot = is_snapshot;
	attach_report(c->control, r->worker);
	return NULL;
}

/* Returns the exit record of a replacement for w that has failed since the client asked for one, or NULL. */
static const struct obituary *
find_failed_replacement(const struct client *c, const struct worker *w)
{
	const struct obituary *o = journal_last_death(c->control->loop->journal, w->app->name);

	if (!o || o->slot != w->slot->index || o->wall_ms < c->recording.retired_ms)
		return NULL;
	return worker_serves(w) && !o->end.was_ready && !o->end.expected ? o : NULL;
}

const char *
record_retire(struct client *c, const json_t *id)
{
	struct recording *r = &c->recording;
	const struct worker *w = core_find_worker(c->control->loop->core, r->worker);
	const struct obituary *o;
	json_t *result;

	if (!r->is_snapshot)
		return "this connection has not asked for a snapshot";
	if (!w || w->state == WORKER_STOPPING)
		return "the worker is stopping or has exited";
	if (r->retired_ms == 0) {
		r->retired_ms = clock_wall_ms();
		attach_report(c->control, r->worker);
		w = core_find_worker(c->control->loop->core, r->worker);
	}
	if (!w || (worker_serves(w) && !worker_can_overlap(w)))
		return "the worker cannot run beside a replacement";
	o = find_failed_replacement(c, w);
	result = o ? obituary_words_to_json(o) : NULL;
	result = result ? result : json_object();
	if (o)
		json_put_text(result, "reason", o->reason);
	json_put_text(result, "state",
	    o                  ? "failed"
	    : w->drain.is_held ? "drained"
	    : worker_serves(w) ? "replacing"
	                       : "draining");
	request_answer(c, id, result);
	return NULL;
}
