/*
 * promtext: the state of a master as metrics in the text format 0.0.4 of Prometheus, which its
 * competitors and the textfile collector of node_exporter read, too.
 */
#ifndef BROOD_CLI_PROMTEXT_H
#define BROOD_CLI_PROMTEXT_H

#include <jansson.h>
#include <stdint.h>

struct str;

/* Appends all metrics to out. status: the answer to `status`, with the members of usage_add() where
 * there are any, and with a member "metrics" in each app, which is that of the answer to `describe`.
 * now_ms: the wall clock. */
void promtext_add(struct str *out, const json_t *status, uint64_t now_ms);

#endif
