/*
 * backtrace: copies a thread's stack and searches it for return addresses.
 *
 * An unwinder would have to run in a signal handler, and a signal makes sleep() and poll() return early.
 * So for a thread that waits in the kernel, the registers come from /proc. A running thread gets a signal
 * from a timer on its CPU time, which the kernel raises on the way back to user space.
 *
 * A stack also holds stale return addresses. A frame is certain if the instruction before its return
 * address calls the function of the frame above. An indirect call cannot be verified.
 */
#include "worker/backtrace.h"

#include <errno.h>
#include <inttypes.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

#include "lib/util/loopwatch.h"
#include "lib/util/procfs.h"

#define STACK_WORDS  8192
#define GUESSES_MAX  4 /* frames that are not certain */
#define CALL_UNKNOWN UINTPTR_MAX
/* The kernel's ID of a thread's CPU-time clock. */
#define THREAD_CLOCK(tid) ((clockid_t)(~(unsigned)(tid) << 3 | 6))
#ifndef sigev_notify_thread_id
#define sigev_notify_thread_id _sigev_un._tid
#endif

/* The ELF object that contains an address of code. */
struct code {
	uintptr_t address, base;
	const char *file;
	const int32_t *eh_frame_hdr;
};

static struct {
	atomic_bool is_pending; /* the signal handler has not run yet */
	uintptr_t pc, words[STACK_WORDS];
	size_t len;
} sample;

/* Fails instead of faulting. Returns the number of bytes read. */
static size_t
read_memory(uintptr_t address, void *buf, size_t size)
{
	const struct iovec to = {buf, size}, from = {(void *)address, size};
	long n = syscall(SYS_process_vm_readv, getpid(), &to, 1UL, &from, 1UL, 0UL);

	return n > 0 ? (size_t)n : 0;
}

/* lr is the link register, or 0. On aarch64, a leaf function keeps its return address only there. */
static void
copy_stack(uintptr_t sp, uintptr_t pc, uintptr_t lr)
{
	size_t bytes = read_memory(sp, sample.words + 1, sizeof(sample.words) - sizeof(lr));

	sample.pc = pc;
	sample.words[0] = lr;
	sample.len = 1 + bytes / sizeof(lr);
}

/* call_target() returns the function called by the instruction before an address, CALL_UNKNOWN for a call
 * through a pointer, or 0 if that is no call. follow_plt() returns the function behind a PLT entry. */
#if defined(__x86_64__)
#define CONTEXT_SP(c) ((c)->uc_mcontext.gregs[REG_RSP])
#define CONTEXT_PC(c) ((c)->uc_mcontext.gregs[REG_RIP])
#define CONTEXT_LR(c) 0

static uintptr_t
add_displacement(uintptr_t address, const uint8_t *bytes)
{
	int32_t offset;

	memcpy(&offset, bytes, sizeof(offset));
	return address + (uintptr_t)(intptr_t)offset;
}

static uintptr_t
call_target(uintptr_t address)
{
	uint8_t code[7];

	if (read_memory(address - sizeof(code), code, sizeof(code)) != sizeof(code))
		return 0;
	if (code[2] == 0xe8)
		return add_displacement(address, code + 3);
	for (size_t i = 0; i + 1 < sizeof(code); i++)
		if (code[i] == 0xff && (code[i + 1] & 0x38) == 0x10)
			return CALL_UNKNOWN;
	return 0;
}

/* jmp *OFFSET(%rip), after an optional endbr64 and bnd prefix. */
static uintptr_t
follow_plt(uintptr_t address)
{
	uint8_t code[11] = {0};
	size_t at;

	(void)read_memory(address, code, sizeof(code));
	at = code[0] != 0xf3 ? 0 : code[4] != 0xf2 ? 4 : 5;
	if (code[at] == 0xff && code[at + 1] == 0x25)
		(void)read_memory(
		    add_displacement(address + at + 6, code + at + 2), &address, sizeof(address));
	return address;
}
#elif defined(__aarch64__)
#define CONTEXT_SP(c) ((c)->uc_mcontext.sp)
#define CONTEXT_PC(c) ((c)->uc_mcontext.pc)
#define CONTEXT_LR(c) ((c)->uc_mcontext.regs[30])

static uintptr_t
call_target(uintptr_t address)
{
	uint32_t code = 0;

	(void)read_memory(address - 4, &code, sizeof(code));
	if (code >> 26 == 0x25) /* bl */
		return address - 4 + (uintptr_t)((intptr_t)(int32_t)(code << 6) / 16);
	return (code & 0xfffffc1f) == 0xd63f0000 ? CALL_UNKNOWN : 0; /* blr */
}

/* adrp x16, PAGE; ldr x17, [x16, OFFSET] */
static uintptr_t
follow_plt(uintptr_t address)
{
	uint32_t code[2] = {0};
	intptr_t pages;

	(void)read_memory(address, code, sizeof(code));
	if ((code[0] & 0x9f00001f) != 0x90000010 || (code[1] & 0xffc003ff) != 0xf9400211)
		return address;
	pages = (intptr_t)(int32_t)((code[0] & 0xffffe0) << 8) / 2048 + (code[0] >> 29 & 3);
	(void)read_memory(
	    (address & ~(uintptr_t)0xfff) + (uintptr_t)(pages * 4096) + (code[1] >> 10 & 0xfff) * 8,
	    &address, sizeof(address));
	return address;
}
#else
#define CONTEXT_SP(c)        ((void)(c), 0)
#define CONTEXT_PC(c)        0
#define CONTEXT_LR(c)        0
#define call_target(address) 0
#define follow_plt(address)  (address)
#endif

static int
match_object(struct dl_phdr_info *object, size_t size, void *arg)
{
	struct code *c = arg;
	bool contains = false;

	(void)size;
	*c = (struct code){c->address, object->dlpi_addr, object->dlpi_name, NULL};
	for (size_t i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *p = &object->dlpi_phdr[i];

		if (p->p_type == PT_GNU_EH_FRAME)
			c->eh_frame_hdr = (const int32_t *)(c->base + p->p_vaddr);
		contains |= p->p_type == PT_LOAD && (p->p_flags & PF_X) &&
		            c->address - c->base - p->p_vaddr < p->p_memsz;
	}
	return contains;
}

static bool
find_code(uintptr_t address, struct code *ret)
{
	ret->address = address;
	return dl_iterate_phdr(match_object, ret) != 0;
}

/* Returns the start of the function, or 0. Even a stripped file lists all starts in .eh_frame_hdr: a
 * header with the version and encodings, a pointer, a count, and sorted pairs of offsets. */
static uintptr_t
function_start(const struct code *c)
{
	const int32_t *table = c->eh_frame_hdr;
	uintptr_t start = 0;

	if (!table || memcmp(table, "\x01\x1b\x03\x3b", 4) != 0)
		return 0;
	for (int32_t i = 0; i < table[2]; i++) {
		uintptr_t next = (uintptr_t)table + (uintptr_t)(intptr_t)table[3 + 2 * i];

		if (next > c->address)
			break;
		start = next;
	}
	return start;
}

/* Returns the index of the first word from `from` on that returns from a call of callee, or sample.len. */
static size_t
find_return(size_t from, uintptr_t callee)
{
	struct code c;

	for (; from < sample.len; from++) {
		uintptr_t to = find_code(sample.words[from], &c) ? call_target(c.address) : 0;

		if (to != 0 && (to == callee || follow_plt(to) == callee))
			break;
	}
	return from;
}

static void
add_frames(struct loopwatch_stack *s)
{
	uintptr_t address = sample.pc;
	unsigned guesses = 0;
	char mark = '=';
	struct code c;
	size_t from = 0, at;

	for (unsigned n = 0; n < LOOPWATCH_FRAMES_MAX && guesses <= GUESSES_MAX; n++) {
		bool is_known = find_code(address, &c);

		if (is_known)
			loopwatch_add(s, "%c%" PRIxPTR " %s", mark, address - c.base, c.file);
		at = is_known ? find_return(from, function_start(&c)) : sample.len;
		mark = at < sample.len ? '=' : '?';
		guesses += mark == '?';
		if (at == sample.len)
			at = find_return(from, CALL_UNKNOWN);
		if (at == sample.len)
			break;
		address = sample.words[at] - 1; /* inside the call, for the right line */
		from = at + 1;
	}
}

static void
on_sample_signal(int signo, siginfo_t *info, void *context)
{
	const ucontext_t *c = context;
	int error = errno;

	(void)signo;
	(void)info;
	copy_stack((uintptr_t)CONTEXT_SP(c), (uintptr_t)CONTEXT_PC(c), (uintptr_t)CONTEXT_LR(c));
	atomic_store(&sample.is_pending, false);
	errno = error;
}

/* Returns a real-time signal that the program neither handles, ignores nor blocks, or 0. */
static int
find_unused_signal(pid_t thread)
{
	struct sigaction now;
	uint64_t blocked;
	char name[32];

	(void)snprintf(name, sizeof(name), "task/%d/status", (int)thread);
	if (procfs_field(PROCFS_SELF, name, "SigBlk:", 16, &blocked) < 0)
		return 0;
	for (int signo = SIGRTMIN + 16; signo >= SIGRTMIN; signo--)
		if (!(blocked >> (signo - 1) & 1) && sigaction(signo, NULL, &now) == 0 &&
		    now.sa_handler == SIG_DFL)
			return signo;
	return 0;
}

/* Returns true if it has copied the stack. */
static bool
sample_running(pid_t thread)
{
	const struct sigaction ours = {
	    .sa_sigaction = on_sample_signal, .sa_flags = SA_SIGINFO | SA_RESTART | SA_ONSTACK};
	const struct itimerspec soon = {.it_value = {.tv_nsec = 100000}};
	struct sigevent event = {
	    .sigev_notify = SIGEV_THREAD_ID, .sigev_signo = find_unused_signal(thread)};
	timer_t timer;

	event.sigev_notify_thread_id = thread;
	if (event.sigev_signo == 0 || timer_create(THREAD_CLOCK(thread), &event, &timer) < 0)
		return false;
	atomic_store(&sample.is_pending, true);
	(void)sigaction(event.sigev_signo, &ours, NULL);
	(void)timer_settime(timer, 0, &soon, NULL);
	loopwatch_await(thread, &sample.is_pending);
	(void)timer_delete(timer);
	/* Ignoring the signal discards it if it is still pending. */
	(void)signal(event.sigev_signo, SIG_IGN);
	(void)signal(event.sigev_signo, SIG_DFL);
	return !atomic_load(&sample.is_pending);
}

static bool
sample_waiting(pid_t thread)
{
	uintptr_t sp, pc;

	if (!loopwatch_is_in_kernel(thread, &sp, &pc))
		return false;
	copy_stack(sp, pc, 0);
	return true;
}

void
backtrace_capture(pid_t thread, struct loopwatch_stack *s)
{
	if (sample_waiting(thread) || sample_running(thread) || sample_waiting(thread))
		add_frames(s);
	atomic_store(&s->is_pending, false);
}
