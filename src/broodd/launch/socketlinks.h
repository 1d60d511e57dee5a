/*
 * socketlinks: lets a UNIX socket inside a release serve all of the app's releases.
 *
 * A proxy reaches such a socket through the release link, usually "current", and a worker looks for
 * it in its own release. A socket cannot be bound twice, but its file can have any number of hard
 * links. So the app keeps one socket, and the master links the file into both places.
 *
 * The listener remembers only the path below a release. Its `path` is in the release that the link
 * leads to, and that is the only place where a deleted file is restored. Any other release may be
 * in the middle of being pruned.
 */
#ifndef BROOD_LAUNCH_SOCKETLINKS_H
#define BROOD_LAUNCH_SOCKETLINKS_H

#include <limits.h>

#include "lib/bindmatch/match.h"

struct err;
struct launch;
struct listener;
struct loop;

/* Sets in_release if the file of la->listeners[i] is inside a release. Warns if `listen` names the
 * real directory of one release, because the next release then has another address. */
void socketlinks_note(struct loop *l, const struct launch *la, size_t i);
/* Finds the release link through which clients reach ls. It may not exist. Returns false if ls does
 * not follow one. */
bool socketlinks_find_link(const struct loop *l, const struct listener *ls, char ret[PATH_MAX]);
/* Links the file into the release that the link leads to now, and updates ls->path. Does nothing if
 * ls follows no link, or is vacated. */
void socketlinks_follow(const struct loop *l, struct listener *ls);
/* Links the files of the app's sockets into the release of la, whose worker is about to start. A file that would be
 * in the way of its program is taken out. */
void socketlinks_enter(const struct loop *l, const struct launch *la);
/* Call this when a launch ends. A file that was taken out for it may then go back. */
void socketlinks_leave(struct loop *l);
/* Call this when la is about to listen at the absolute path. If that is the place of one of the
 * app's sockets, the file is put there. Returns 0, or a negative errno with a text if that is
 * impossible, and a second socket would cut off the workers that are serving. */
int socketlinks_provide(
    const struct loop *l, const struct launch *la, const char *path, struct err *e);
/* Returns the path of the file that lasts as long as a worker of la: the one in its own release,
 * written to buffer, or else ls->path. */
const char *socketlinks_own_path(
    const struct launch *la, const struct listener *ls, char buffer[BIND_PATH_MAX]);

#endif
