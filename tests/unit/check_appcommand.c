/*
 * appcommand: the commands are real processes. The rest of the master is missing.
 */
#include <check.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "broodd/worker/appcommand.h"
#include "broodd/worker/process.h"
#include "broodd/worker/processes.h"
#include "run_suite.h"

static struct conf_app app = {.name = (char *)"web",
    .log = LOG_TO_PASS,
    .umask = -1,
    .nice = INT_MIN,
    .oom_score_adj = INT_MIN,
    .limit_nofile = CONF_LIMIT_NONE,
    .limit_core = CONF_LIMIT_NONE};
static struct launch launch = {.app = &app};
static char *no_environment[] = {NULL};
static struct loop loop;
static struct process_state process;
static struct launch_table launches;
static char said[64];

static void
on_end(void *arg, bool ok, const char *what)
{
	(void)arg;
	(void)ok;
	(void)snprintf(said, sizeof(said), "%s", what);
}

static void
set_up(void)
{
	struct err e;

	ck_assert_int_eq(uv_loop_init(&loop.uv), 0);
	loop.uv.data = &loop;
	loop.options.environ = no_environment;
	loop.process = &process;
	loop.launches = &launches;
	launches.null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	loop.core = core_new(1);
	ck_assert(loop.core && launches.null_fd >= 0);
	ck_assert_int_eq(procs_init(&loop, &e), 0);
}

static void
tear_down(void)
{
	procs_done(&loop);
	ck_assert_int_eq(uv_run(&loop.uv, UV_RUN_DEFAULT), 0);
	ck_assert_int_eq(uv_loop_close(&loop.uv), 0);
	procs_free(&loop);
	scratch_reset(&launches.scratch);
	core_free(loop.core);
	fd_close(&launches.null_fd);
}

/* A command gets a session of its own some time after its fork. */
START_TEST(a_command_hears_at_once_that_it_shall_end)
{
	char *argv[] = {(char *)"/bin/sleep", (char *)"60", NULL};
	const struct app_command_spec spec = {.launch = &launch,
	    .argv = argv,
	    .generation = 1,
	    .timeout_ms = 60000,
	    .on_end = on_end};
	siginfo_t info;

	app_command_end(app_command_start(&loop, &spec), false);
	/* The loop is not running, so no timer can send another signal. */
	ck_assert_int_eq(waitid(P_ALL, 0, &info, WEXITED | WNOWAIT), 0);
	while (!said[0]) {
		(void)uv_run(&loop.uv, UV_RUN_NOWAIT);
		procs_on_child(&loop);
		(void)usleep(1000);
	}
	ck_assert_str_eq(said, "signal 15");
}
END_TEST

static void
add_tests(TCase *tc)
{
	tcase_set_timeout(tc, 300);
	tcase_add_test(tc, a_command_hears_at_once_that_it_shall_end);
}

int
main(void)
{
	return run_suite("appcommand", set_up, tear_down, add_tests);
}
