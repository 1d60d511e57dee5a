/*
 * everywhere: `brood stop all`, and start, restart and reload: every app within reach (reach.h). start also
 * starts the saved instances that do not run.
 */
#ifndef BROOD_CLI_EVERYWHERE_H
#define BROOD_CLI_EVERYWHERE_H

struct cli;

/* Carries out one of these verbs if name is "all", or with --all, one master after the other. Sets *ret_code
 * to the first exit code that is not 0. With -i only that instance counts. Returns false, and does nothing, if
 * the command line has another verb or argument, or if an app is called all. Outside a project, it also does so
 * if no master runs or can be started. */
bool everywhere_run(const struct cli *cli, const char *name, int *ret_code);

#endif
