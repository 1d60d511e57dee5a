/*
 * shared: the keys `shared` and `scratch`. A shared path stays in the clone, and each release has a link to it, so
 * adopting or dropping [releases] moves no data. All paths are relative to the top of the project.
 */
#ifndef BROOD_RELEASES_SHARED_H
#define BROOD_RELEASES_SHARED_H

struct cli;
struct conf;
struct conf_releases;
struct failure;
struct store;
struct words;

/* Returns true if path is top, or is inside it. Either may end in a slash. */
bool shared_is_within(const char *path, const char *top);
/* Returns true if path is shared, or is inside a shared directory. */
bool shared_covers(const struct conf_releases *conf, const char *path);
/* Returns true if a deploy may leave the file behind. */
bool shared_is_scratch(const struct conf_releases *conf, const char *path);
/* Returns a shared path that has no link in the release, or NULL. */
const char *shared_find_unlinked(
    const struct store *s, const struct conf_releases *conf, unsigned release);

/* The rest return 0, or -1 with f. */

/* Creates the shared directories that the clone lacks, and mentions other missing paths. */
int shared_create(
    const struct cli *cli, const struct store *s, const struct conf *conf, struct failure *f);
/* Adds the paths that a release shares now. After a rollback, those can be more than its brood.conf lists. */
int shared_list_links(
    const struct store *s, unsigned release, struct words *out, struct failure *f);
/* Gives a release the links that it lacks. Whatever is in their place is deleted. */
int shared_link(
    const struct store *s, const struct conf_releases *conf, unsigned release, struct failure *f);

#endif
