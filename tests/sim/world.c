/*
 * The state of one simulation, its random numbers, and its agenda of future events.
 */
#include "world.h"

#include <stdarg.h>
#include <string.h>

const char *
wrong(struct sim *s, const char *what)
{
	if (!s->wrong)
		s->wrong = what;
	return what;
}

void
say(struct sim *s, const char *fmt, ...)
{
	va_list ap;

	if (!s->log)
		return;
	(void)fprintf(s->log, "%10.3f ", (double)s->now / 1e3);
	va_start(ap, fmt);
	(void)vfprintf(s->log, fmt, ap);
	va_end(ap);
	(void)fputc('\n', s->log);
}

uint32_t
rnd(struct sim *s, uint32_t n)
{
	s->rng += 0x9e3779b97f4a7c15ull;
	uint64_t z = s->rng;
	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
	return (uint32_t)((z ^ (z >> 31)) % n);
}

bool
chance(struct sim *s, uint32_t percent)
{
	return rnd(s, 100) < percent;
}

uint32_t
rnd_aside(struct sim *s, uint32_t n)
{
	uint64_t rng = s->rng;
	uint32_t r;

	s->rng = s->aside_rng;
	r = rnd(s, n);
	s->aside_rng = s->rng;
	s->rng = rng;
	return r;
}

static bool
comes_before(const struct planned *a, const struct planned *b)
{
	return a->at < b->at || (a->at == b->at && a->order < b->order);
}

void
plan(struct sim *s, uint64_t in_us, const struct event *ev, int proc)
{
	size_t i = s->agenda_len;

	if (s->agenda_len == AGENDA_MAX) {
		wrong(s, "the simulator's agenda is full");
		return;
	}
	s->agenda[i] =
	    (struct planned){.at = s->now + in_us, .order = s->order++, .ev = *ev, .proc = proc};
	s->agenda_len++;
	for (; i > 0 && comes_before(&s->agenda[i], &s->agenda[(i - 1) / 2]); i = (i - 1) / 2) {
		struct planned t = s->agenda[i];

		s->agenda[i] = s->agenda[(i - 1) / 2];
		s->agenda[(i - 1) / 2] = t;
	}
}

struct planned
take_first(struct sim *s)
{
	struct planned first = s->agenda[0];
	size_t i = 0, child;

	s->agenda[0] = s->agenda[--s->agenda_len];
	while ((child = 2 * i + 1) < s->agenda_len) {
		struct planned t;

		if (child + 1 < s->agenda_len &&
		    comes_before(&s->agenda[child + 1], &s->agenda[child]))
			child++;
		if (!comes_before(&s->agenda[child], &s->agenda[i]))
			break;
		t = s->agenda[i];
		s->agenda[i] = s->agenda[child];
		s->agenda[child] = t;
		i = child;
	}
	return first;
}

int
app_index(struct sim *s, const char *name)
{
	for (unsigned i = 0; i < s->apps; i++)
		if (strcmp(s->names[i], name) == 0)
			return (int)i;
	return -1;
}

struct event
event_of(enum event_kind kind, worker_id w)
{
	struct event ev = {.kind = kind, .worker = w};

	return ev;
}

void
disturb(struct sim *s, int app)
{
	s->quiet_since_rollout[app] = false;
	s->disturbed[app] = true;
}

int
find_proc(struct sim *s, pid_t pid)
{
	for (int i = s->procs_len - 1; i >= 0; i--)
		if (s->procs[i].pid == pid)
			return i;
	return -1;
}

struct launch *
cookie(struct sim *s, void *p)
{
	for (unsigned i = 0; i < s->launches_len; i++)
		if (s->launches[i] == p)
			return s->launches[i];
	wrong(s, "an action carries a cookie that nobody gave");
	return NULL;
}

struct slot_watch *
watch_of(struct sim *s, const struct worker *w)
{
	int app = app_index(s, w->app->name);

	for (unsigned i = 0; w->slot->spare && i < w->app->spares_len && i < SPARES_MAX; i++)
		if (w->app->spares[i] == w->slot)
			return &s->spare_watch[app][i];
	return w->slot->index < 64 ? &s->watch[app][w->slot->index] : NULL;
}

struct proc *
proc_of(struct sim *s, const struct action *a, const char *otherwise)
{
	for (int i = s->procs_len - 1; i >= 0; i--)
		if (s->procs[i].worker == a->worker && s->procs[i].alive && !s->procs[i].ended)
			return &s->procs[i];
	wrong(s, otherwise);
	return NULL;
}

bool
is_stalled(const struct sim *s, const struct proc *p)
{
	return s->now >= p->stalls_from && s->now < p->stalls_to;
}

uint64_t
late_from(const struct proc *p, const struct worker *w)
{
	uint64_t from = p->said_us > w->ready_us ? p->said_us : w->ready_us;

	return p->said_us == 0 || w->interval_us == 0 ? UINT64_MAX : from + w->interval_us;
}

bool
has_answered(const struct sim *s)
{
	for (size_t i = 0; i < s->actions.len; i++)
		if (s->actions.items[i].kind == ACTION_REPLY)
			return true;
	return false;
}

bool
died_by_itself(const struct action *a)
{
	enum cause cause = a->obituary.cause;

	return !a->obituary.done &&
	       (cause == CAUSE_EXIT || cause == CAUSE_SIGNAL || cause == CAUSE_OOM ||
	           cause == CAUSE_EXEC || cause == CAUSE_OPERATOR);
}

bool
is_asked_for(const char *reason)
{
	static const char *const reasons[] = {"start", "restart", "resumed", "reload", "run-now",
	    "scaled up", "scheduled run", "restart_at",
	    "waiting for the previous worker and its children to exit"};

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (strcmp(reason, reasons[i]) == 0)
			return true;
	return false;
}

request_id
next_request(struct sim *s)
{
	if (s->asked + 1 >= REQUESTS_MAX)
		return 0;
	s->answered[++s->asked] = false;
	return s->asked;
}

void
forgive_all(struct sim *s)
{
	memset(s->watch, 0, sizeof(s->watch));
	memset(s->crashes, 0, sizeof(s->crashes));
	memset(s->early, 0, sizeof(s->early));
	memset(s->spare_watch, 0, sizeof(s->spare_watch));
}

bool
has_target(const struct event *ev)
{
	return ev->kind == EVENT_RELOAD || ev->kind == EVENT_RESTART ||
	       ev->kind == EVENT_RELINKED || (ev->kind == EVENT_START && ev->target.conf);
}
