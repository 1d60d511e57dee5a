/*
 * whylog: finds an app's errors of the last five minutes. The master's memory may cover only seconds of a busy
 * app, so older lines come from the end of its log files.
 */
#ifndef BROOD_COMMANDS_WHYLOG_H
#define BROOD_COMMANDS_WHYLOG_H

#include <jansson.h>
#include <stdint.h>

struct instance;

/* Returns the result of lasterror_search_finish(). Skips a file that cannot be read. deadline_us is for the query
 * to the master. Clears the client's notification callback. */
json_t *whylog_search(const struct instance *in, const char *app, uint64_t deadline_us);

#endif
