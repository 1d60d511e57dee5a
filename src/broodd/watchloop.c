/*
 * watchloop: the rules for saves that an app causes itself. No clock and no system call.
 */
#include "broodd/watchloop.h"

#define ECHOES_DELAY  3 /* after this many, reloads are delayed */
#define ECHOES_IGNORE 6 /* and after this many, echoes are ignored */
#define JITTER_MS     500 /* two intervals count as equal if they differ by no more */
#define QUIET_MS      2000 /* a delay is this much longer than the app's interval */
#define WARN_MS       10000 /* a reload has been waiting this long */
#define SUSPECT_MS    45000 /* longer intervals are no evidence: cron may deploy every minute */

static bool
is_near(uint64_t a_ms, uint64_t b_ms)
{
	return a_ms <= SUSPECT_MS && a_ms <= b_ms + JITTER_MS && b_ms <= a_ms + JITTER_MS;
}

struct watchloop_verdict
watchloop_on_save(struct watchloop *f, const struct watchloop_save *save)
{
	const uint64_t gap_ms = save->now_ms - f->saved_ms,
	               age_ms = save->now_ms - save->reloaded_ms;
	const bool is_first = f->saved_ms <= save->reloaded_ms,
	           is_steady = is_near(gap_ms, f->gap_ms);
	const bool is_echo = save->is_starting || (is_first && is_near(age_ms, f->age_ms));
	const uint64_t interval_ms = save->is_starting ? 0 : gap_ms;

	f->saved_ms = save->now_ms;
	f->gap_ms = gap_ms;
	if (is_first)
		f->age_ms = age_ms;
	if (save->is_delayed)
		return (struct watchloop_verdict){
		    true, QUIET_MS + interval_ms, save->now_ms - f->delayed_ms >= WARN_MS};
	if (is_echo || is_steady)
		f->echoes += f->echoes < ECHOES_IGNORE;
	else if (f->echoes < ECHOES_IGNORE || gap_ms > SUSPECT_MS)
		f->echoes = 0;
	if (f->echoes < ECHOES_DELAY)
		return (struct watchloop_verdict){.reloads = true};
	if (f->echoes == ECHOES_IGNORE && is_echo)
		return (struct watchloop_verdict){.is_loop = true};
	f->delayed_ms = save->now_ms;
	return (struct watchloop_verdict){.reloads = true, .delay_ms = QUIET_MS + interval_ms};
}
