/*
 * watcher: the process that watches the source files of one app, so that the master never reads a
 * directory. It sleeps in the kernel (inotify) until something is saved.
 */
#ifndef BROOD_SYS_WATCHER_H
#define BROOD_SYS_WATCHER_H

#define WATCHER_QUIET_MS 100 /* nothing was saved for so long: a burst of saves is over */
#define WATCHER_MOST_MS  1000 /* a burst that lasts longer is reported all the same */

#define WATCHER_LINE_MAX 4096 /* with its end, so that one write() to a pipe takes it whole */

/* First character of a line of the watcher; a text follows. */
#define WATCHER_SAVED   'S' /* what was saved: "src/a.js and 2 others" */
#define WATCHER_WARNING 'W'

/* Body of the process: watches the files below `directory` that patterns mean (lib/format/pathmatch.h), and
 * writes one line to descriptor 1 for each burst of saves. Symbolic links below it are not followed.
 * `directory` is absolute; if it is replaced, the files in the new one count as saved. Ends with
 * the end of descriptor 0, and returns the exit code. user and group are the app's settings, or NULL; they
 * decide which links root follows (lib/linux/safepath.h). */
int watcher_main(const char *directory, char *const *patterns, const char *user, const char *group);

#endif
