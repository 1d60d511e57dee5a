/*
 * filesystem: the files of this machine. Apart from appfiles.c, so that who has a world of his own links
 * nothing that looks at the system.
 */
#ifndef BROOD_WRAPPER_FILESYSTEM_H
#define BROOD_WRAPPER_FILESYSTEM_H

#include "lib/cmdline/appfiles.h"

struct cred_user;

extern const struct files files_of_system;

/* The same, but `read` uses the credentials of user, which must outlive the result. NULL means our own. */
struct files files_of_user(const struct cred_user *user);

#endif
