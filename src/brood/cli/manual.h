/*
 * manual: shows the installed plain text manuals, for systems without man(1).
 */
#ifndef BROOD_CLI_MANUAL_H
#define BROOD_CLI_MANUAL_H

/* Shows the manual ("howto", "brood.conf") or the configuration key ("workers", "conf.restart") that
 * `topic` names. Any other word finds a section by its heading, unless it is a command of another tool.
 * If standard output is a terminal, a manual goes through a pager, which replaces this process.
 * Returns false, having printed nothing, if there is no such topic or no manual is installed. */
bool manual_show(const char *topic);

#endif
