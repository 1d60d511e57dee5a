/*
 * readynames: the values of the key `ready`. The core prints them, and must not link the schema, whose types read files.
 */
#include "lib/conf/conf.h"

static const char *const ready_names[] = {[READY_AUTO] = "auto",
    [READY_NOTIFY] = "notify",
    [READY_CHANNEL] = "channel",
    [READY_FD] = "fd",
    [READY_DELAY] = "delay",
    [READY_TCP] = "tcp",
    [READY_HTTP] = "http",
    [READY_EXEC] = "exec",
    [READY_LISTENING] = "listening",
    [READY_UPTIME] = "uptime",
    [READY_MAX] = NULL};

const char *
conf_ready_to_string(enum conf_ready r)
{
	return ready_names[r];
}
