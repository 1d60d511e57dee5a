/*
 * build: turns the clone into a new release.
 */
#ifndef BROOD_RELEASES_BUILD_H
#define BROOD_RELEASES_BUILD_H

struct built;
struct failure;

/* Copies the sources, links the shared paths, runs `build`, and records the files. The store must be locked, and the
 * clone's file must have loaded. The release is then the last one in the catalog, and is still CATALOG_BUILDING.
 * Returns 0, or -1 with f. */
int build_release(struct built *b, struct failure *f);

#endif
