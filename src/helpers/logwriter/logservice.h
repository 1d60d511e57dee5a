/*
 * logservice: the log writer that sends lines to syslog or to the journal of systemd, one message for each.
 */
#ifndef BROOD_SYS_LOGSERVICE_H
#define BROOD_SYS_LOGSERVICE_H

enum logservice { LOGSERVICE_NONE, LOGSERVICE_SYSLOG, LOGSERVICE_JOURNAL, LOGSERVICE_MAX };

/* "syslog", "journal"; NULL for LOGSERVICE_NONE. */
const char *logservice_to_string(enum logservice service);
/* Returns LOGSERVICE_NONE if name is neither. */
enum logservice logservice_from_string(const char *name);

/* Body of the process: reads descriptor 0 as logwriter_main() does, until its end. Returns the exit code.
 *
 * Lines are lost while no daemon reads the socket, and while one takes nothing for a second: the workers do not
 * wait for it. The master is told of the first one, and the daemon of their number when it is back.
 *
 * BROOD_LOG_SOCKET in the environment replaces the path of the socket, for tests. */
int logservice_main(enum logservice service);

#endif
