/*
 * A traffic peak: real clients, accept queues and service times, on a virtual clock.
 */
#ifndef BROOD_SIM_PEAK_H
#define BROOD_SIM_PEAK_H

#include <stdint.h>
#include <stdio.h>

#define PEAK_KINDS 24 /* consecutive seeds cover each load, incident and privilege once */

/* Runs one peak. Returns NULL, or a static text that names the broken rule. If trace is not NULL, it
 * gets the core's notes and the waiting times. */
const char *peak_run(uint64_t seed, FILE *trace);

#endif
