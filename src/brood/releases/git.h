/*
 * git: asks the git program about a clone. Each function returns 0, or -1 with f.
 */
#ifndef BROOD_RELEASES_GIT_H
#define BROOD_RELEASES_GIT_H

struct catalog_entry;
struct failure;
struct str;
struct words;

/* Adds the tracked paths, including those of submodules. Some of them may be missing on disk. */
int git_list_tracked(const char *clone, struct words *out, struct failure *f);
/* Adds the tracked paths that have been changed or deleted, without those of submodules. */
int git_list_modified(const char *clone, struct words *out, struct failure *f);
/* Adds the other paths, ignored or not. A wholly untracked directory is one path, with a trailing slash. */
int git_list_untracked(const char *clone, struct words *out, struct failure *f);
/* Sets the entry's commit and is_edited. */
int git_describe(const char *clone, struct catalog_entry *entry, struct failure *f);
/* Appends the text of a .git file that makes another directory a work tree of the clone's repository. */
int git_add_link_text(const char *clone, struct str *out, struct failure *f);

/* In a child process: removes the variables by which a git hook would lead git to its own repository. */
void git_drop_variables(void);

#endif
