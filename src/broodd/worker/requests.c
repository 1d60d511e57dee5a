/*
 * requests: adds the time and the worker's identity to its reports. An app gets a log with its first report.
 */
#include "broodd/worker/requests.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "lib/util/clock.h"
#include "broodd/api/requestlog.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/process.h"

void
requests_take(const struct proc *p, const struct msg *m, pid_t sender)
{
	struct requestlog *log = p->ended ? NULL : journal_open_requests(p->loop->journal, p->app);
	struct request_note note = {
	    .worker = p->worker,
	    .sender = sender,
	    .slot = p->slot,
	    .generation = p->generation,
	    .status = (unsigned)m->status,
	    .at_us = clock_now_us(),
	    .waited_ms = m->waited_ms,
	};

	if (!log)
		return;
	(void)snprintf(note.text, sizeof(note.text), "%.*s", MSG_REQUEST_MAX, m->text);
	if (m->kind == MSG_REQUEST_FAILED)
		log->failed = note;
	else
		requestlog_set_waiting(log, &note);
}

void
requests_end(const struct proc *p)
{
	struct requestlog *log = journal_requests(p->loop->journal, p->app);

	if (log)
		requestlog_end_worker(log, p->worker, clock_now_us());
}

bool
requests_sender_has_exited(pid_t sender)
{
	return kill(sender, 0) < 0 && errno == ESRCH;
}

void
requests_forget_sender(const struct proc *p, pid_t sender)
{
	struct requestlog *log = journal_requests(p->loop->journal, p->app);

	if (log)
		requestlog_forget_sender(log, p->worker, sender);
}
