/*
 * Well-known servers that need other defaults than an ordinary app. Use classify_command() to find
 * the one that a command starts.
 */
#ifndef BROOD_CMDLINE_KNOWN_H
#define BROOD_CMDLINE_KNOWN_H

#include <stdbool.h>

struct known_server {
	const char *name; /* of its program, as an fnmatch(3) pattern */
	const char *ready; /* command that tells when it can answer, after it listens; or NULL */
	int stop_signal; /* for a clean exit within stop_timeout; 0 = TERM */
	bool is_node; /* it can also be run as `node PATH` */
	bool keeps_data; /* two at a time would damage or lose it */
	bool has_workers; /* it manages its own */
};

/* Returns the server that argv[0] is, or NULL. is_script: argv[0] is the script that Node.js runs. */
const struct known_server *known_server_find(char *const argv[], bool is_script);

#endif
