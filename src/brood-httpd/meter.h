/*
 * meter: a process that stays root when brood-httpd gives up its rights, since only root or the owner may
 * read how much of a process's memory is shared. It takes a pid and answers with one number.
 */
#ifndef BROOD_HTTPD_METER_H
#define BROOD_HTTPD_METER_H

/* Starts it, and makes usage_add() ask it. It exits when this process does. If it cannot be started, the
 * resident size is shown. Call this before any thread is started. */
void meter_start(void);

#endif
