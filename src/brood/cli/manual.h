/*
 * manual: shows the installed plain text manuals, for systems without man(1).
 */
#ifndef BROOD_CLI_MANUAL_H
#define BROOD_CLI_MANUAL_H

#include <stdbool.h>

/* Shows the manual ("howto", "brood.conf") or the configuration key ("workers", "conf.restart") that
 * `topic` names, or else the section that has it in its heading ("nginx"). If standard output is a terminal, a manual goes through a pager, which replaces this
 * process. Returns false, having printed nothing, if there is no such topic or no manual is installed. */
bool manual_show(const char *topic);

#endif
