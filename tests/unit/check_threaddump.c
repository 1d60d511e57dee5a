/*
 * Tests of lib/proto/threaddump.c: each format, and which thread comes first.
 */
#include <check.h>
#include <stdlib.h>

#include "lib/proto/threaddump.h"
#include "lib/util/lineiter.h"
#include "lib/util/str.h"

static const struct {
	const char *dump, *culprit, *frames;
} cases[] = {
    /* The signal reaches the main thread, which is only waiting for connections. */
    {"Fatal Python error: Aborted\n\n"
     "Thread 0x00007f61 (most recent call first):\n"
     "  File \"/usr/lib/python3.11/re/__init__.py\", line 166 in match\n"
     "  File \"/srv/my app.py\", line 12 in check\n\n"
     "Current thread 0x00007f62 (most recent call first):\n"
     "  File \"/usr/lib/python3.11/selectors.py\", line 415 in select\n"
     "  File \"/srv/my app.py\", line 30 in main\n",
        "check (my app.py:12)",
        "    at match (/usr/lib/python3.11/re/__init__.py:166)\n    at check (/srv/my app.py:12)\n"},
    {"Process 18973: python3 s.py\nPython v3.11.2 (/usr/bin/python3.11)\n\n"
     "Thread 18996 (idle): \"Thread-1 (sleep)\"\n    nap (/srv/s.py:9)\n"
     "Thread 18973 (active+gil): \"MainThread\"\n    spin (/srv/s.py:3)\n",
        "spin (s.py:3)", "    at spin (/srv/s.py:3)\n"},
    /* A handler that waits for a lock is deeper than main(). */
    {"SIGABRT: abort\n\ngoroutine 1 [chan receive]:\nmain.main()\n\t/src/main.go:40 +0x45\n\n"
     "goroutine 7 gp=0xc0 m=nil [semacquire, 2 minutes]:\n"
     "sync.(*Mutex).Lock(...)\n\t/usr/local/go/src/sync/mutex.go:90\n"
     "main.(*cart).add(0xc0, {0x1, 0x2})\n\t/src/cart.go:17 +0x2 fp=0xc0 sp=0xc0 pc=0x61\n"
     "created by net/http.(*Server).Serve\n\t/usr/local/go/src/net/http/server.go:3102 +0x4db\n",
        "main.(*cart).add (cart.go:17)",
        "    at sync.(*Mutex).Lock (/usr/local/go/src/sync/mutex.go:90)\n"
        "    at main.(*cart).add (/src/cart.go:17)\n"},
    /* A running goroutine without a stack comes before one that waits, unless it is the runtime's own. */
    {"goroutine 1 [sleep]:\nmain.main()\n\t/src/main.go:40 +0x45\n\n"
     "goroutine 6 [running]:\n\tgoroutine running on other thread; stack unavailable\n"
     "created by net/http.(*Server).Serve\n\t/usr/local/go/src/net/http/server.go:3102 +0x4db\n",
        "a running goroutine (Go did not print its stack)",
        "    at a running goroutine (Go did not print its stack)\n"},
    {"goroutine 1 [sleep]:\nmain.main()\n\t/src/main.go:40 +0x45\n\n"
     "goroutine 6 [running]:\n\tgoroutine running on other thread; stack unavailable\n"
     "created by runtime.gcBgMarkStartWorkers\n",
        "main.main (main.go:40)", "    at main.main (/src/main.go:40)\n"},
    {"goroutine 1 [running]:\n\tgoroutine running on other thread; stack unavailable\n\n"
     "goroutine 6 [runnable]:\nmain.spin()\n\t/src/main.go:14 +0x45\n",
        "main.spin (main.go:14)", "    at main.spin (/src/main.go:14)\n"},
    {"\"main\" #1 prio=5 tid=0x7f nid=0x10 runnable  [0x7f]\n"
     "\tat sun.nio.ch.Net.accept(java.base@17/Native Method)\n\tat Shop.main(Shop.java:5)\n\n"
     "\"pool-1\" #9 prio=5 tid=0x7f nid=0x11 waiting on condition  [0x7f]\n"
     "   java.lang.Thread.State: TIMED_WAITING (sleeping)\n"
     "\tat java.lang.Thread.sleep(java.base@17/Native Method)\n"
     "\t- locked <0x01> (a java.lang.Object)\n\tat Shop.pay(Shop.java:21)\n\n"
     "\"GC Thread#0\" os_prio=0 tid=0x7f nid=0x12 runnable  \n",
        "Shop.pay (Shop.java:21)",
        "    at java.lang.Thread.sleep (Native Method)\n    at Shop.pay (Shop.java:21)\n"},
    /* The frames of a deadlock report do not belong to the last thread. */
    {"\"main\" #1 tid=0x7f nid=0x10 runnable\n\tat Shop.main(Shop.java:5)\n\n"
     "\"GC Thread#0\" os_prio=0 tid=0x7f nid=0x12 runnable  \n\n"
     "Found one Java-level deadlock:\n\"debit\":\n  which is held by \"credit\"\n\n"
     "\"debit\":\n\tat Shop.debit(Shop.java:8)\n\"credit\":\n\tat Shop.credit(Shop.java:9)\n",
        "Shop.debit (Shop.java:8)", "    at Shop.debit (Shop.java:8)\n"},
    /* The JVM's own threads are runnable in a native call, or deeper than an idle main(). */
    {"\"VirtualThread-unblocker\" #20 [18] daemon prio=5 tid=0x7f nid=18 runnable  [0x7f]\n"
     "\tat java.lang.VirtualThread.takeVirtualThreadListToUnblock(java.base@25/Native Method)\n"
     "\tat java.lang.Thread.runWith(java.base@25/Thread.java:1487)\n"
     "\tat java.lang.Thread.run(java.base@25/Thread.java:1474)\n\n"
     "\"main\" #1 [16] prio=5 tid=0x7f nid=16 waiting on condition  [0x7f]\n"
     "\tat java.lang.Thread.join(java.base@25/Thread.java:1963)\n\tat Shop.main(Shop.java:5)\n",
        "Shop.main (Shop.java:5)",
        "    at java.lang.Thread.join (Thread.java:1963)\n    at Shop.main (Shop.java:5)\n"},
    {"\"main\" #1 [16] prio=5 tid=0x7f nid=16 waiting on condition  [0x7f]\n"
     "\tat Shop.main(Shop.java:5)\n\n"
     "\"ForkJoinPool-1-worker-1\" #24 [17] daemon prio=5 tid=0x7f  [0x7f]\n"
     "   Carrying virtual thread #22\n"
     "\tat jdk.internal.vm.Continuation.run(java.base@25/Continuation.java:250)\n"
     "   Mounted virtual thread #22\n\tat Shop.pay(Shop.java:21)\n",
        "Shop.pay (Shop.java:21)", "    at Shop.pay (Shop.java:21)\n"},
    {"PID 5 - process\nTID 5:\n#0  0x00007f01 - /usr/lib/libc.so.6\n    ./posix/regexec.c:40:3\n"
     "#1  0x00005501 parse - /srv/server\n    /src/parse.c:88:9\n#2  0x0000000000000016\n",
        "parse (parse.c:88)", "    at ?? (/usr/lib/libc.so.6)\n    at parse (/src/parse.c:88)\n"},
    {"Thread 1 (active)\n    a\033[2J\xff (node:fs:1)\n", "a\\x1B[2J\\xFF (node:fs:1)",
        "    at a\\x1B[2J\\xFF (node:fs:1)\n"},
    {"listening on 8080\n    at main (app.js:1)\nThread count: 4\ngoroutine leak:\n", "", ""},
};

static void
feed(struct threaddump *d, const char *text)
{
	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);)
		threaddump_feed(d, l.text, l.len);
}

static void
check_first(struct threaddump *d, const char *culprit, const char *frames)
{
	json_t *threads = threaddump_finish(d);
	struct str text = {0};

	ck_assert_uint_le(json_array_size(threads), d->keep);
	threaddump_add_culprit(&text, json_array_get(threads, 0));
	ck_assert_str_eq(str_text(&text), culprit);
	str_reset(&text);
	threaddump_add_frames(&text, json_array_get(threads, 0), 2);
	ck_assert_str_eq(str_text(&text), frames);
	str_free(&text);
	json_decref(threads);
}

START_TEST(the_stuck_thread_comes_first)
{
	struct threaddump d = {.keep = 1};

	feed(&d, cases[_i].dump);
	check_first(&d, cases[_i].culprit, cases[_i].frames);
}
END_TEST

START_TEST(rbspy_lists_the_innermost_frame_last)
{
	struct threaddump d = {.keep = 1};

	threaddump_add_thread(&d, THREADDUMP_RBSPY, "main", 0, false);
	for (int i = 0; i < 2 * THREADDUMP_FRAMES_MAX; i++)
		feed(&d, "outer - /srv/s.rb:6\n");
	feed(&d, "spin - /srv/s.rb:3\nloop [c function] - (unknown)\n");
	check_first(
	    &d, "spin (s.rb:3)", "    at loop [c function]\n    at spin (/srv/s.rb:3)\n    ...\n");
}
END_TEST

static bool
is_stuck(const char *state, const char *call, const char *target)
{
	json_t *process =
	    json_pack("{s:s, s:s, s:s}", "state", state, "syscall", call, "target", target);
	bool ret = threaddump_is_stuck_in_kernel(process);

	json_decref(process);
	return ret;
}

START_TEST(the_waits_of_an_idle_server_explain_no_hang)
{
	ck_assert(is_stuck("waiting", "recvfrom", "the TCP connection to 10.0.0.1:5432"));
	ck_assert(is_stuck("blocked", "epoll_wait", "child process 7 (git)"));
	ck_assert(!is_stuck("waiting", "accept4", "the TCP socket at 0.0.0.0:80"));
	ck_assert(!is_stuck("waiting", "futex", ""));
	ck_assert(!is_stuck("stopped", "read", "/dev/zero"));
}
END_TEST

int
main(void)
{
	Suite *suite = suite_create("threaddump");
	TCase *tcase = tcase_create("threaddump");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_loop_test(tcase, the_stuck_thread_comes_first, 0, sizeof(cases) / sizeof(*cases));
	tcase_add_test(tcase, rbspy_lists_the_innermost_frame_last);
	tcase_add_test(tcase, the_waits_of_an_idle_server_explain_no_hang);
	suite_add_tcase(suite, tcase);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
