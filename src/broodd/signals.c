/*
 * signals: see the header.
 */
#include "broodd/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/err.h"
#include "lib/util/mem.h"
#include "lib/util/units.h"
#include "broodd/control/control.h"
#include "broodd/core/model/cluster.h"
#include "broodd/output/handles.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/replies.h"
#include "broodd/loop/tell.h"
#include "broodd/configure.h"
#include "broodd/releases/history.h"
#include "broodd/releases/origin.h"
#include "broodd/master.h"
#include "broodd/restore.h"
#include "broodd/upgrade/upgrade.h"
#include "broodd/worker/process.h"
#include "lib/spawn/spawn.h"

enum signal_action {
	SIGNAL_RELOAD,
	SIGNAL_REOPEN,
	SIGNAL_UPGRADE,
	SIGNAL_STOP,
	SIGNAL_STOP_NO_DELAY,
	SIGNAL_STOP_QUICK,
	SIGNAL_SCALE_UP,
	SIGNAL_SCALE_DOWN,
	SIGNAL_DRAIN,
	SIGNAL_CHILD,
	SIGNAL_IGNORE,
	SIGNAL_ACTION_MAX,
};

static const struct signal_row {
	int number;
	enum signal_action action;
	enum signal_action on_terminal; /* the same for a `brood run` that owns its terminal */
	const char *name; /* of the action */
	const char *verb; /* of brood(1), "-" = none */
	const char *help;
} rows[] = {
    {SIGHUP, SIGNAL_RELOAD, SIGNAL_STOP, "reload", "reload",
        "reload; brood run stops instead if its terminal was closed"},
    {SIGUSR1, SIGNAL_REOPEN, SIGNAL_REOPEN, "reopen", "reopen", "reopen log files"},
    {SIGUSR2, SIGNAL_UPGRADE, SIGNAL_UPGRADE, "upgrade", "upgrade",
        "upgrade the master to the installed version; workers keep running"},
    {SIGTERM, SIGNAL_STOP, SIGNAL_STOP, "stop", "shutdown",
        "stop gracefully (drain_delay, drain, stop signal); repeat to kill"},
    {SIGQUIT, SIGNAL_STOP_NO_DELAY, SIGNAL_STOP_NO_DELAY, "stop", "shutdown",
        "like TERM, but without drain_delay; repeat to kill"},
    {SIGINT, SIGNAL_STOP_QUICK, SIGNAL_STOP_QUICK, "quick-stop", "-",
        "stop quickly (stop signal now, KILL after 5 s); repeat to kill"},
    {SIGTTIN, SIGNAL_SCALE_UP, SIGNAL_IGNORE, "scale-up", "scale",
        "add one worker to every app; ignored under brood run in a terminal"},
    {SIGTTOU, SIGNAL_SCALE_DOWN, SIGNAL_IGNORE, "scale-down", "scale",
        "remove one worker from every app, keeping at least one; ignored under brood run in a "
        "terminal"},
    {SIGWINCH, SIGNAL_DRAIN, SIGNAL_IGNORE, "drain", "drain",
        "drain all workers but keep the sockets; ignored under brood run in a terminal"},
    {SIGCHLD, SIGNAL_CHILD, SIGNAL_CHILD, "reap", "-", "a child process exited"},
    {SIGPIPE, SIGNAL_IGNORE, SIGNAL_IGNORE, "ignore", "-", "ignored"},
    {SIGXFSZ, SIGNAL_IGNORE, SIGNAL_IGNORE, "ignore", "-", "ignored"},
};

#define ECHO_US (50 * 1000)
#define TERM_SENDERS 64

#define ROWS (sizeof(rows) / sizeof(*rows))

struct signals {
	uv_signal_t handles[ROWS];
	int ended_by; /* the last stop signal; 0 = none */
	uint64_t ended_us;
	request_id reload; /* the reload that a signal started; 0 = none */
	bool reload_again; /* another reload follows, since HUP came meanwhile (S4) */
	bool awaits_verdict; /* a reload follows the trial of a built release */
};

/* libuv does not report who sent a signal, so a handler in front of libuv's looks at that. For TERM,
 * it queues the senders, and on_signal() is called once for each. */
static void (*libuv_handler)(int number);
static volatile pid_t term_senders[TERM_SENDERS];
static volatile sig_atomic_t term_next;
static int term_first;
static volatile sig_atomic_t has_hung_up;

static bool
is_stop(enum signal_action action)
{
	return action == SIGNAL_STOP || action == SIGNAL_STOP_NO_DELAY ||
	       action == SIGNAL_STOP_QUICK;
}

void
signals_hold_early(void)
{
	sigset_t own;

	if (getpid() != 1)
		return;
	sigemptyset(&own);
	for (size_t i = 0; i < ROWS; i++)
		(void)sigaddset(&own, rows[i].number);
	(void)sigprocmask(SIG_BLOCK, &own, NULL);
}

void
signals_set_own(bool has_workers)
{
	sigset_t early, own;

	/* Signals that the previous program handled have their default action after exec; only
	 * ignored ones have to be reset. */
	for (int i = 1; i <= SIGRTMAX; i++) {
		struct sigaction sa;

		if (sigaction(i, NULL, &sa) == 0 && sa.sa_handler == SIG_IGN)
			(void)signal(i, SIG_DFL);
	}
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	/* Block all signals but the stop signals until their handlers are installed (S5). A stop
	 * signal may end the process at once, because nothing has been created yet. Process 1 blocks
	 * stop signals, too: the kernel drops those that it neither handles nor blocks. So does a master that
	 * has workers already. */
	sigemptyset(&early);
	sigemptyset(&own);
	for (size_t i = 0; i < ROWS; i++) {
		if (!is_stop(rows[i].action) || getpid() == 1 || has_workers)
			(void)sigaddset(&early, rows[i].number);
		(void)sigaddset(&own, rows[i].number);
	}
	(void)sigprocmask(SIG_SETMASK, &early, NULL);
	spawn_set_signals(&own);
}

static void
on_reloaded(struct loop *l, void *arg, const struct action *reply)
{
	struct signals *s = arg;
	bool done = reply->reply.code == REPLY_DONE;

	s->reload = 0;
	if (s->reload_again) {
		s->reload_again = false;
		/* Do not reload here, because a step is running. The signal's handler runs in the
		 * next turn. */
		(void)raise(SIGHUP);
	}
	tell(l, done ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR, done ? "config_reloaded" : "reload_failed",
	    NULL, "%s", reply->text);
}

static void
reload(struct loop *l)
{
	struct signals *s = l->master->signals;
	request_id request;
	struct err e;
	int r;

	if (s->reload != 0) {
		s->reload_again = true;
		return;
	}
	/* A signal has no exit code, so its sender would not learn of a refusal. */
	if (origin_is_trying_built(l)) {
		s->awaits_verdict = true;
		tell(l, LOG_LEVEL_INFO, "reload_waiting", NULL, "the reload waits for the deploy of %s",
		    origin_trial_directory(l));
		return;
	}
	history_begin_hangup(l);
	/* Set s->reload first, because the reply may come before configure_again() returns. */
	request = s->reload = replies_expect(l, on_reloaded, s);
	/* configure_again() has logged the errors. */
	r = configure_again(l, NULL, NULL, request, &e);
	history_end(l, r < 0 ? &e : NULL);
	if (r < 0 && s->reload == request) {
		replies_forget(l, request);
		s->reload = 0;
	}
}

void
signals_on_step(struct loop *l)
{
	struct signals *s = l->master->signals;

	if (!s || !s->awaits_verdict || origin_trial_directory(l))
		return;
	s->awaits_verdict = false;
	if (l->core->shutdown == SHUTDOWN_NONE)
		(void)raise(SIGHUP); /* as in on_reloaded() */
}

static void
stop(struct loop *l, int number, enum shutdown_mode mode)
{
	struct event ev = {.kind = EVENT_SHUTDOWN};
	struct signals *s = l->master->signals;
	uint64_t now_us = clock_now_us();

	/* Ignore the same signal if it comes again at once: timeout(1) and similar programs send a
	 * signal to the process and then to its group, so the master gets it twice. Only a real
	 * second request kills the workers. */
	if (s->ended_by == number && now_us - s->ended_us < ECHO_US)
		return;
	/* Closing a window is no request to kill. It sends HUP twice, from the shell and from the kernel. */
	if (s->ended_by && number == SIGHUP)
		return;
	ev.shutdown.mode = s->ended_by ? SHUTDOWN_NOW : mode;
	s->ended_by = number;
	s->ended_us = now_us;
	loop_step(l, &ev);
}

static void
scale_one(struct loop *l, const char *app, unsigned workers)
{
	struct event ev = {.kind = EVENT_SCALE, .app = app};
	struct err e;
	const struct log_who who = {.app = app, .slot = -1};

	if (workers < 1 || workers > CONF_WORKERS_MAX)
		return;
	if (configure_scale(l, app, workers, &e) < 0) {
		tell(l, LOG_LEVEL_ERROR, "scale_failed", &who, "%s", e.text);
		return;
	}
	ev.scale.workers = workers;
	loop_step(l, &ev);
}

static void
scale_all(struct loop *l, int by)
{
	/* A step may remove an app from the list, so the next one is looked up by position. */
	for (unsigned at = 0;; at++) {
		const struct app *a = l->core->apps;
		char name[sizeof(a->name)];

		for (unsigned i = 0; a && i < at; i++)
			a = a->next;
		if (!a)
			return;
		memcpy(name, a->name, sizeof(name));
		if (a->wanted == APP_RUN)
			scale_one(l, name, (unsigned)((int)app_scaled_to(a) + by));
	}
}

static void
drain_all(struct loop *l)
{
	struct event ev = {.kind = EVENT_DRAIN, .drain = {.slot = -1}};

	loop_step(l, &ev);
}

static void
upgrade(struct loop *l)
{
	struct err e;

	if (upgrade_begin(l, NULL, 0, &e) < 0)
		tell(l, LOG_LEVEL_ERROR, "upgrade_failed", NULL, "%s", e.text);
}

static void
act(struct loop *l, const struct signal_row *row, enum signal_action action)
{
	switch (action) {
	case SIGNAL_RELOAD:
		reload(l);
		break;
	case SIGNAL_REOPEN:
		master_reopen_logs(l);
		break;
	case SIGNAL_UPGRADE:
		upgrade(l);
		break;
	case SIGNAL_STOP:
		stop(l, row->number, SHUTDOWN_GRACEFUL);
		break;
	case SIGNAL_STOP_NO_DELAY:
		stop(l, row->number, SHUTDOWN_NO_DELAY);
		break;
	case SIGNAL_STOP_QUICK:
		stop(l, row->number, SHUTDOWN_QUICK);
		break;
	case SIGNAL_SCALE_UP:
		scale_all(l, 1);
		break;
	case SIGNAL_SCALE_DOWN:
		scale_all(l, -1);
		break;
	case SIGNAL_DRAIN:
		drain_all(l);
		break;
	case SIGNAL_CHILD:
		procs_on_child(l);
		break;
	case SIGNAL_IGNORE:
	case SIGNAL_ACTION_MAX:
		break;
	}
}

static enum signal_action
action_of(const struct loop *l, const struct signal_row *row)
{
	/* `brood run` reloads like any master for as long as its terminal is there. */
	if (row->number == SIGHUP && !has_hung_up)
		return row->action;
	return l->options.owns_terminal ? row->on_terminal : row->action;
}

static void
on_term(int number, siginfo_t *info, void *context)
{
	(void)context;
	term_senders[term_next] = info->si_pid;
	term_next = (term_next + 1) % TERM_SENDERS;
	libuv_handler(number);
}

/* The kernel sends WINCH when a window is resized, and TTIN or TTOU when any process of a background job uses
 * the terminal. Only from kill(2) are they commands. */
static void
on_terminal_signal(int number, siginfo_t *info, void *context)
{
	(void)context;
	if (info->si_code != SI_KERNEL)
		libuv_handler(number);
}

/* Returns true for an interactive shell that has this master as one of its jobs. */
static bool
is_own_shell(pid_t pid)
{
	return pid > 0 && getpgid(pid) != getpgrp() &&
	       (pid == getsid(0) || (pid == getppid() && getsid(pid) == getsid(0)));
}

/* Tells a hangup from `kill -HUP`. Some terminal emulators signal the shell before they close the
 * terminal, and the shell passes that on to its jobs. */
static void
on_hup(int number, siginfo_t *info, void *context)
{
	int saved_errno = errno, tty = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	(void)context;
	if (tty < 0 || info->si_code == SI_KERNEL || is_own_shell(info->si_pid))
		has_hung_up = true;
	if (tty >= 0)
		(void)close(tty);
	errno = saved_errno;
	libuv_handler(number);
}

static void
watch_sender(int number, void (*handler)(int number, siginfo_t *info, void *context))
{
	struct sigaction sa;

	(void)sigaction(number, NULL, &sa); /* neither call can fail */
	if (sa.sa_handler == SIG_IGN)
		return;
	libuv_handler = sa.sa_handler;
	sa.sa_sigaction = handler;
	sa.sa_flags |= SA_SIGINFO;
	(void)sigaction(number, &sa, NULL);
}

/* A program that finds LISTEN_FDS may take its parent for its own previous release and terminate
 * it, as Gitea does. In a container, though, `kill 1` is how a program stops everything. */
static bool
ignores_term(struct loop *l)
{
	const struct proc *p;
	struct log_who who;

	if (term_first == term_next)
		return false;
	p = procs_find_pid(l, term_senders[term_first]);
	term_first = (term_first + 1) % TERM_SENDERS;
	if (!p || getpid() == 1)
		return false;
	who = (struct log_who){.app = p->app, .slot = (int)p->slot, .pid = p->pid};
	tell(l, LOG_LEVEL_INFO, "signal_ignored", &who,
	    "ignoring SIGTERM from this worker; to stop the master, use `brood shutdown`");
	return true;
}

static void
on_signal(uv_signal_t *h, int number)
{
	struct loop *l = h->loop->data;

	if (number == SIGTERM && !l->ending && ignores_term(l))
		return;
	for (size_t i = 0; i < ROWS && !l->ending; i++) {
		if (rows[i].number != number)
			continue;
		if (number != SIGCHLD)
			restore_run_dir(l);
		act(l, &rows[i], action_of(l, &rows[i]));
		return;
	}
}

int
signals_init(struct loop *l, struct err *e)
{
	struct signals *s = mem_calloc(1, sizeof(*s));
	sigset_t none;
	int r = 0;

	if (!s)
		return err_set(e, -ENOMEM, "out of memory");
	l->master->signals = s;
	for (size_t i = 0; i < ROWS && r == 0; i++) {
		if (action_of(l, &rows[i]) == SIGNAL_IGNORE) {
			(void)signal(rows[i].number, SIG_IGN);
			continue;
		}
		r = uv_signal_init(&l->uv, &s->handles[i]);
		if (r < 0)
			break;
		s->handles[i].data = s;
		r = uv_signal_start(&s->handles[i], on_signal, rows[i].number);
	}
	if (r == 0) {
		if (l->options.owns_terminal)
			watch_sender(SIGHUP, on_hup);
		watch_sender(SIGTERM, on_term);
		watch_sender(SIGWINCH, on_terminal_signal);
		watch_sender(SIGTTIN, on_terminal_signal);
		watch_sender(SIGTTOU, on_terminal_signal);
	}
	sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	return r < 0 ? err_set(e, r, "signal handlers: %s", strerror(-r)) : 0;
}

void
signals_done(struct loop *l)
{
	struct signals *s = l->master->signals;
	void *handles[ROWS];
	sigset_t all, before;

	if (!s)
		return;
	l->master->signals = NULL;
	replies_forget(l, s->reload);
	/* uv_close() restores the default action, which must not kill the master during its cleanup. */
	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before);
	for (size_t i = 0; i < ROWS; i++)
		handles[i] = s->handles[i].data ? &s->handles[i] : NULL;
	handles_close(mem_free, s, handles, ROWS);
	/* SIG_IGN also discards pending signals, which is safe because the cleanup is bounded. */
	for (size_t i = 0; i < ROWS; i++)
		if (rows[i].number != SIGCHLD)
			(void)signal(rows[i].number, SIG_IGN);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
}

void
signals_print(FILE *out)
{
	char name[16];

	for (size_t i = 0; i < ROWS; i++)
		(void)fprintf(out, "%s\t%s\t%s\t%s\n", signal_to_string(rows[i].number, name),
		    rows[i].name, rows[i].verb, rows[i].help);
}

void
signals_print_help(FILE *out)
{
	char name[16];

	for (size_t i = 0; i < ROWS; i++)
		(void)fprintf(
		    out, "  %-7s%s\n", signal_to_string(rows[i].number, name), rows[i].help);
}
