/*
 * libexec: finds the files of brood that the master needs: brood-bind.so, for take = bind, the preload
 * script for Node, and brood's own programs.
 */
#ifndef BROOD_LAUNCH_LIBEXEC_H
#define BROOD_LAUNCH_LIBEXEC_H

struct str;

/* The command of the built-in worker. */
#define LIBEXEC_HELLO PKGLIBEXECDIR "/brood-hello"
/* Explains why that program or brood-httpd is missing. */
#define LIBEXEC_NEEDS_LLHTTP "it is built only with llhttp; install llhttp, and then brood again"

/* Returns the path of brood's file `name`. It looks in the directories of BROOD_LIBEXEC_DIR (a list
 * like PATH), then near the master's own program (a tree that is not installed, or an installation that
 * was moved), and else returns the installed path without checking that the file exists. `out` keeps the
 * text, which is never NULL; if str_failed(out), there was no memory. Workers never get that variable,
 * and a master with borrowed rights (set-user-id, capabilities) ignores it. */
const char *launch_libexec(const char *name, struct str *out);

#endif
