/*
 * jsonload: reads the JSON that a master writes, several times as fast as jansson does.
 */
#ifndef BROOD_IPC_JSONLOAD_H
#define BROOD_IPC_JSONLOAD_H

#include <jansson.h>
#include <stddef.h>

/* Returns what json_loadb() makes of an object with JSON_REJECT_DUPLICATES, which the caller owns, or NULL if
 * the text is none. */
json_t *json_load_object(const char *text, size_t len);

#endif
