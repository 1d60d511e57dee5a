/*
 * commands: the handlers of the verbs. Each gets the parsed command line, prints, and returns
 * the exit code (enum cli_exit, or that of a program it ran).
 */
#ifndef BROOD_CLI_COMMANDS_H
#define BROOD_CLI_COMMANDS_H

#include <stdbool.h>

struct cli;

/* start.c: programs are started. */
int cmd_run(struct cli *cli);
int cmd_start(struct cli *cli);
int cmd_check(struct cli *cli);
int cmd_config(struct cli *cli);

/* savedverb.c */
int cmd_delete(struct cli *cli);

/* boot.c: saved instances start at boot. */
int cmd_enable(struct cli *cli);
int cmd_disable(struct cli *cli);

/* list.c */
int cmd_ls(struct cli *cli);

/* show.c: the state is shown. */
int cmd_status(struct cli *cli);
int cmd_ping(struct cli *cli);
int cmd_version(struct cli *cli);
int cmd_pid(struct cli *cli);
int cmd_env(struct cli *cli);
int cmd_exec(struct cli *cli);

/* explain.c */
int cmd_why(struct cli *cli);
/* `brood why` without an app: sums up all apps of all masters, or of that of -i. Sets *ret_code. Returns false, and
 * does nothing, for another command line, and if there are not several apps. */
bool explain_all(struct cli *cli, int *ret_code);
int cmd_describe(struct cli *cli);

/* deploy.c */
int cmd_apply(struct cli *cli);
int cmd_deploy(struct cli *cli);

/* change.c: the master is told to do something. */
int cmd_reload(struct cli *cli);
int cmd_top(struct cli *cli); /* topverb.c */
int cmd_restart(struct cli *cli);
int cmd_rollback(struct cli *cli);
int cmd_run_now(struct cli *cli);
int cmd_start_app(struct cli *cli);
int cmd_stop(struct cli *cli);
int cmd_shutdown(struct cli *cli);
int cmd_scale(struct cli *cli);
int cmd_drain(struct cli *cli);
int cmd_resume(struct cli *cli);
int cmd_kill(struct cli *cli);
int cmd_signal(struct cli *cli);
int cmd_send(struct cli *cli);
int cmd_flush(struct cli *cli);
int cmd_reopen(struct cli *cli);
int cmd_upgrade(struct cli *cli);

/* logsverb.c */
int cmd_logs(struct cli *cli);

/* stream.c */
int cmd_events(struct cli *cli);

/* metricsverb.c */
int cmd_metrics(struct cli *cli);

/* probeverb.c */
int cmd_probe(struct cli *cli);
int cmd_stack(struct cli *cli);

/* doctor.c */
int cmd_doctor(struct cli *cli);

/* importverb.c */
int cmd_import(struct cli *cli);

/* help.c */
int cmd_help(struct cli *cli);
int cmd_complete(struct cli *cli);

#endif
