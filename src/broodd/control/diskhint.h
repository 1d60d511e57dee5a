/*
 * diskhint: brood never moves a link and never checks out code, so a failed deploy and a refused rollback
 * leave the bad files on disk. One line tells the user so, and how to get back.
 */
#ifndef BROOD_CONTROL_DISKHINT_H
#define BROOD_CONTROL_DISKHINT_H

#include <jansson.h>

struct loop;

/* The kind of command that has failed. */
enum diskhint { DISKHINT_NONE, DISKHINT_DEPLOY, DISKHINT_ROLLBACK };

/* Adds "hint" to the data of an error, if there is anything to say. app: the one that failed, or "". Takes
 * over data, which may be NULL, and returns the new data. */
json_t *diskhint_add(const struct loop *l, enum diskhint kind, const char *app, json_t *data);

#endif
