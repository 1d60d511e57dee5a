/*
 * verb: the tables of verbs, flags and exit codes. Data and look-ups; prints nothing.
 */
#include "brood/verb.h"

#include <string.h>

#include "lib/util/str.h"
#include "brood/commands.h"

#define WITH(id)   FLAG_BIT(FLAG_##id)
#define WAITS      (WITH(TIMEOUT) | WITH(NO_WAIT))
#define PROGRAM    (WITH(CONFIG) | WITH(WORKERS) | WITH(LISTEN) | WITH(APP) | WITH(SET) | WITH(WATCH) | \
	               WITH(SCHEDULE) | WITH(HEALTH))
#define ANY_NUMBER (~0u)

static const struct flag flags[FLAG_MAX] = {
    [FLAG_INSTANCE] = {'i', "instance", "NAME", "the instance that is meant, or is to be started"},
    [FLAG_RUN_DIR] = {0, "run-dir", "DIR", "where the control sockets are (BROOD_RUN_DIR)"},
    [FLAG_JSON] = {0, "json", NULL, "print JSON for programs"},
    [FLAG_COLOR] = {0, "color", "WHEN", "auto, always or never"},
    [FLAG_HELP] = {'h', "help", NULL, "print help and exit"},
    [FLAG_VERSION] = {'V', "version", NULL, "before the verb: print the version of brood and exit"},
    [FLAG_TIMEOUT] = {0, "timeout", "DURATION", "wait no longer than that (30s, 5m); exit 124"},
    [FLAG_NO_WAIT] = {0, "no-wait", NULL, "return as soon as the master has accepted it"},
    [FLAG_CONFIG] = {'c', "config", "FILE", "the configuration file"},
    [FLAG_WORKERS] = {'n', "workers", "N", "number of workers, or auto"},
    [FLAG_LISTEN] = {'l', "listen", "ADDRESS", "address to serve, or none; may be repeated"},
    [FLAG_APP] = {'a', "app", "NAME", "name of the app (default: that of its script or program)"},
    [FLAG_SET] = {0, "set", "KEY=VALUE", "a key of brood.conf(5); master.KEY for [master]"},
    [FLAG_UPDATE_ENV] = {0, "update-env", NULL, "take over the environment of this shell"},
    [FLAG_FOLLOW] = {'f', "follow", NULL, "go on with what comes, until Ctrl-C"},
    [FLAG_LINES] = {'n', "lines", "N", "begin with the last N (default 100)"},
    [FLAG_NAMES] = {0, "names", NULL, "the bare tables, for scripts"},
    [FLAG_OUTPUT] = {'o', "output", "FILE", "write there, not to standard output"},
    [FLAG_FORCE] = {0, "force", NULL, "replace a file that is there"},
    [FLAG_ENV] = {0, "env", "NAME", "of PM2: take the variables of env_NAME, too"},
    [FLAG_WATCH] = {0, "watch", NULL, "start new workers after a source file was saved"},
    [FLAG_SCHEDULE] = {0, "schedule", "TIMES", "run it to its end at times such as \"0 3 * * *\""},
    [FLAG_HEALTH] = {0, "health", "PATH", "HTTP health check, at startup and every 10s"},
    [FLAG_CANARY] = {0, "canary", "N",
        "replace N workers first, and the others if these go on well"},
    [FLAG_HOLD] = {0, "hold", "DURATION", "with --canary: for how long (default 1m)"},
    [FLAG_DRY_RUN] = {0, "dry-run", NULL, "print the plan and change nothing"},
    [FLAG_ALL] = {0, "all", NULL,
        "all saved instances; start: those that are enabled; upgrade: all that run"},
    [FLAG_SINCE] = {0, "since", "TIME", "from then on: 10m, 14:30, \"2026-11-21 14:30\""},
    [FLAG_UNTIL] = {0, "until", "TIME", "nothing later than that"},
    [FLAG_LEVEL] = {0, "level", "LEVEL", "lines that say error, or also warn, info, debug"},
    [FLAG_GREP] = {0, "grep", "PATTERN", "lines that match this extended regular expression"},
};

static const char *const ps[] = {"ps", NULL};
static const char *const list[] = {"list", NULL};
static const char *const tail[] = {"tail", NULL};
static const char *const show[] = {"show", NULL};
static const char *const startup[] = {"startup", "save", NULL};

static const struct verb verbs[] = {
    {"run", NULL, "[--] [COMMAND [ARG...]]", "run copies of a program in the foreground",
        "Keeps N workers of COMMAND behind one address until Ctrl-C. Without COMMAND the program\n"
        "is brood-hello. Without -l the program may open a port of its own, take 127.0.0.1:8080\n"
        "from LISTEN_FDS, or serve no port. Without -n a program that can share its port gets a\n"
        "worker for each CPU, and any other program runs once. With -c FILE brood runs what the\n"
        "file describes. Workers get the environment and the directory of the caller.",
        cmd_run, NEED_NOTHING, TARGET_COMMAND, PROGRAM, 0, ANY_NUMBER, false},
    {"start", NULL, "[APP... | [--] [COMMAND [ARG...]]]",
        "run a program in the background, or start a stopped app",
        "`start -- COMMAND` and `start -c FILE` return when the workers are ready, or say why\n"
        "they are not. `start APP` starts an app that was stopped, or whose master has ended.\n"
        "`start all` does so for all apps, and `start --all` starts what `brood enable` has\n"
        "chosen, as at boot.",
        cmd_start, NEED_NOTHING, TARGET_APP, PROGRAM | WAITS | WITH(ALL), 0, ARGS_IN_TURN, false},
    {"ls", list, "", "all apps of all instances, a line each",
        "CPU is an average since the start of each worker. CPU and MEMORY include all processes\n"
        "that the workers started. `brood` alone does the same.",
        cmd_ls, NEED_NOTHING, TARGET_NONE, 0, 0, 0, false},
    {"status", ps, "[APP]", "apps, slots and workers at a glance",
        "If several masters run and none is named, it prints a line for each app, as `brood ls`\n"
        "does. Exit code: 0 if all apps are well, 1 if one is not, 3 if no master runs.",
        cmd_status, NEED_NOTHING, TARGET_APP, WITH(TIMEOUT), 0, 1, false},
    {"top", NULL, "", "all apps of all instances, live",
        "Shows processor time, memory, requests, connections and queues every two seconds. Keys\n"
        "sort and filter the apps, follow the log of one and restart it; `q` ends the view. In a\n"
        "pipe this is the same as `brood ls`.",
        cmd_top, NEED_NOTHING, TARGET_NONE, 0, 0, 0, false},
    {"apply", NULL, "[FILE]", "make what runs equal to the configuration file",
        "Starts the apps that are new in the file, rolls out those that changed, and removes those\n"
        "that it does not have; the others keep their workers. Prints the plan first. Without FILE\n"
        "it takes the file of the instance -i, or ./brood.conf, or the system's file. If no master\n"
        "runs from the file, brood starts one in the background.",
        cmd_apply, NEED_NOTHING, TARGET_FILE, WITH(CONFIG) | WITH(DRY_RUN) | WAITS, 0, 1, false},
    {"reload", NULL, "[APP...]", "replace each worker by a new one, losing no connection",
        "Reads the configuration again and replaces the workers, even if nothing has changed. If\n"
        "a new worker does not become ready, the old ones go on, and brood prints the reason. An\n"
        "APP that is new in the configuration is started. APP `all`: every app of every instance.",
        cmd_reload, NEED_MASTER, TARGET_APP, WAITS | WITH(UPDATE_ENV) | WITH(CANARY) | WITH(HOLD),
        0, ARGS_IN_TURN, false},
    {"rollback", NULL, "APP", "go back to what ran before the last rollout",
        "Takes back a rollout that is under way, or rolls out the configuration and the files of the\n"
        "generation before. For that, each release needs a directory of its own: files that were\n"
        "changed in place are gone.",
        cmd_rollback, NEED_MASTER, TARGET_APP, WAITS, 1, 1, false},
    {"restart", NULL, "[APP...]", "stop the workers and start them again",
        "For programs that cannot run twice at a time. Connections wait in the queue meanwhile;\n"
        "with `brood reload` they do not. Without APP: every app. APP `all`: every app of every\n"
        "instance.",
        cmd_restart, NEED_MASTER, TARGET_APP, WAITS, 0, ARGS_IN_TURN, false},
    {"run-now", NULL, "APP", "run a job at once",
        "For a job with a schedule, or one that is done. Returns when the job has run for a second,\n"
        "or has ended; exit code 1 if it failed or runs already.",
        cmd_run_now, NEED_MASTER, TARGET_APP, WAITS, 1, 1, false},
    {"stop", NULL, "[APP...]", "stop an app; the master stays",
        "Without APP, and only for an instance made by `brood run` or `brood start --`, the same\n"
        "as shutdown. APP `all`: every app of every instance.",
        cmd_stop, NEED_MASTER, TARGET_APP, WAITS, 0, ARGS_IN_TURN, false},
    {"shutdown", NULL, "", "stop all apps and the master", NULL, cmd_shutdown, NEED_MASTER,
        TARGET_NONE, WAITS | WITH(ALL), 0, 0, false},
    {"delete", NULL, "[APP...]", "stop what brood start started, and forget it",
        "Until then `brood start APP` can start it again. Logs and configuration files stay.",
        cmd_delete, NEED_NOTHING, TARGET_APP, WAITS | WITH(ALL), 0, ARGS_IN_TURN, false},
    {"enable", startup, "[APP]", "start it at boot",
        "Without APP: everything that `brood start` has started. brood writes a unit for systemd,\n"
        "for root one of the system and for others one of the user. Without systemd it prints a\n"
        "line for cron.",
        cmd_enable, NEED_NOTHING, TARGET_APP, 0, 0, 1, false},
    {"disable", NULL, "[APP]", "do not start it at boot", NULL, cmd_disable, NEED_NOTHING,
        TARGET_APP, 0, 0, 1, false},
    {"scale", NULL, "[APP] N|+N|-N", "change the number of workers",
        "APP may be left out when the instance has only one.", cmd_scale, NEED_MASTER, TARGET_APP,
        WAITS, 1, 2, false},
    {"drain", NULL, "APP[.SLOT]", "take workers away, keep their sockets",
        "The workers leave gracefully. New connections go to the other slots, or wait, until\n"
        "resume, or a reload, restart or start of the app.",
        cmd_drain, NEED_MASTER, TARGET_SLOT, WAITS, 1, 1, false},
    {"resume", NULL, "APP[.SLOT]", "bring back what drain took away", NULL, cmd_resume, NEED_MASTER,
        TARGET_SLOT, WAITS, 1, 1, false},
    {"probe", NULL, "APP.SLOT [PATH]", "send one worker a request, over its own socket",
        "Asks for PATH by HTTP, and prints how long the worker took to accept and to answer.\n"
        "Without PATH it takes that of the keys `probe` or `ready` of the app, or /. Exit code: 0\n"
        "for a status of 200 to 399.",
        cmd_probe, NEED_MASTER, TARGET_SLOT, WITH(TIMEOUT), 1, 2, false},
    {"kill", NULL, "APP.SLOT [SIGNAL]", "send a worker a signal, TERM unless given",
        "If the worker ends, the master replaces it.", cmd_kill, NEED_MASTER, TARGET_SLOT, WITH(TIMEOUT),
        1, 2, false},
    {"signal", NULL, "APP SIGNAL", "send a signal to each worker of an app",
        "SIGNAL is a name, such as HUP, or a number.", cmd_signal, NEED_MASTER, TARGET_APP, WITH(TIMEOUT), 2, 2, false},
    {"logs", tail, "[APP[.SLOT]...]", "what the workers wrote",
        "Without APP it prints the lines of all apps of all instances. Older lines come from the\n"
        "log files, and so do all lines of an APP whose master has ended.",
        cmd_logs, NEED_NOTHING, TARGET_SLOT,
        WITH(FOLLOW) | WITH(LINES) | WITH(SINCE) | WITH(UNTIL) | WITH(LEVEL) | WITH(GREP), 0,
        ANY_NUMBER, false},
    {"events", NULL, "[APP...]", "what happened: starts, deaths, rollouts",
        "Without APP it prints the events of all apps of all instances.", cmd_events, NEED_NOTHING, TARGET_APP,
        WITH(FOLLOW) | WITH(LINES) | WITH(SINCE) | WITH(UNTIL), 0, ANY_NUMBER, false},
    {"why", NULL, "[APP[.SLOT]]", "explain the state of a slot, and its last deaths",
        "Prints what happened, when and why, the last words of the worker, and what comes next.\n"
        "Without APP it sums up all apps.",
        cmd_why, NEED_MASTER, TARGET_SLOT, WITH(TIMEOUT), 0, 1, false},
    {"describe", show, "[APP]", "all about an app: configuration, workers, metrics, deaths",
        "APP may be left out when the instance has only one.", cmd_describe, NEED_MASTER, TARGET_APP, WITH(TIMEOUT), 0, 1, false},
    {"metrics", NULL, "", "numbers of all apps for Prometheus",
        "In its text format, for the textfile collector of node_exporter for instance.",
        cmd_metrics, NEED_MASTER, TARGET_NONE, WITH(TIMEOUT), 0, 0, false},
    {"send", NULL, "APP[.SLOT] JSON", "send a message to workers over their channel",
        "Only workers that use their channel get it: see brood-protocol(7).", cmd_send, NEED_MASTER, TARGET_SLOT, WITH(TIMEOUT), 2, 2, false},
    {"pid", NULL, "[APP[.SLOT]]", "process ids of workers, or of the master",
        "Prints one id a line: those of all workers of APP, or that of one slot. Without APP it is\n"
        "that of the master.",
        cmd_pid, NEED_MASTER, TARGET_SLOT, WITH(TIMEOUT), 0, 1, false},
    {"env", NULL, "APP.SLOT", "environment of a running worker", NULL, cmd_env, NEED_MASTER,
        TARGET_SLOT, WITH(TIMEOUT), 1, 1, false},
    {"exec", NULL, "APP [COMMAND [ARG...]]", "run a command in the surroundings of an app",
        "A console, a migration or a test, in this terminal, with the environment, directory, user\n"
        "and umask of the workers of APP: `brood exec shop -- rails console`. Without COMMAND: a shell.\n"
        "Exit code: that of the command; 127 if it is not found.",
        cmd_exec, NEED_MASTER, TARGET_APP_COMMAND, WITH(TIMEOUT), 1, ANY_NUMBER, false},
    {"check", NULL, "[FILE]", "check a configuration file (broodd -t)",
        "Without FILE: ./brood.conf, then the system's file.", cmd_check, NEED_NOTHING, TARGET_FILE,
        WITH(CONFIG), 0, 1, false},
    {"config", NULL, "[FILE]", "print the configuration in force, or a file as understood",
        "With FILE it prints the file as `broodd -T` understands it, with all defaults. Without\n"
        "FILE it prints what is in force in the running master and is no default. If no master\n"
        "runs, FILE is the default file.",
        cmd_config, NEED_NOTHING, TARGET_FILE, WITH(CONFIG) | WITH(TIMEOUT), 0, 1, false},
    {"doctor", NULL, "[FILE]", "what this machine allows, and what it costs where it does not",
        "Looks at the kernel, limits and privileges of the shell it is called from, at the\n"
        "configuration (FILE, or the default file) and at running masters. Exit code: 0 if nothing\n"
        "essential is missing.",
        cmd_doctor, NEED_NOTHING, TARGET_FILE, WITH(CONFIG) | WITH(TIMEOUT), 0, 1, false},
    {"import", NULL, "pm2|Procfile|supervisord|systemd|crontab FILE",
        "make a brood.conf of another supervisor's file",
        "  pm2 FILE            an ecosystem file; those in JavaScript and YAML need node\n"
        "  Procfile [FILE]     ./Procfile unless given\n"
        "  supervisord FILE    its configuration, with the files that it includes\n"
        "  systemd FILE...     units of services, with their sockets and timers\n"
        "  crontab FILE        cron jobs, as `crontab -l` prints them or from /etc/cron.d\n"
        "If the name of FILE tells what it is, FILE alone will do.\n"
        "Notes on standard error, and the same in comments, tell what has no counterpart and what\n"
        "to do instead.",
        cmd_import, NEED_NOTHING, TARGET_IMPORT,
        WITH(OUTPUT) | WITH(FORCE) | WITH(ENV) | WITH(TIMEOUT), 1, ANY_NUMBER, false},
    {"ping", NULL, "", "ask whether the master answers", NULL, cmd_ping, NEED_MASTER, TARGET_NONE,
        WITH(TIMEOUT), 0, 0, false},
    {"version", NULL, "", "versions of brood and of the running master", NULL, cmd_version,
        NEED_NOTHING, TARGET_NONE, WITH(TIMEOUT), 0, 0, false},
    {"upgrade", NULL, "", "replace the master by the installed version, while workers serve",
        "The new broodd is the one that belongs to this brood, or that BROOD_BROODD names. It first\n"
        "checks whether it can take over; if not, the master goes on as it is.",
        cmd_upgrade, NEED_MASTER, TARGET_NONE, WITH(TIMEOUT) | WITH(ALL), 0, 0, false},
    {"reopen", NULL, "", "open log files again, after they were moved away", NULL, cmd_reopen,
        NEED_MASTER, TARGET_NONE, WITH(TIMEOUT), 0, 0, false},
    {"help", NULL, "[VERB]", "this list, or all about a verb", NULL, cmd_help, NEED_NOTHING,
        TARGET_VERB, WITH(NAMES), 0, 1, false},
    {"__complete", NULL, "bash|zsh|fish|apps|slots|instances", "for shell completions", NULL,
        cmd_complete, NEED_NOTHING, TARGET_NONE, 0, 1, 1, true},
};
#define VERBS_LEN (sizeof(verbs) / sizeof(verbs[0]))

static const struct exit_info exits[] = {
    {CLI_OK, "done; status: all ready"},
    {CLI_FAILED, "refused or failed; status: degraded"},
    {CLI_NOT_RUNNING, "status: not running"},
    {CLI_USAGE, "wrong use of the command line"},
    {CLI_NO_MASTER, "no master runs, or it does not answer"},
    {CLI_SYSTEM, "the system refused something"},
    {CLI_BUSY, "busy, try again"},
    {CLI_PERMISSION, "permission denied"},
    {CLI_CONFIG, "the configuration is wrong"},
    {CLI_TIMEOUT, "--timeout passed"},
};

const struct verb *
verb_table(size_t *ret_len)
{
	*ret_len = VERBS_LEN;
	return verbs;
}

const struct exit_info *
exit_table(size_t *ret_len)
{
	*ret_len = sizeof(exits) / sizeof(exits[0]);
	return exits;
}

const struct verb *
verb_find(const char *name)
{
	for (size_t i = 0; i < VERBS_LEN; i++) {
		if (strcmp(verbs[i].name, name) == 0)
			return &verbs[i];
		for (const char *const *a = verbs[i].aliases; a && *a; a++)
			if (strcmp(*a, name) == 0)
				return &verbs[i];
	}
	return NULL;
}

const char *
verb_nearest(const char *name)
{
	const char *names[VERBS_LEN * 2];
	size_t n = 0;

	for (size_t i = 0; i < VERBS_LEN; i++) {
		if (verbs[i].hidden)
			continue;
		names[n++] = verbs[i].name;
		if (verbs[i].aliases)
			names[n++] = verbs[i].aliases[0];
	}
	return str_nearest(name, names, n);
}

bool
verb_takes(const struct verb *v, enum flag_id id)
{
	unsigned mask = FLAGS_COMMON | (v ? v->flags : FLAG_BIT(FLAG_VERSION));

	return mask & FLAG_BIT(id);
}

const struct flag *
flag_info(enum flag_id id)
{
	return &flags[id];
}

/* Users of PM2 type these. */
static const struct {
	const char *name;
	enum flag_id id;
} synonyms[] = {{"name", FLAG_APP}, {"instances", FLAG_WORKERS}};

int
flag_find(const struct verb *v, const char *name, size_t len)
{
	for (int i = 0; i < FLAG_MAX; i++)
		if (verb_takes(v, i) && strlen(flags[i].name) == len &&
		    memcmp(flags[i].name, name, len) == 0)
			return i;
	for (size_t i = 0; i < sizeof(synonyms) / sizeof(synonyms[0]); i++)
		if (verb_takes(v, synonyms[i].id) && strlen(synonyms[i].name) == len &&
		    memcmp(synonyms[i].name, name, len) == 0)
			return (int)synonyms[i].id;
	return -1;
}

int
flag_find_letter(const struct verb *v, char letter)
{
	for (int i = 0; i < FLAG_MAX; i++)
		if (verb_takes(v, i) && flags[i].letter == letter)
			return i;
	return -1;
}

const char *
flag_nearest(const struct verb *v, const char *name)
{
	const char *names[FLAG_MAX];
	size_t n = 0;

	for (int i = 0; i < FLAG_MAX; i++)
		if (verb_takes(v, i))
			names[n++] = flags[i].name;
	return str_nearest(name, names, n);
}
