/*
 * parse: reads the command line by the tables in verb.c.
 */
#ifndef BROOD_PARSE_H
#define BROOD_PARSE_H

struct cli;

/* Fills in cli, and returns 0. If there is nothing to run, says why on stderr, sets *ret_exit, and returns -1.
 * Call cli_done() in either case. */
int cli_parse(struct cli *cli, int argc, char **argv, int *ret_exit);
void cli_done(struct cli *cli);

#endif
