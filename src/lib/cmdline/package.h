/*
 * package: what the files of a Node program say: package.json and node_modules/.bin. Read with a
 * limit, and never executed; what is broken says nothing.
 */
#ifndef BROOD_WRAPPER_PACKAGE_H
#define BROOD_WRAPPER_PACKAGE_H

#include <stdbool.h>

struct files;

/* All strings that are returned are the caller's (mem_free()). NULL: there is none, or no memory. */

/* The member `name` of "scripts" in package.json of directory. */
char *package_script(const struct files *f, const char *directory, const char *name);
bool package_has_script(const struct files *f, const char *directory, const char *name);
/* The "name" of package.json, without the scope: "@ann/shop" is "shop". */
char *package_name(const struct files *f, const char *directory);
/* The "main" of package.json. */
char *package_main(const struct files *f, const char *directory);
bool package_exists(const struct files *f, const char *directory);
/* Returns true if directory is in a project with Yarn's Plug'n'Play, where node finds no packages by itself. */
bool package_needs_yarn(const struct files *f, const char *directory);

/* The program that npm runs by that name, from node_modules/.bin of directory or of a directory
 * above it. */
char *package_find(const struct files *f, const char *directory, const char *name);
/* The real path of that program. If it is not a Node script, as with pnpm, which puts a shell
 * script there, the package.json of the package names the file. */
char *package_command(const struct files *f, const char *directory, const char *name);

#endif
