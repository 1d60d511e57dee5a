/*
 * pool: see runtime/pool.h. One lock guards all of it. The threads take work from one queue, first
 * in, first out.
 *
 * One more thread, the watcher, starts threads above min. It sleeps while no work waits, and looks
 * at the age of the oldest work otherwise. The kernel tells it in /proc which threads sleep; where
 * /proc can't be read all count as computing, and the pool stays at min.
 *
 * At the end of the process the queue is worked off and all threads are joined, as libuv does: the
 * library may be unmapped after that.
 */
#include "runtime/pool.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <utlist.h>
#include <uv.h>

#include "lib/util/procfs.h"
#include "runtime/deadlock.h"

#include "brood.h"

#define MIN_DEFAULT 4 /* as libuv's pool */
#define MAX_DEFAULT 128
#define THREADS_MAX 1024

#define PATIENCE_NS UINT64_C(10000000) /* work that waits longer may get another thread */
#define STEP_NS UINT64_C(2000000) /* new threads begin their work, then the watcher looks again */
#define IDLE_NS UINT64_C(20000000000)
#define STACK_BYTES ((size_t)8 << 20) /* as in libuv's pool, whatever the limits and the libc */

/* On the stack of the thread itself. */
struct pool_thread {
	long tid;
	bool is_busy;
	struct pool_thread *prev, *next;
};

static struct {
	uv_mutex_t lock;
	uv_cond_t has_work; /* for threads that are free */
	uv_cond_t has_delay; /* for the watcher */
	uv_cond_t has_ended; /* for the end of the process */
	struct pool_work *queue;
	unsigned n_queued;
	unsigned min, max; /* 0: not settled yet */
	struct pool_thread *threads;
	unsigned n_threads; /* those that are being started included */
	unsigned n_busy;
	bool has_watcher;
	bool is_watching; /* the watcher looks at the queue, or will do so without being woken */
	bool is_ending;
	bool has_last;
	uv_thread_t last; /* the thread that ended last; the next one joins it */
} pool;

static uv_once_t once = UV_ONCE_INIT;
static atomic_bool is_open;
static thread_local bool is_in_pool;

/* --- made, and made again in a child process ------------------------------------------------- */

static void
open_locks(void)
{
	if (uv_mutex_init(&pool.lock) < 0 || uv_cond_init(&pool.has_work) < 0 ||
	    uv_cond_init(&pool.has_delay) < 0 || uv_cond_init(&pool.has_ended) < 0)
		abort();
}

/* fork() copies none of the threads, and the work belongs to loops of the parent. */
static void
begin_child(void)
{
	unsigned min = pool.min, max = pool.max;

	memset(&pool, 0, sizeof pool);
	pool.min = min;
	pool.max = max;
	open_locks();
}

static void
open_pool(void)
{
	open_locks();
	if (pthread_atfork(NULL, NULL, begin_child) != 0)
		abort();
	atomic_store(&is_open, true);
}

/* --- bounds ---------------------------------------------------------------------------------- */

/* UV_THREADPOOL_SIZE sets both bounds, and is read as libuv reads it. */
static void
read_bounds(unsigned *ret_min, unsigned *ret_max)
{
	const char *text = getenv("UV_THREADPOOL_SIZE");
	unsigned n = text != NULL ? (unsigned)atoi(text) : 0;

	if (text == NULL) {
		*ret_min = MIN_DEFAULT;
		*ret_max = MAX_DEFAULT;
		return;
	}
	if (n == 0)
		n = 1;
	*ret_min = *ret_max = n < THREADS_MAX ? n : THREADS_MAX;
}

/* The first work settles the bounds, whatever happens to the environment later. */
static void
settle_bounds(void)
{
	if (pool.min == 0)
		read_bounds(&pool.min, &pool.max);
}

unsigned
pool_size(void)
{
	unsigned min, max, n;

	uv_once(&once, open_pool);
	uv_mutex_lock(&pool.lock);
	min = pool.min;
	if (min == 0)
		read_bounds(&min, &max);
	n = pool.n_threads > min ? pool.n_threads : min;
	uv_mutex_unlock(&pool.lock);
	return n;
}

/* --- threads --------------------------------------------------------------------------------- */

static void run_thread(void *arg);
static void run_watcher(void *arg);

static int
start(uv_thread_cb fn)
{
	const uv_thread_options_t options = {
	    .flags = UV_THREAD_HAS_STACK_SIZE, .stack_size = STACK_BYTES};
	uv_thread_t tid;

	return uv_thread_create_ex(&tid, &options, fn, NULL);
}

static bool
start_thread(void)
{
	if (start(run_thread) < 0)
		return false;
	pool.n_threads++;
	return true;
}

static void
start_up_to_min(void)
{
	while (pool.n_threads < pool.min && pool.n_queued > pool.n_threads - pool.n_busy)
		if (!start_thread())
			return;
}

/* The last of a thread: it joins the one that ended before it, so that one is left at most. */
static void
leave(void)
{
	uv_thread_t before = pool.last;
	bool has_before = pool.has_last;

	pool.last = uv_thread_self();
	pool.has_last = true;
	uv_cond_signal(&pool.has_ended);
	uv_mutex_unlock(&pool.lock);
	if (has_before)
		(void)uv_thread_join(&before);
}

static void
take_out(struct pool_work *w)
{
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): only the last has no next */
	DL_DELETE(pool.queue, w);
	w->is_queued = false;
	pool.n_queued--;
}

/* An idle thread of the pool cannot resolve a deadlock. */
static void
sleep_until(uv_cond_t *condition)
{
	deadlock_count_sleepers(1);
	uv_cond_wait(condition, &pool.lock);
	deadlock_count_sleepers(-1);
}

/* Waits for work. NULL: the pool does not need this thread any more. */
static struct pool_work *
take_work(void)
{
	struct pool_work *w;
	bool is_idle = false;

	while ((w = pool.queue) == NULL || pool.n_threads > pool.max) {
		if (pool.n_threads > pool.max || pool.is_ending)
			return NULL;
		if (pool.n_threads <= pool.min)
			sleep_until(&pool.has_work);
		else if (is_idle)
			return NULL;
		else
			is_idle = uv_cond_timedwait(&pool.has_work, &pool.lock, IDLE_NS) < 0;
	}
	take_out(w);
	return w;
}

static void
run_thread(void *arg)
{
	struct pool_thread self = {.tid = syscall(SYS_gettid)};
	struct pool_work *w;

	(void)arg;
	is_in_pool = true;
	uv_mutex_lock(&pool.lock);
	DL_APPEND(pool.threads, &self);
	while ((w = take_work()) != NULL) {
		self.is_busy = true;
		pool.n_busy++;
		uv_mutex_unlock(&pool.lock);
		w->run(w);
		uv_mutex_lock(&pool.lock);
		pool.n_busy--;
		self.is_busy = false;
	}
	DL_DELETE(pool.threads, &self);
	pool.n_threads--;
	leave();
}

/* --- the watcher ----------------------------------------------------------------------------- */

/* True: the thread waits for something other than a processor. */
static bool
is_asleep(long tid)
{
	struct procfs_stat st;

	return procfs_stat_thread(PROCFS_SELF, (pid_t)tid, &st) == 0 && st.state != 'R';
}

/* Leaves the lock while it reads. */
static unsigned
count_asleep(void)
{
	static long tids[THREADS_MAX]; /* the one watcher's */
	struct pool_thread *t;
	unsigned n = 0, n_asleep = 0;

	DL_FOREACH (pool.threads, t)
		if (t->is_busy && n < THREADS_MAX)
			tids[n++] = t->tid;
	uv_mutex_unlock(&pool.lock);
	for (unsigned i = 0; i < n; i++)
		n_asleep += is_asleep(tids[i]);
	uv_mutex_lock(&pool.lock);
	return n_asleep;
}

/* Starts so many threads that min of them could compute. Returns when to look again. */
static uint64_t
grow(void)
{
	unsigned n_asleep = count_asleep();

	for (unsigned n = pool.n_threads - n_asleep; n < pool.min; n++)
		if (pool.n_threads >= pool.max || pool.n_queued <= pool.n_threads - pool.n_busy ||
		    !start_thread())
			return PATIENCE_NS;
	return 2 * n_asleep >= pool.n_threads ? STEP_NS : PATIENCE_NS;
}

/* Returns after how many nanoseconds the watcher looks again; 0: when it is woken. */
static uint64_t
watch(void)
{
	uint64_t age_ns;

	if (pool.queue == NULL || pool.n_threads >= pool.max)
		return 0;
	age_ns = uv_hrtime() - pool.queue->queued_ns;
	return age_ns < PATIENCE_NS ? PATIENCE_NS - age_ns : grow();
}

static void
run_watcher(void *arg)
{
	uint64_t wait_ns;

	(void)arg;
	is_in_pool = true;
	uv_mutex_lock(&pool.lock);
	while (!pool.is_ending) {
		wait_ns = watch();
		pool.is_watching = wait_ns > 0;
		if (pool.is_ending)
			break;
		if (wait_ns > 0)
			(void)uv_cond_timedwait(&pool.has_delay, &pool.lock, wait_ns);
		else
			sleep_until(&pool.has_delay);
	}
	pool.has_watcher = false;
	leave();
}

/* Work waits for which there is no thread. */
static void
wake_watcher(void)
{
	if (pool.is_watching || pool.n_threads >= pool.max)
		return;
	if (!pool.has_watcher)
		pool.has_watcher = start(run_watcher) == 0;
	else
		uv_cond_signal(&pool.has_delay);
	pool.is_watching = pool.has_watcher;
}

/* --- work ------------------------------------------------------------------------------------ */

int
pool_add(struct pool_work *w)
{
	int r = 0;

	uv_once(&once, open_pool);
	w->queued_ns = uv_hrtime();
	uv_mutex_lock(&pool.lock);
	settle_bounds();
	w->is_queued = true;
	DL_APPEND(pool.queue, w);
	pool.n_queued++;
	start_up_to_min();
	if (pool.n_threads == 0) {
		take_out(w);
		r = -EAGAIN;
	} else {
		uv_cond_signal(&pool.has_work);
		if (pool.n_queued > pool.n_threads - pool.n_busy)
			wake_watcher();
	}
	uv_mutex_unlock(&pool.lock);
	return r;
}

bool
pool_remove(struct pool_work *w)
{
	bool is_queued;

	uv_mutex_lock(&pool.lock);
	is_queued = w->is_queued;
	if (is_queued)
		take_out(w);
	uv_mutex_unlock(&pool.lock);
	return is_queued;
}

/* --- brood.h --------------------------------------------------------------------------------- */

int
brood_pool(unsigned min, unsigned max)
{
	if (min == 0 || max < min || max > THREADS_MAX)
		return -EINVAL;
	uv_once(&once, open_pool);
	uv_mutex_lock(&pool.lock);
	pool.min = min;
	pool.max = max;
	start_up_to_min();
	if (pool.n_queued > pool.n_threads - pool.n_busy)
		wake_watcher();
	/* Threads above the bounds end, or begin to count the time. */
	uv_cond_broadcast(&pool.has_work);
	uv_mutex_unlock(&pool.lock);
	return 0;
}

/* --- the end of the process ------------------------------------------------------------------ */

static bool
is_running(void)
{
	return pool.n_threads > 0 || pool.has_watcher;
}

/* A thread of the pool that calls exit() can't wait for itself. */
__attribute__((destructor)) static void
end_pool(void)
{
	bool has_last;

	if (!atomic_load(&is_open) || is_in_pool)
		return;
	uv_mutex_lock(&pool.lock);
	pool.is_ending = true;
	uv_cond_broadcast(&pool.has_work);
	uv_cond_signal(&pool.has_delay);
	while (is_running())
		uv_cond_wait(&pool.has_ended, &pool.lock);
	has_last = pool.has_last;
	pool.has_last = false;
	uv_mutex_unlock(&pool.lock);
	if (has_last)
		(void)uv_thread_join(&pool.last);
}
