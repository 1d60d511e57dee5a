/*
 * pathcheck: refuses the paths that would defeat releases. Each function returns 0, or -1 with f.
 */
#ifndef BROOD_RELEASES_PATHCHECK_H
#define BROOD_RELEASES_PATHCHECK_H

#include <jansson.h>

struct conf;
struct failure;
struct store;

/* Fails if an app would run the files of the clone or of the previous release, if a path that leaves the project would
 * lead elsewhere, or if a log would move with each release. */
int pathcheck_conf(const struct store *s, const struct conf *conf, struct failure *f);
/* Fails if an app that runs in place has bound a UNIX socket that its clients would no longer find. status is the
 * master's, or NULL. */
int pathcheck_sockets(
    const struct store *s, const struct conf *conf, const json_t *status, struct failure *f);

#endif
