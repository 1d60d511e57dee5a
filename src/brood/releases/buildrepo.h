/*
 * buildrepo: gives a build throwaway git repositories, one for the project and one for each submodule. They answer
 * as the clone's would, and nothing that the build does with them reaches the clone.
 */
#ifndef BROOD_RELEASES_BUILDREPO_H
#define BROOD_RELEASES_BUILDREPO_H

#include "lib/util/words.h"

struct conf_releases;
struct failure;

/* Set the first three members, and leave the rest zero. */
struct buildrepo {
	const char *clone, *release; /* directories */
	const struct conf_releases *conf;
	struct words submodules;
};

/* Returns 0, or -1 with f. Call buildrepo_remove() in either case. */
int buildrepo_create(struct buildrepo *repo, struct failure *f);
/* Also removes the repositories of submodules that the build has checked out. */
void buildrepo_remove(struct buildrepo *repo);

#endif
