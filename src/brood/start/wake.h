/*
 * wake: `brood start` without a name, for a project whose master is already running.
 */
#ifndef BROOD_START_WAKE_H
#define BROOD_START_WAKE_H

struct cli;
struct target;

/* Starts the stopped and failed apps of t->file, each after those that it depends on. As at the
 * first start, apps with autostart = no are left alone. Returns the first exit code that is not 0,
 * or -1 without printing anything if no master runs the file or there is nothing to start. */
int wake_project(const struct cli *cli, struct target *t);

#endif
