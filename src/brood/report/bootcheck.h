/*
 * bootcheck: tries a saved instance in the environment it will have at boot, without starting it.
 */
#ifndef BROOD_CLI_BOOTCHECK_H
#define BROOD_CLI_BOOTCHECK_H

#include <stdint.h>

#include "lib/util/str.h"
#include "lib/util/words.h"

struct cli;
struct saved;

/* Requirements for the unit that starts the instances. All zero is empty. */
struct boot_needs {
	struct words mounts; /* mount points other than "/" that hold their files */
	uint64_t stop_ms; /* the longest time that one of them may take to stop */
};

struct boot_report {
	struct str problem; /* why it will not start as it runs now; empty: nothing was found */
	struct str warning; /* what may go wrong */
	struct str programs; /* the files that were found through PATH, one per line */
};

/* Checks s, fills the zeroed *ret and adds to *needs. The caller frees the members of both. */
void bootcheck_run(const struct cli *cli, const struct saved *s, struct boot_needs *needs,
    struct boot_report *ret);
void bootcheck_report_done(struct boot_report *r);

/* Remembers the programs of a report for an enabled instance. */
void bootcheck_note_programs(const struct saved *s, const struct str *programs);
/* Returns true and appends its path to ret if one of those programs no longer exists. */
bool bootcheck_find_gone(const struct saved *s, struct str *ret);

#endif
