/*
 * The simulator's main loop, which advances virtual time and delivers whatever is due.
 */
#include "timeline.h"

#include <string.h>

#include "actions.h"
#include "clients.h"
#include "gate.h"
#include "programs.h"
#include "responses.h"
#include "step.h"
#include "traffic.h"
#include "wallclock.h"

/* Returns true if the event can come from a process that an ended worker left behind, since such a
 * process may still have the worker's channel. */
static bool
can_come_from_left(enum event_kind kind)
{
	return kind == EVENT_GONE || kind == EVENT_READY || kind == EVENT_SPOKE ||
	       kind == EVENT_STOPPING || kind == EVENT_REPLACE || kind == EVENT_CHANNEL_CLOSED ||
	       kind == EVENT_EPOLLSET || kind == EVENT_ASKED;
}

void
run_until(struct sim *s, uint64_t until)
{
	while (!s->ended && !s->wrong) {
		uint64_t due = core_next_deadline(s->core);
		uint64_t at = s->agenda_len ? s->agenda[0].at : CORE_NO_DEADLINE;
		uint64_t alarm = alarm_at(s);
		struct event tick = {.kind = EVENT_TIME};

		if (due < at)
			at = due;
		if (alarm < at)
			at = alarm;
		if (at > until) {
			if (until != CORE_NO_DEADLINE && until > s->now)
				s->now = until;
			return;
		}
		/* From a moment at which nothing was due, so that nothing may come of it. */
		bool sleeps = at > s->now;

		if (sleeps)
			s->now = at;
		if (alarm <= s->now) {
			tell_time(s);
			continue;
		}
		if (s->agenda_len == 0 || s->agenda[0].at > s->now) {
			if (sleeps && !s->calm && chance(s, 1)) {
				s->now += (3 + rnd(s, 60)) * SEC; /* SIGSTOP, suspended VM */
				forgive_all(s);
				s->stood_still = s->stood = true;
				memset(s->time_run, 0, sizeof(s->time_run));
			}
			step(s, &tick);
			s->stood_still = false;
			continue;
		}
		struct planned p = take_first(s);

		if (p.ev.kind == EVENT_QUEUES) {
			look_at_queues(s, p.ev.app);
			continue;
		}
		if (p.ev.kind == EVENT_ACTIVITY) {
			deliver_activity(s, &p.ev);
			continue;
		}
		if (p.ev.kind == EVENT_MEMORY) {
			tell_memory(s);
			continue;
		}

		if (p.ev.kind == EVENT_COMMAND_ENDED && !take_command_end(s, &p.ev))
			continue;
		if (p.proc >= 0 && !s->procs[p.proc].alive)
			continue;
		if (p.proc >= 0 && s->procs[p.proc].ended && !can_come_from_left(p.ev.kind))
			continue;
		if (p.ev.kind == EVENT_REQUESTS && p.ev.requests.has_errors) {
			report_responses(s, p.proc);
			continue;
		}
		if (p.ev.kind == EVENT_EXITED)
			move_link(s, &p.ev);
		if (p.ev.kind == EVENT_GONE)
			s->procs[p.proc].alive = false;
		if (p.ev.kind == EVENT_ASKED && s->procs[p.proc].deaf)
			continue;
		if (p.ev.kind == EVENT_SPAWNED) {
			step(s, &p.ev);
			if (s->procs[p.proc].alive) {
				plan_life(s, p.proc);
				plan_responses(s, p.proc);
			}
			continue;
		}
		if (p.ev.kind == EVENT_ALIVE && p.ev.alive.unasked) {
			struct proc *speaker = &s->procs[p.proc];

			if (is_stalled(s, speaker)) {
				plan(s, speaker->stalls_to - s->now, &p.ev, p.proc);
				continue;
			}
			plan(s, speaker->word_us, &p.ev, p.proc);
		}
		step(s, &p.ev);
	}
}
