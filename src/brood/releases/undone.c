/*
 * undone: compares the clone with the releases that a rollback has left behind.
 */
#include "brood/releases/undone.h"

#include <string.h>

#include "brood/cli/cli.h"
#include "brood/releases/built.h"
#include "brood/releases/git.h"

/* The commit counts too, because a revert may restore the files of a release that a rollback has skipped. */
static bool
is_in_clone(const struct built *b, const struct catalog_entry *entry)
{
	struct catalog_entry clone = {0};
	struct failure ignored = {0}; /* the build reports it */
	bool is_same = git_describe(b->store.clone, &clone, &ignored) == 0 &&
	               strcmp(clone.commit, entry->commit) == 0 &&
	               built_differs_from(b, entry, &ignored) == 0;

	failure_done(&ignored);
	return is_same;
}

struct catalog_entry *
undone_find(const struct built *b)
{
	const struct catalog *c = &b->store.catalog;
	const struct catalog_entry *live = catalog_find(c, b->live);

	for (size_t i = c->len; live && i-- > 0;) {
		if (catalog_bars_sources(live, &c->entries[i]) && is_in_clone(b, &c->entries[i])) {
			return &c->entries[i];
		}
	}
	return NULL;
}

int
undone_check(struct built *b, struct failure *f)
{
	struct catalog_entry *undone = b->cli->force ? NULL : undone_find(b);
	struct failure ignored = {0};

	if (!undone) {
		return 0;
	}
	if (b->store.lock_fd >= 0 && !undone->has_barred_deploy) {
		undone->has_barred_deploy = true;
		(void)store_write(&b->store, &ignored);
		failure_done(&ignored);
	}
	(void)failure_set(f, CLI_FAILED,
	    "the clone still has the commit of release %u, which was rolled back", undone->number);
	str_addf(&f->hint,
	    "commit a fix or a revert, or try that commit again with `brood deploy --force`\n"
	    "to give release %u new secrets, run `brood reload`",
	    b->live);
	return -1;
}
