/*
 * schema: the one table of all keys. Parsing, defaults, broodd -T, the sample file and the list
 * that the manual is held against all follow from it. A key stands here when it works, and not
 * before. Must not contain code that knows a single key.
 */
#include <stdint.h>
#include <string.h>

#include "broodd/conf/confparts.h"

#define IN_MASTER(field) .section = SECTION_MASTER, .offset = offsetof(struct conf_master, field)
#define IN_APP(field)    .section = SECTION_APP, .offset = offsetof(struct conf_app, field)
#define IN_HOOK(field)   .section = SECTION_HOOK, .offset = offsetof(struct conf_hook, field)
#define IN_HTTP(field)   .section = SECTION_HTTP, .offset = offsetof(struct conf_http, field)
#define MS               UINT64_C(1)
#define SECONDS          (1000 * MS)
#define DAY              (24 * 3600 * SECONDS)
#define KIB              UINT64_C(1024)

static const char *const log_levels[] = {[LOG_LEVEL_ERROR] = "error",
    [LOG_LEVEL_WARN] = "warn",
    [LOG_LEVEL_INFO] = "info",
    [LOG_LEVEL_DEBUG] = "debug",
    [LOG_LEVEL_MAX] = NULL};
static const char *const log_formats[] = {[LOG_FORMAT_TEXT] = "text",
    [LOG_FORMAT_LOGFMT] = "logfmt",
    [LOG_FORMAT_JSON] = "json",
    [LOG_FORMAT_MAX] = NULL};
static const char *const log_forms[] = {[LOGRECORD_TEXT] = "text",
    [LOGRECORD_JSON] = "json",
    [LOGRECORD_RAW] = "raw",
    [LOGRECORD_FORM_MAX] = NULL};
static const char *const exit_whens[] = {[EXIT_WHEN_NEVER] = "never",
    [EXIT_WHEN_ALL_FAILED] = "all-failed",
    [EXIT_WHEN_ALL_EXITED] = "all-exited",
    [EXIT_WHEN_ANY_FAILED] = "any-failed",
    [EXIT_WHEN_MAX] = NULL};
static const char *const balances[] = {[BALANCE_SHARED] = "shared",
    [BALANCE_KERNEL] = "kernel",
    [BALANCE_EVEN] = "even",
    [BALANCE_STICKY] = "sticky",
    [BALANCE_CPU] = "cpu",
    [BALANCE_DISPATCH] = "dispatch",
    [BALANCE_MAX] = NULL};
static const char *const sockets[] = {[SOCKETS_AUTO] = "auto",
    [SOCKETS_OWN] = "own",
    [SOCKETS_PAIRS] = "pairs",
    [SOCKETS_MAX] = NULL};
static const char *const takes[] = {
    [TAKE_AUTO] = "auto", [TAKE_FDS] = "fds", [TAKE_STDIN] = "stdin", [TAKE_NODE] = "node",
    [TAKE_BIND] = "bind", [TAKE_MAX] = NULL};
static const char *const inputs[] = {
    [INPUT_EMPTY] = "empty", [INPUT_OPEN] = "open", [INPUT_MAX] = NULL};
static const char *const compats[] = {[COMPAT_NONE] = "none",
    [COMPAT_PM2] = "pm2",
    [COMPAT_EINHORN] = "einhorn",
    [COMPAT_SERVER_STARTER] = "server-starter",
    [COMPAT_MAX] = NULL};
static const char *const relays[] = {
    [RELAY_NONE] = "none", [RELAY_ALL] = "all", [RELAY_MAX] = NULL};
static const char *const tristates[] = {
    [TRI_AUTO] = "auto", [TRI_YES] = "yes", [TRI_NO] = "no", [TRI_MAX] = NULL};
static const char *const handovers[] = {[HANDOVER_BESIDE] = "beside",
    [HANDOVER_AFTER] = "after",
    [HANDOVER_AUTO] = "auto",
    [HANDOVER_MAX] = NULL};
static const char *const readies[] = {[READY_AUTO] = "auto",
    [READY_NOTIFY] = "notify",
    [READY_CHANNEL] = "channel",
    [READY_FD] = "fd",
    [READY_DELAY] = "delay",
    [READY_TCP] = "tcp",
    [READY_HTTP] = "http",
    [READY_EXEC] = "exec",
    [READY_LISTENING] = "listening",
    [READY_MAX] = NULL};
static const char *const drains[] = {
    [DRAIN_AUTO] = "auto", [DRAIN_SELF] = "self", [DRAIN_QUIET] = "quiet", [DRAIN_MAX] = NULL};
static const char *const restarts[] = {[RESTART_ALWAYS] = "always",
    [RESTART_ON_FAILURE] = "on-failure",
    [RESTART_NEVER] = "never",
    [RESTART_MAX] = NULL};
static const char *const overlaps[] = {[OVERLAP_SKIP] = "skip",
    [OVERLAP_QUEUE] = "queue",
    [OVERLAP_REPLACE] = "replace",
    [OVERLAP_MAX] = NULL};
static const char *const misseds[] = {
    [MISSED_RUN] = "run", [MISSED_SKIP] = "skip", [MISSED_MAX] = NULL};
static const char *const orphans[] = {[ORPHANS_LEAVE] = "leave", [ORPHANS_KEEP] = "keep", [ORPHANS_MAX] = NULL};
static const char *const overflows[] = {
    [OVERFLOW_BLOCK] = "block", [OVERFLOW_DROP] = "drop", [OVERFLOW_MAX] = NULL};

static const char *const hook_events[] = {[HOOK_ON_DIED] = "died",
    [HOOK_ON_FAILED] = "failed",
    [HOOK_ON_ROLLOUT_FAILED] = "rollout-failed",
    [HOOK_ON_ROLLOUT_DONE] = "rollout-done",
    [HOOK_ON_STALLED] = "stalled",
    [HOOK_ON_RECOVERED] = "recovered",
    [HOOK_ON_WARNING] = "warning",
    [HOOK_ON_MAX] = NULL};

/* A row reads best with its help on lines of its own. */
/* clang-format off */
const struct key schema[] = {
    {.section = SECTION_MASTER, .name = "include", .type = &type_include, .repeats = true,
	.raw = true, .sample = "conf.d/*.conf",
	.help = "More files, read at this place in the order of their names. A path is relative to "
		"this file. Also allowed before the first section. Repeats."},
    {IN_MASTER(name), .name = "name", .type = &type_name, .fixed = true, .sample = "brood",
	.help = "Name of this instance, as in \"brood -i NAME status\". Without it the file's name "
		"less \".conf\"."},
    {IN_MASTER(run_dir), .name = "run_dir", .type = &type_path, .fixed = true,
	.sample = "/run/brood",
	.help = "Directory of the control socket and the lock. Without it /run/brood for root and "
		"$XDG_RUNTIME_DIR/brood for others."},
    {IN_MASTER(control_group), .name = "control_group", .type = &type_text, .fixed = true,
	.sample = "adm",
	.help = "Group whose members may control this instance, except for \"brood env\", config, "
		"kill and upgrade. Without it only root and the owner may."},
    {.section = SECTION_MASTER, .name = "log", .type = &type_log, .def = "inherit",
	.help = "Where the master's own words go: inherit (standard error), none or file:PATH."},
    {IN_MASTER(log_rotation), .name = "log_rotate", .type = &type_rotation, .def = "auto",
	.help = "When a log file is put aside and a new one begun: at a size (50M), hourly, daily, "
		"weekly, at both (50M daily), or no. auto: 50M for the file that brood chooses in "
		"the background, no for others."},
    {IN_MASTER(log_rotation.keep), .name = "log_keep", .type = &type_count, .max = ROTATION_KEEP_MAX,
	.def = "10",
	.help = "How many full log files are kept."},
    {IN_MASTER(log_rotation.compress), .name = "log_compress", .type = &type_bool, .def = "yes",
	.help = "Whether gzip makes full log files small."},
    {IN_MASTER(log_level), .name = "log_level", .type = &type_choice, .choices = log_levels,
	.def = "info", .help = "The least important lines to write: error, warn, info or debug."},
    {IN_MASTER(log_format), .name = "log_format", .type = &type_choice, .choices = log_formats,
	.def = "text", .help = "text for people, logfmt or json for machines."},
    {IN_MASTER(exit_when), .name = "exit_when", .type = &type_choice, .choices = exit_whens,
	.def = "never",
	.help = "When the master ends by itself: never, all-failed (each slot gave up), any-failed "
		"(each slot of one app did) or all-exited. Under \"brood run\" and as PID 1 the default is "
		"all-failed."},

    {IN_APP(argv), .name = "command", .type = &type_argv, .raw = true,
	.sample = "/usr/bin/node server.js --port %(slot)",
	.help = "Program and arguments, quoted as in a shell but never given to one. Without it the "
		"built-in brood-hello."},
    {IN_APP(directory), .name = "directory", .type = &type_text, .sample = "/srv/web",
	.help = "Working directory of the workers. Without it the master's own."},
    {IN_APP(inherit_env), .name = "inherit_env", .type = &type_bool, .def = "no",
	.help = "Whether workers get the whole environment of the master. With no they get PATH, "
		"HOME, LANG, TZ and the like, and what this file names."},
    {.section = SECTION_APP, .name = "env_file", .type = &type_env_file, .sample = "web.env",
	.help = "File of NAME=VALUE lines for the workers' environment, read at each load. A path "
		"is relative to this file. Variables of [env:NAME] win."},
    {.section = SECTION_APP, .name = "dotenv", .type = &type_dotenv, .sample = ".env",
	.help = "The same for a file as dotenv, docker compose and foreman have it: with comments "
		"behind values, blanks around \"=\", and quotes that may go on over several lines."},
    {IN_APP(user), .name = "user", .type = &type_text, .sample = "www-data",
	.help = "User that workers run as. Without it the master's own; only root can change it."},
    {IN_APP(group), .name = "group", .type = &type_text, .sample = "www-data",
	.help = "Group that workers run as. Without it the user's own."},
    {IN_APP(umask), .name = "umask", .type = &type_octal, .sample = "0027",
	.help = "File mode mask of the workers, octal. Without it the master's own."},
    {IN_APP(limit_nofile), .name = "limit_nofile", .type = &type_limit, .min = 16,
	.max = UINT64_C(1) << 30, .sample = "65536",
	.help = "How many descriptors a worker may have open; 65536+ raises the master's own limit to "
		"that and never lowers it. Without it the master's own limit."},
    {IN_APP(limit_core), .name = "limit_core", .type = &type_bytes, .min = 0,
	.max = UINT64_C(1) << 50, .sample = "unlimited",
	.help = "How large a worker's core file may get; 0 for none, or unlimited. Without it the "
		"master's own limit."},
    {IN_APP(nice), .name = "nice", .type = &type_integer, .min = 20, .max = 19, .sample = "5",
	.help = "Scheduling priority of the workers, from -20 (first) to 19 (last)."},
    {IN_APP(cpu_affinity), .name = "cpu_affinity", .type = &type_affinity, .sample = "auto",
	.help = "CPUs that workers may use: auto (one for each slot, in turn) or a list such as "
		"0-3,8. Without it the master's own."},
    {IN_APP(oom_score_adj), .name = "oom_score_adj", .type = &type_integer, .min = 1000,
	.max = 1000, .sample = "100",
	.help = "How likely the kernel is to kill a worker when memory runs out, from -1000 (never) "
		"to 1000."},
    {IN_APP(no_new_privs), .name = "no_new_privs", .type = &type_bool, .def = "yes",
	.help = "Whether set-user-id programs have no effect for workers."},
    {IN_APP(ignore_sigpipe), .name = "ignore_sigpipe", .type = &type_bool, .def = "no",
	.help = "Whether workers start with SIGPIPE ignored, as systemd services do."},
    {IN_APP(input), .name = "stdin", .type = &type_choice, .choices = inputs, .def = "empty",
	.help = "What workers find on standard input: empty (it ends at once) or open (it never ends, "
		"for programs that run until it does, such as bundlers that watch files)."},
    {.section = SECTION_APP, .name = "workers", .type = &type_workers, .def = "auto",
	.help = "Number of workers: auto (as many as there are CPUs to use), auto*2, auto-1 or a "
		"number. 0 pauses the app. detect is auto for a program that takes its sockets from "
		"brood, and 1 for any other. 2-8 follows the load. Without it the number in the "
		"variable WEB_CONCURRENCY, if that is set."},
    {IN_APP(autostart), .name = "autostart", .type = &type_bool, .def = "yes",
	.help = "Whether the workers start with the master. With no the app is stopped until "
		"`brood start APP`."},
    {.section = SECTION_APP, .name = "listen", .type = &type_listen, .repeats = true,
	.sample = "127.0.0.1:8080",
	.help = "Address to serve: HOST:PORT, [V6]:PORT, *:PORT (all addresses, IPv4 and IPv6), "
		"unix:/PATH?mode=0660&owner=USER&group=GROUP or udp:HOST:PORT; with ?backlog=N, "
		"?name=NAME and ?as=PORT (the port that the program itself asks for). Repeats. none: "
		"the app serves no address."},
    {IN_APP(offer), .name = "offer", .type = &type_offer, .sample = "127.0.0.1:8080",
	.help = "TCP address that is opened if it is free, and closed again if the program does not "
		"take it (LISTEN_FDS). Only for apps without listen."},
    {IN_APP(balance), .name = "balance", .type = &type_choice, .choices = balances, .def = "even",
	.fixed = true,
	.help = "How TCP connections are spread over the workers: even (in turn over those that "
		"serve), sticky (by the client's address), cpu (by the CPU that got the packet), "
		"kernel (the kernel's hash; see brood.conf(5) for its price), shared (one socket for "
		"all) or dispatch (the master accepts and hands over)."},
    {IN_APP(sockets), .name = "sockets", .type = &type_choice, .choices = sockets, .def = "auto",
	.help = "With balance = even or cpu: whether each worker has a socket of its own (own), or two "
		"neighbours share one (pairs), so that one of them takes what waits while the other is "
		"blocked. auto means own."},
    {IN_APP(take), .name = "take", .type = &type_choice, .choices = takes, .def = "auto",
	.help = "How a worker gets its sockets: fds (from descriptor 3 on, LISTEN_FDS), stdin (the "
		"first one as descriptor 0), node (its listen() asks the master, as in Node's "
		"cluster) or bind (its own bind() gets the slot's socket). auto means node for "
		"programs of Node's, else fds."},
    {IN_APP(nonblocking), .name = "nonblocking", .type = &type_choice, .choices = tristates,
	.def = "auto", .fixed = true,
	.help = "Whether the sockets are non-blocking when a worker gets them. auto means yes for "
		"take = node and bind, else no."},
    {IN_APP(compat), .name = "compat", .type = &type_choice, .choices = compats, .def = "none",
	.help = "The other master that the program was written for: pm2, einhorn, server-starter or "
		"none. The program gets the variables and messages of that master."},
    {IN_APP(relay), .name = "relay", .type = &type_choice, .choices = relays, .def = "none",
	.help = "Which messages of a worker go on to the others of the app: none, or all that are "
		"not for the master (as the cluster adapter of socket.io expects)."},
    {IN_APP(node_preload), .name = "node_preload", .type = &type_bool, .def = "yes",
	.help = "With take = node: whether a small script of brood is loaded first, which ends "
		"keep-alive connections by an answer when a worker drains."},
    {IN_APP(spares), .name = "spares", .type = &type_count, .max = CONF_WORKERS_MAX, .def = "0",
	.help = "With take = node: how many additional workers wait, already started, to take the "
		"place of one that dies."},
    {.section = SECTION_APP, .name = "ready", .type = &type_ready, .def = "auto",
	.help = "How a worker says that it is ready: notify (READY=1 to NOTIFY_SOCKET), channel, "
		"fd:N (a line on descriptor N), delay:DURATION, tcp (it accepts a connection), "
		"http:/PATH (it answers a request), exec:COMMAND (a command that asks it ends with 0, "
		"such as exec:pg_isready), listening (take = node or bind: it has called listen()), or "
		"auto: the first of notify, channel and listening, else it accepts a connection, or is "
		"alive for a second."},
    {IN_APP(ready_timeout_ms), .name = "ready_timeout", .type = &type_duration, .min = 1 * MS,
	.max = DAY, .def = "1m", .help = "How long a worker may take until it is ready."},
    {IN_APP(ready_assumed), .name = "ready_assumed", .type = &type_bool, .def = "no",
	.help = "Whether a worker that is alive after ready_timeout counts as ready, although it has not "
		"said so. With no its start has failed."},
    {IN_APP(drain), .name = "drain", .type = &type_choice, .choices = drains, .def = "auto",
	.help = "What the master does before stop_signal. auto: it waits for requests in flight, and "
		"closes idle connections unless the program handles the signal. quiet: it closes "
		"them in any case. self: it leaves everything to the program."},
    {IN_APP(drain_delay_ms), .name = "drain_delay", .type = &type_duration, .max = DAY,
	.def = "0s",
	.help = "How long a leaving worker goes on accepting before it is told to stop."},
    {IN_APP(stop_signal), .name = "stop_signal", .type = &type_signal, .def = "TERM",
	.help = "Signal that asks a worker to end. With compat = pm2 INT, with einhorn USR2, for "
		"postgres INT."},
    {IN_APP(stop_group), .name = "stop_group", .type = &type_bool, .def = "no",
	.help = "Whether that signal goes to all processes of the worker's process group, or to the "
		"worker alone."},
    {IN_APP(stop_timeout_ms), .name = "stop_timeout", .type = &type_duration, .max = DAY,
	.def = "30s",
	.help = "How long a worker may take to stop. It gets stop_signal in the first half."},
    {IN_APP(abort_signal), .name = "abort_signal", .type = &type_signal, .def = "ABRT",
	.help = "Signal to a worker that did not end in stop_timeout; ABRT leaves a core file."},
    {IN_APP(abort_timeout_ms), .name = "abort_timeout", .type = &type_duration, .max = DAY,
	.def = "2s", .help = "Time for the core file; then KILL."},
    {IN_APP(restart), .name = "restart", .type = &type_choice, .choices = restarts,
	.def = "always",
	.help = "Which workers that ended by themselves are replaced: always, on-failure (a signal "
		"or an exit code other than 0) or never."},
    {IN_APP(no_restart_codes), .name = "no_restart_codes", .type = &type_codes, .def = "none",
	.help = "Exit codes after which a worker is not replaced: a list such as 0,64-78."},
    {IN_APP(restart_delay_ms), .name = "restart_delay", .type = &type_duration, .min = 1 * MS,
	.max = DAY, .def = "100ms",
	.help = "First pause before a worker that died is started again; it doubles each time."},
    {IN_APP(restart_delay_max_ms), .name = "restart_delay_max", .type = &type_duration,
	.min = 1 * MS, .max = DAY, .def = "1m",
	.help = "The longest pause after a worker died before it was ready."},
    {.section = SECTION_APP, .name = "restart_limit", .type = &type_rate, .def = "10/1m",
	.help = "How many workers may die before they are ready, within a time, until the slot gives "
		"up; or none."},
    {IN_APP(crash_burst), .name = "crash_burst", .type = &type_count, .max = 1000, .def = "5",
	.help = "How many workers that were ready may die until there is a pause before the next "
		"start."},
    {IN_APP(crash_refill_ms), .name = "crash_refill", .type = &type_duration, .min = 1 * MS,
	.max = DAY, .def = "2s",
	.help = "Time after which one more such death is allowed without a pause."},
    {IN_APP(min_uptime_ms), .name = "min_uptime", .type = &type_duration, .max = DAY, .def = "0s",
	.sample = "1s",
	.help = "A worker that dies within this time after it was ready counts as a failed start, "
		"unless the app was serving clients. A reload waits this long (1s if 0) to see "
		"whether the new release stays up."},
    {IN_APP(crash_limit), .name = "crash_limit", .type = &type_rate, .def = "none",
	.help = "How many workers may die, before or after they were ready, within a time, until the "
		"slot gives up, such as 5/10m; or none."},
    {IN_APP(max_lifetime_ms), .name = "max_lifetime", .type = &type_duration, .max = 365 * DAY,
	.def = "0s",
	.help = "How long a worker may serve until a new one replaces it, one slot after the other. "
		"The old one serves until the new one is ready. 0 means that there is no limit."},
    {IN_APP(max_requests), .name = "max_requests", .type = &type_count, .max = 1000000000,
	.def = "0",
	.help = "How many requests a worker may serve until it is replaced in the same way, if the "
		"program reports them. 0 means that there is no limit."},
    {IN_APP(max_memory), .name = "max_memory", .type = &type_size, .max = UINT64_C(1) << 40,
	.def = "0",
	.help = "How much memory a worker, with all processes that it has started, may use until it "
		"is replaced in the same way, such as 600M. 0 means that there is no limit."},
    {IN_APP(max_memory_hard), .name = "max_memory_hard", .type = &type_size,
	.max = UINT64_C(1) << 40, .def = "0",
	.help = "A worker that uses more memory than this is killed at once. 0 means that there is "
		"no limit."},
    {IN_APP(schedule), .name = "schedule", .type = &type_times, .def = "none",
	.help = "Times at which a job runs, to its end: minute, hour, day of the month, month and day "
		"of the week, as in crontab(5), such as 0 3 * * *; @hourly, @daily, @weekly, @monthly "
		"or @yearly; every 15m; or none."},
    {IN_APP(overlap), .name = "overlap", .type = &type_choice, .choices = overlaps, .def = "skip",
	.help = "What happens when the time comes while the last run goes on: skip, queue (it runs "
		"afterwards) or replace (the last run is stopped first)."},
    {IN_APP(missed), .name = "missed", .type = &type_choice, .choices = misseds, .def = "run",
	.help = "What happens when a time has passed while the machine was suspended: run (once) or "
		"skip."},
    {IN_APP(jitter_ms), .name = "jitter", .type = &type_duration, .max = DAY, .def = "0s",
	.help = "A random delay of up to this time, so that not all machines begin at once."},
    {IN_APP(timeout_ms), .name = "timeout", .type = &type_duration, .max = 366 * DAY, .def = "0s",
	.help = "How long a run may take until it is stopped. 0 means for ever."},
    {IN_APP(restart_at), .name = "restart_at", .type = &type_times, .def = "none",
	.help = "Times at which each worker is replaced by a new one, as schedule has them; or none."},
    {IN_APP(after), .name = "after", .type = &type_names, .def = "none",
	.help = "Apps that come first: this one starts when each of them is ready or done, and stops "
		"before them. Several names; or none."},
    {IN_APP(release), .name = "release", .type = &type_argv, .raw = true,
	.sample = "python3 manage.py migrate",
	.help = "A command that runs once before the first start and before each rollout, such as the "
		"migration of a database. If it fails, the workers that run stay."},
    {IN_APP(release_timeout_ms), .name = "release_timeout", .type = &type_duration, .min = 1 * MS,
	.max = 7 * DAY, .def = "10m",
	.help = "When that command has run for so long, it is stopped, and has failed."},
    {IN_APP(max_surge), .name = "max_surge", .type = &type_count, .max = CONF_WORKERS_MAX,
	.def = "1", .help = "How many workers more than usual there may be during a rollout."},
    {IN_APP(max_unavailable), .name = "max_unavailable", .type = &type_count,
	.max = CONF_WORKERS_MAX, .def = "0",
	.help = "How many workers less than usual may be ready during a rollout."},
    {IN_APP(probation_ms), .name = "probation", .type = &type_duration, .max = 7 * DAY, .def = "0s",
	.help = "How long the workers of a rollout have to serve until it has succeeded. If one of them "
		"dies before that, the old ones come back."},
    {IN_APP(handover), .name = "handover", .type = &type_choice, .choices = handovers,
	.def = "beside",
	.help = "When a worker that is replaced goes: beside (it serves until the new one is ready), "
		"after (its process has ended before the new one starts) or auto (after, for "
		"programs that serve no port). For databases after."},
    {IN_APP(max_generations), .name = "max_generations", .type = &type_count, .min = 2,
	.max = CONF_GENERATIONS_MAX, .def = "2",
	.help = "How many generations may run at a time. A rollout that would make one more waits "
		"until the oldest has ended."},
    {.section = SECTION_APP, .name = "watch", .type = &type_patterns, .def = "none",
	.help = "Files below the app's directory after whose change new workers start: auto (source "
		"code of interpreted languages), or patterns such as *.py templates !dist; or none."},
    {IN_APP(stall_after_ms), .name = "stall_after", .type = &type_duration, .min = 1 * MS,
	.max = 10 * SECONDS, .def = "3ms",
	.help = "How long connections may wait for a worker that takes none, until new ones go to "
		"other workers."},
    {IN_APP(watchdog_ms), .name = "watchdog", .type = &type_duration, .max = DAY, .def = "0s",
	.help = "How long a worker may take no connections though some wait, or leave the master's "
		"pings unanswered, until it is replaced by force. 0 means that there is no limit."},
    {.section = SECTION_APP, .name = "probe", .type = &type_probe, .def = "none",
	.help = "A health probe of each ready worker: http:/PATH, answered well by a status of 200 "
		"to 399; exec:COMMAND, which ends with 0 if the worker is well; or none."},
    {IN_APP(probe_interval_ms), .name = "probe_interval", .type = &type_duration,
	.min = 100 * MS, .max = DAY, .def = "10s",
	.help = "Time between two health probes of a worker."},
    {IN_APP(probe_timeout_ms), .name = "probe_timeout", .type = &type_duration, .min = 1 * MS,
	.max = 3600 * SECONDS, .def = "5s",
	.help = "How long the answer to a health probe may take."},
    {IN_APP(probe_failures), .name = "probe_failures", .type = &type_count, .min = 1, .max = 1000,
	.def = "3",
	.help = "After how many failed health probes in a row a worker is replaced, gracefully."},
    {IN_APP(message_max), .name = "message_max", .type = &type_size, .min = KIB,
	.max = 16 * KIB * KIB, .def = "64K", .help = "The longest message on a worker's channel."},
    {IN_APP(orphans), .name = "orphans", .type = &type_choice, .choices = orphans, .def = "leave",
	.help = "What workers do when the master is killed: leave, or keep serving until another master "
		"has taken them over. Without it keep under \"brood start\" and the packaged unit."},
    {.section = SECTION_APP, .name = "log", .type = &type_log, .def = "inherit",
	.help = "Where the workers' output goes: inherit (to the master's, line by line), pass (the "
		"master's descriptors themselves; nothing for \"brood logs\"), none, syslog, journal or "
		"file:PATH."},
    {IN_APP(log_lines), .name = "log_lines", .type = &type_choice, .choices = log_forms,
	.def = "text",
	.help = "Form of a line: text (behind time, app and slot), json (an object) or raw (only what "
		"the worker wrote)."},
    {IN_APP(log_rotation), .name = "log_rotate", .type = &type_rotation, .def = "auto",
	.help = "When a log file is put aside and a new one begun: at a size (50M), hourly, daily, "
		"weekly, at both (50M daily), or no. auto: 50M for the file that brood chooses in "
		"the background, no for others."},
    {IN_APP(log_rotation.keep), .name = "log_keep", .type = &type_count, .max = ROTATION_KEEP_MAX,
	.def = "10",
	.help = "How many full log files are kept."},
    {IN_APP(log_rotation.compress), .name = "log_compress", .type = &type_bool, .def = "yes",
	.help = "Whether gzip makes full log files small."},
    {IN_APP(log_line_max), .name = "log_line_max", .type = &type_size, .min = 128,
	.max = 1024 * KIB, .def = "16K", .help = "Longer lines of output are split and marked."},
    {IN_APP(log_overflow), .name = "log_overflow", .type = &type_choice, .choices = overflows,
	.def = "block",
	.help = "What happens to a worker that writes faster than its output is taken: block (it "
		"waits) or drop (lines are lost and counted)."},
    {IN_HOOK(on), .name = "on", .type = &type_choices, .choices = hook_events,
	.sample = "died failed rollout-failed",
	.help = "When it runs: died (a worker ended unexpectedly), failed (a slot was given up), "
		"rollout-failed, rollout-done, stalled, recovered, or warning (all that `brood "
		"events` marks as one). Several words."},
    {IN_HOOK(argv), .name = "command", .type = &type_argv, .raw = true,
	.sample = "mail -s trouble you@example.com",
	.help = "The program. It reads the events from standard input, a line of JSON each."},
    {IN_HOOK(pause_ms), .name = "pause", .type = &type_duration, .max = DAY, .def = "10s",
	.help = "Time from one start to the next, at least; the events of that time come together."},
    {IN_HOOK(timeout_ms), .name = "timeout", .type = &type_duration, .min = 100 * MS, .max = DAY,
	.def = "30s", .help = "When it has run for so long, it is killed."},
    {IN_HTTP(listen), .name = "listen", .type = &type_offer, .sample = "127.0.0.1:9180",
	.help = "TCP address of the page. There are also /metrics for Prometheus, /livez, /readyz "
		"and /status.json."},
    {IN_HTTP(hosts), .name = "hosts", .type = &type_text, .sample = "status.example.com",
	.help = "Names by which clients may ask for it, separated by spaces. IP addresses, "
		"localhost and the name of this machine always work."},
    {IN_HTTP(keep_history), .name = "keep_history", .type = &type_bool, .def = "no",
	.help = "Whether the last hour is always there to be plotted. With no it begins when "
		"somebody opens the page, and an idle master is left alone."},
};
/* clang-format on */
const size_t schema_len = sizeof(schema) / sizeof(schema[0]);
_Static_assert(sizeof(schema) / sizeof(schema[0]) <= KEYS_MAX, "struct raw_section has no room");

size_t
schema_find(enum section_kind section, const char *name)
{
	for (size_t i = 0; i < schema_len; i++) {
		if (schema[i].section == section && strcmp(schema[i].name, name) == 0)
			return i;
	}
	return schema_len;
}

const char *
schema_section_name(enum section_kind section)
{
	static const char *const names[SECTION_KIND_MAX] = {[SECTION_MASTER] = "master",
	    [SECTION_APP] = "app",
	    [SECTION_ENV] = "env",
	    [SECTION_HOOK] = "hook",
	    [SECTION_HTTP] = "http",
	    [SECTION_BAD] = "?"};

	return names[section];
}

const char *
conf_ready_to_string(enum conf_ready r)
{
	return readies[r];
}

const char *
conf_balance_to_string(enum conf_balance b)
{
	return balances[b];
}
