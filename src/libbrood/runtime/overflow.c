/*
 * overflow: see runtime/overflow.h. After the handler the process dies as it would without one: the
 * signal has its default action again, and comes a second time.
 */
#include "runtime/overflow.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <utlist.h>

#include "runtime/task.h"

#define BYTES (64 * 1024)
#define MAGIC UINT64_C(0x8d1f6b0c53e2a974)

/* At the low end of the handler's stack, so that the handler finds it by sigaltstack(). */
struct watch_of_thread {
	uint64_t magic;
	const struct tasks *tasks; /* NULL: only the task that runs is known */
};

static const struct brood_task *
find_task(const void *address)
{
	const struct watch_of_thread *w;
	struct brood_task *t;
	stack_t here;

	if (sigaltstack(NULL, &here) < 0 || (here.ss_flags & SS_DISABLE) != 0)
		return NULL;
	w = here.ss_sp;
	if (w->magic != MAGIC)
		return NULL;
	if (w->tasks == NULL) {
		t = brood_self();
		return t != NULL && stack_is_guard(&t->stack, address) ? t : NULL;
	}
	DL_FOREACH (w->tasks->all, t)
		if (stack_is_guard(&t->stack, address))
			return t;
	return NULL;
}

static void
on_fault(int signo, siginfo_t *info, void *context)
{
	const struct sigaction die = {.sa_handler = SIG_DFL};
	const struct brood_task *t;
	int error = errno;

	(void)context;
	(void)sigaction(signo, &die, NULL);
	if (info->si_code <= 0) {
		/* kill() has sent the signal, so the instruction will not fault again. */
		(void)raise(signo);
	} else {
		t = find_task(info->si_addr);
		if (t != NULL)
			stack_report_overflow(&t->stack, (const void *)(uintptr_t)t->fn);
	}
	errno = error;
}

/* False: the program handles the signal itself. A sanitizer does so, too. */
static bool
handle_fault(void)
{
	const struct sigaction ours = {
	    .sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
	struct sigaction now;

	if (sigaction(SIGSEGV, NULL, &now) < 0)
		return false;
	if ((now.sa_flags & SA_SIGINFO) != 0)
		return now.sa_sigaction == on_fault;
	return now.sa_handler == SIG_DFL && sigaction(SIGSEGV, &ours, NULL) == 0;
}

void *
overflow_watch(const struct tasks *ts)
{
	struct watch_of_thread *w;
	stack_t now;

	if (sigaltstack(NULL, &now) < 0 || (now.ss_flags & SS_DISABLE) == 0 || !handle_fault())
		return NULL;
	/* cppcheck-suppress invalidFunctionArg ; -1 stands for no file */
	w = mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (w == MAP_FAILED)
		return NULL;
	/* cppcheck-suppress nullPointerOutOfMemory ; mmap() fails with MAP_FAILED, not NULL */
	*w = (struct watch_of_thread){.magic = MAGIC, .tasks = ts};
	if (sigaltstack(&(stack_t){.ss_sp = w, .ss_size = BYTES}, NULL) == 0)
		return w;
	/* cppcheck-suppress nullPointerOutOfMemory ; mmap() fails with MAP_FAILED, not NULL */
	(void)munmap(w, BYTES);
	return NULL;
}

void
overflow_unwatch(void *watch)
{
	stack_t now;

	if (watch == NULL)
		return;
	if (sigaltstack(NULL, &now) == 0 && now.ss_sp == watch)
		(void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
	(void)munmap(watch, BYTES);
}
