/*
 * cause: reads why something failed from the fields of the master's answers.
 */
#ifndef BROOD_CLIENT_CAUSE_H
#define BROOD_CLIENT_CAUSE_H

#include <jansson.h>
#include <stdbool.h>

#define CAUSE_SLOT_SIZE 64

/* Fills ret with the slot, such as "web.2", that a JSON-RPC error object is about, or else with its app or "". */
void cause_find_slot(const json_t *error, char ret[CAUSE_SLOT_SIZE]);
/* Returns true if the worker of an exit record was ended for its memory use. */
bool cause_is_memory(const json_t *obituary);

#endif
