/*
 * namekind: what a file is, judging by its path in the project or its text. Touches no files.
 */
#ifndef BROOD_RELEASES_NAMEKIND_H
#define BROOD_RELEASES_NAMEKIND_H

/* Returns true for a program's source, which may look for other files beside its real path. */
bool namekind_is_source(const char *path);
/* Returns true if the text of such a file suggests that it does. */
bool namekind_uses_own_path(const char *path, const char *text);
/* Returns true for a core dump, a crash report, a profile, or one of brood's temporary files. Only the last
 * component counts, and the caller must know that it is a regular file, because many packages are called "core". */
bool namekind_is_debris(const char *path);
/* Returns true for what people and services leave in a clone: logs, backups, dumps, and all that is inside them. */
bool namekind_is_litter(const char *path);
/* Returns true if the path is, or is inside, a directory of installed packages or compiled objects. */
bool namekind_is_dependency(const char *path);
/* Returns true for a kind of file that builds write. */
bool namekind_is_output(const char *path);

#endif
