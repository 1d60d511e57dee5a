/*
 * emptydirs: git tracks no empty directory, but an app may need one, such as tmp/ for uploads in progress.
 */
#ifndef BROOD_RELEASES_EMPTYDIRS_H
#define BROOD_RELEASES_EMPTYDIRS_H

struct failure;
struct store;

/* Gives a release the clone's untracked directories that contain no files. Call this after the build, in which
 * `mkdir dist` would otherwise fail. Returns 0, or -1 with f. */
int emptydirs_create(const struct store *s, unsigned release, struct failure *f);

#endif
