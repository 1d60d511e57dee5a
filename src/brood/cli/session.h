/*
 * session: paths that last only as long as the user's login session. Version managers such as fnm
 * put a symbolic link in one at the front of PATH.
 */
#ifndef BROOD_CLI_SESSION_H
#define BROOD_CLI_SESSION_H

/* Returns true if the absolute path disappears at logout or reboot. */
bool session_owns(const char *path);

/* Replaces each such entry in this process's PATH with the directory it links to, so that workers
 * started after a logout or a reboot find the same programs. */
void session_resolve_path(void);

#endif
