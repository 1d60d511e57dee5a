/*
 * assetname: tells from its path whether a file is an asset, which is a file that browsers fetch under a name that
 * changes with its content. Touches no files.
 */
#ifndef BROOD_RELEASES_ASSETNAME_H
#define BROOD_RELEASES_ASSETNAME_H

#include <stddef.h>

struct conf_releases;

/* Returns true if the section says `assets = none`. */
bool assetname_is_off(const struct conf_releases *conf);
/* Returns 0 unless path is that of an asset. Otherwise returns the length of its root, with the slash. The root is
 * the directory of static files that makes it one. path is relative to the top of the project. */
size_t assetname_measure_root(const struct conf_releases *conf, const char *path);

#endif
