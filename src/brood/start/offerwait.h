/*
 * offerwait: a program without a port is ready a few seconds before its master gives up the offered address
 * (broodd/core/life/settle.h). The next program may need that address.
 */
#ifndef BROOD_START_OFFERWAIT_H
#define BROOD_START_OFFERWAIT_H

struct cli;
struct saved;
struct saved_list;

/* Waits, for a bounded time, until no app without a port holds an offered address. Says so if it has to. */
void offerwait_run(const struct cli *cli);
/* For instances that start together: sets the port_owner of each one that is offered a port which another one
 * in l has in `listen`. Without memory, it sets none. */
void offerwait_find_owners(struct saved_list *l);
/* Waits, for a bounded time, until the port_owner of s has a master. */
void offerwait_for_owner(const struct cli *cli, const struct saved *s);

#endif
