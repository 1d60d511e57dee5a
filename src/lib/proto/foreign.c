/*
 * foreign: see the header. What is only a wish of the operator's (NODE_ENV, WEB_CONCURRENCY) is not
 * in here.
 */
#include "lib/proto/foreign.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/words.h"

static const char *const names[] = {
    /* Node's cluster, and PM2 */
    "NODE_CHANNEL_FD",
    "NODE_CHANNEL_SERIALIZATION_MODE",
    "NODE_UNIQUE_ID",
    "NODE_APP_INSTANCE",
    "pm_id",
    "pm_exec_path",
    "pm_cwd",
    "pm_uptime",
    "pm_out_log_path",
    "pm_err_log_path",
    "pm_pid_path",
    "exec_mode",
    "unique_id",
    "restart_time",
    /* sockets that a program of that kind hands to its successor */
    "UNICORN_FD",
    "GUNICORN_FD",
    "GUNICORN_PID",
    "NGINX",
    /* CI runners kill every process that has these when the job ends */
    "RUNNER_TRACKING_ID",
    "VSTS_PROCESS_LOOKUP_ID",
    "JENKINS_NODE_COOKIE",
    "JENKINS_SERVER_COOKIE",
    "HUDSON_COOKIE",
    "HUDSON_SERVER_COOKIE",
};

static const char *const prefixes[] = {
    "EINHORN_",
    "SERVER_STARTER_",
    "PUMA_INHERIT_",
};

bool
foreign_is_variable(const char *name, size_t len)
{
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (strlen(names[i]) == len && memcmp(names[i], name, len) == 0)
			return true;
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
		if (len > strlen(prefixes[i]) &&
		    memcmp(prefixes[i], name, strlen(prefixes[i])) == 0)
			return true;
	return false;
}

void
foreign_add_passable(struct words *out, char *const *env)
{
	static const char *const of_process[] = {"BROOD_", "LISTEN_FDS=", "LISTEN_PID=",
	    "LISTEN_FDNAMES=", "NOTIFY_SOCKET=", "WATCHDOG_USEC=", "WATCHDOG_PID="};

	for (; *env; env++) {
		bool is_private = foreign_is_variable(*env, strcspn(*env, "="));

		for (size_t i = 0; i < sizeof(of_process) / sizeof(*of_process); i++)
			is_private = is_private || word_begins(*env, of_process[i]);
		if (!is_private)
			words_add(out, *env);
	}
}

void
foreign_drop_variables(void)
{
	static const char *const of_worker[] = {"BROOD_CHANNEL_FD", "BROOD_BIND", "BROOD_APP",
	    "NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "LISTEN_FDS", "LISTEN_PID",
	    "LISTEN_FDNAMES", "BROOD_PID"};
	char **kept;

	if (getenv("BROOD_CHANNEL_FD"))
		for (size_t i = 0; i < sizeof(of_worker) / sizeof(*of_worker); i++)
			(void)unsetenv(of_worker[i]);
	kept = environ;
	for (char **e = environ; e && *e; e++)
		if (!foreign_is_variable(*e, strcspn(*e, "=")))
			*kept++ = *e;
	if (kept)
		*kept = NULL;
}
