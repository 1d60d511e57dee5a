/*
 * releasewarn: what people must know about the releases of an app, for `brood status` and brood-top.
 * brood-httpd/page.js has the same sentences.
 */
#ifndef BROOD_CLIENT_RELEASEWARN_H
#define BROOD_CLIENT_RELEASEWARN_H

#include <jansson.h>

struct str;

/* Appends a line for each problem with the releases of an app in a status, and then one with its remedy.
 * The text is not escaped. */
void release_add_warnings(struct str *out, const json_t *app);

#endif
