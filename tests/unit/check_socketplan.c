/*
 * Tests how the keys `balance`, `sockets`, `take` and `compat` resolve into a socket plan.
 */
#include <check.h>
#include <stdlib.h>

#include "lib/conf/socketplan.h"

#define LEN(a) ((int)(sizeof(a) / sizeof((a)[0])))

static const struct {
	enum conf_balance balance;
	enum socket_topology own, pairs, unsteered;
	enum socket_affinity affinity;
} topologies[] = {
    {BALANCE_SHARED, TOPOLOGY_SHARED, TOPOLOGY_SHARED, TOPOLOGY_SHARED, AFFINITY_NONE},
    {BALANCE_KERNEL, TOPOLOGY_HASHED, TOPOLOGY_HASHED, TOPOLOGY_HASHED, AFFINITY_NONE},
    {BALANCE_EVEN, TOPOLOGY_STEERED, TOPOLOGY_PAIRED, TOPOLOGY_SHARED, AFFINITY_NONE},
    {BALANCE_STICKY, TOPOLOGY_STEERED, TOPOLOGY_STEERED, TOPOLOGY_SHARED, AFFINITY_CLIENT},
    {BALANCE_CPU, TOPOLOGY_STEERED, TOPOLOGY_PAIRED, TOPOLOGY_SHARED, AFFINITY_CPU},
    {BALANCE_DISPATCH, TOPOLOGY_DISPATCHED, TOPOLOGY_DISPATCHED, TOPOLOGY_DISPATCHED,
        AFFINITY_NONE},
};
static_assert(LEN(topologies) == BALANCE_MAX, "every balance needs a row");

START_TEST(balance_and_sockets_choose_the_topology)
{
	struct conf_app app = {.balance = topologies[_i].balance, .restart = RESTART_ALWAYS};
	struct socket_context ctx = {.can_steer = socket_plan_wants_steering(&app)};
	struct socket_plan plan = socket_plan_resolve(&app, &ctx);

	ck_assert_int_eq(plan.topology, topologies[_i].own);
	ck_assert_int_eq(plan.affinity, topologies[_i].affinity);
	ck_assert_int_eq(plan.addressable, topologies[_i].own == TOPOLOGY_STEERED);
	app.sockets = SOCKETS_PAIRS;
	ck_assert_int_eq(socket_plan_resolve(&app, &ctx).topology, topologies[_i].pairs);
	ctx.can_steer = false;
	plan = socket_plan_resolve(&app, &ctx);
	ck_assert_int_eq(plan.topology, topologies[_i].unsteered);
	ck_assert(!plan.addressable);
}
END_TEST

START_TEST(workers_that_are_probed_or_run_alone_are_not_paired)
{
	struct conf_app apps[7];

	for (int i = 0; i < LEN(apps); i++)
		apps[i] = (struct conf_app){
		    .balance = BALANCE_EVEN, .sockets = SOCKETS_PAIRS, .restart = RESTART_ALWAYS};
	ck_assert_int_eq(socket_plan_topology(&apps[0]), TOPOLOGY_PAIRED);
	apps[0].ready = READY_TCP;
	apps[1].ready = READY_HTTP;
	apps[2].probe_path = (char *)"/healthz";
	apps[3].watchdog_ms = 1000;
	apps[4].restart = RESTART_NEVER;
	apps[5].handover = HANDOVER_AFTER;
	apps[6].schedule.text = (char *)"@daily";
	for (int i = 0; i < LEN(apps); i++)
		ck_assert_msg(socket_plan_topology(&apps[i]) == TOPOLOGY_STEERED, "app %d", i);
}
END_TEST

static const struct {
	struct conf_app app;
	struct socket_context ctx;
	enum socket_delivery delivery;
} deliveries[] = {
    {{.listen_len = 1}, {TAKE_FDS, false, true, true, false}, DELIVERY_SECCOMP},
    {{.listen_len = 1}, {TAKE_FDS, false, false, true, false}, DELIVERY_INHERITED_PRELOAD},
    {{.listen_len = 0}, {TAKE_FDS, false, false, true, false}, DELIVERY_INHERITED},
    {{.listen_len = 1}, {TAKE_FDS, false, false, false, false}, DELIVERY_INHERITED},
    {{.listen_len = 1}, {TAKE_NODE, false, true, true, false}, DELIVERY_NODE_CLUSTER},
    {{.take = TAKE_FDS}, {TAKE_FDS, false, true, true, false}, DELIVERY_INHERITED},
    {{.take = TAKE_STDIN}, {TAKE_STDIN, false, true, true, false}, DELIVERY_STDIN},
    {{.take = TAKE_BIND}, {TAKE_BIND, false, true, true, false}, DELIVERY_PRELOAD},
    {{.balance = BALANCE_DISPATCH}, {TAKE_FDS, false, true, true, false}, DELIVERY_INHERITED},
    {{.compat = COMPAT_EINHORN}, {TAKE_FDS, false, true, true, false}, DELIVERY_INHERITED},
    {{.compat = COMPAT_SERVER_STARTER}, {TAKE_FDS, false, true, true, false}, DELIVERY_INHERITED},
    {{.compat = COMPAT_PM2}, {TAKE_FDS, false, true, true, false}, DELIVERY_SECCOMP},
};

START_TEST(take_and_the_machine_choose_the_delivery)
{
	struct socket_plan plan = socket_plan_resolve(&deliveries[_i].app, &deliveries[_i].ctx);

	ck_assert_int_eq(plan.delivery, deliveries[_i].delivery);
	ck_assert_int_eq(plan.intercepted, plan.delivery == DELIVERY_SECCOMP);
	ck_assert_int_eq(plan.acks_startup, deliveries[_i].app.compat == COMPAT_EINHORN);
	/* Every worker has some way to its sockets. */
	ck_assert(plan.listen_fds || plan.preloads || plan.asks_to_listen);
	ck_assert(plan.inherits != plan.asks_to_listen);
}
END_TEST

START_TEST(the_nonblocking_key_overrides_the_default_of_the_delivery)
{
	const struct socket_context fds = {.take = TAKE_FDS}, cluster = {.take = TAKE_NODE};
	struct conf_app app = {.nonblocking = TRI_AUTO};

	ck_assert(!socket_plan_resolve(&app, &fds).nonblocking);
	ck_assert(socket_plan_resolve(&app, &cluster).nonblocking);
	app.nonblocking = TRI_YES;
	ck_assert(socket_plan_resolve(&app, &fds).nonblocking);
	app.nonblocking = TRI_NO;
	ck_assert(!socket_plan_resolve(&app, &cluster).nonblocking);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("socketplan");
	TCase *t = tcase_create("socketplan");
	SRunner *r;
	int failed;

	tcase_add_loop_test(t, balance_and_sockets_choose_the_topology, 0, LEN(topologies));
	tcase_add_test(t, workers_that_are_probed_or_run_alone_are_not_paired);
	tcase_add_loop_test(t, take_and_the_machine_choose_the_delivery, 0, LEN(deliveries));
	tcase_add_test(t, the_nonblocking_key_overrides_the_default_of_the_delivery);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
