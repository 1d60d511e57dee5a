/*
 * servicedir: a service without `directory` stays in the release that it was first started in, because it
 * may keep data there. This handles what follows when the project moves on.
 */
#ifndef BROOD_LAUNCH_SERVICEDIR_H
#define BROOD_LAUNCH_SERVICEDIR_H

struct conf_app;
struct err;
struct launch;
struct loop;

/* Call this before starting a process. If la is a service whose directory is gone, its processes get that of
 * the release that serves, with a warning. The move lasts only once a worker has started there. */
void servicedir_refresh(struct loop *l, struct launch *la, bool is_worker);
/* app is the new configuration of an app that a deploy names. Returns -ESTALE with e if the deploy would
 * only restart the code of an older release, or else 0. It may start a stopped service there. */
int servicedir_check_deploy(const struct loop *l, const struct conf_app *app, struct err *e);

#endif
