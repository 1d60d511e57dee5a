/*
 * profilereport: what `brood profile` and `brood heap` tell people: the result, or why there can be none.
 */
#ifndef BROOD_CLI_PROFILEREPORT_H
#define BROOD_CLI_PROFILEREPORT_H

#include <jansson.h>
#include <stdint.h>

struct cli;

enum profile_kind { PROFILE_CPU, PROFILE_HEAP, PROFILE_SNAPSHOT, PROFILE_KIND_MAX };

/* Prints a result, which is the document of --json. Paths in app's release are shortened; app is from "describe". */
void profilereport_print(
    const struct cli *cli, enum profile_kind kind, const json_t *result, const json_t *app);
/* Explains the obstacle in a result of "record" or "snapshot". For another runtime, that includes a command line
 * for its own tool, which records for duration_ms. Returns the exit code. */
int profilereport_refuse(const struct cli *cli, enum profile_kind kind, const json_t *worker,
    const json_t *app, uint64_t duration_ms);

#endif
