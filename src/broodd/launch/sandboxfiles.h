/*
 * sandboxfiles: finds the files that a sandboxed app needs outside its directory, such as its
 * interpreter and the packages of its workspace.
 *
 * The master follows links and reads scripts to do that, and a compromised app can change those that
 * are in its sandbox_write paths. Nothing found there may widen the sandbox by more than an interpreter.
 */
#ifndef BROOD_LAUNCH_SANDBOXFILES_H
#define BROOD_LAUNCH_SANDBOXFILES_H

#include <limits.h>

#include "lib/linux/landlock.h"

struct launch;
struct loop;

/* A policy that is being built. */
struct sandbox_draft {
	const struct loop *loop;
	const struct launch *launch;
	struct landlock_policy *policy;
	struct landlock_policy writable; /* at least all that the app can change */
};

/* How far the app controls where a path leads. */
enum sandbox_sway {
	SWAY_NONE,
	SWAY_DIRECTORY, /* the path passes through a directory that the app can change */
	SWAY_LINK, /* and follows a symbolic link there */
};

/* Like realpath(3), relative to the real path base, which may be NULL for an absolute path. Raises
 * *sway, even if it fails. */
bool sandbox_resolve(const struct landlock_policy *writable, const char *base, const char *path,
    char ret[PATH_MAX], enum sandbox_sway *sway);
/* Allows a path, unless it is NULL, missing, already allowed or redirected by the app. */
void sandbox_allow(
    struct sandbox_draft *d, const char *base, const char *path, enum landlock_access access);
/* Allows the app's commands with their interpreters, and what brood loads into workers. */
void sandbox_allow_programs(struct sandbox_draft *d);
/* Allows the linked .env files, the version files and the workspace packages of the app's directory. */
void sandbox_allow_project(struct sandbox_draft *d);

#endif
