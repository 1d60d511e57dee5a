/*
 * offerwait: a program without a port is ready a few seconds before its master gives up the offered address
 * (broodd/core/settle.h). The next program may need that address.
 */
#ifndef BROOD_START_OFFERWAIT_H
#define BROOD_START_OFFERWAIT_H

struct cli;

/* Waits, for a bounded time, until no app without a port holds an offered address. Says so if it has to. */
void offerwait_run(const struct cli *cli);

#endif
