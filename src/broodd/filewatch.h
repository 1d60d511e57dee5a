/*
 * filewatch: apps with the key `watch` are rolled out when a source file was saved. A helper process for
 * each such app (helpers/watcher/watcher.h) looks at the directories; the master only reads its reports.
 */
#ifndef BROOD_MASTER_FILEWATCH_H
#define BROOD_MASTER_FILEWATCH_H

struct conf;
struct conf_app;
struct loop;

/* Watches the files of app, which is part of conf, as it says. A helper that already watches the same
 * files goes on. Call this when the app is started or rolled out. */
void filewatch_follow(struct loop *l, struct conf *conf, const struct conf_app *app);
/* Ends the helpers of apps that conf does not have. */
void filewatch_prune(struct loop *l, const struct conf *conf);
/* Ends all helpers. The loop has to run until the handles are closed. */
void filewatch_done(struct loop *l);

#endif
