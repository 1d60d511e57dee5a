/*
 * nodewords: the words of a command line of Node.
 */
#ifndef BROOD_WRAPPER_NODEWORDS_H
#define BROOD_WRAPPER_NODEWORDS_H

#include <stdbool.h>
#include <stddef.h>

struct words;

/* Whether that program is Node by its name: node, nodejs, or with a version, node20. name may be a
 * path. */
bool nodewords_is_node(const char *name);
/* Whether that option takes the next word when there is no "=". */
bool nodewords_takes_value(const char *option);
/* Whether argv runs code from -e or -p without further arguments. Node only makes a process a cluster
 * worker if it has process.argv[1]. */
bool nodewords_is_bare_eval(char *const argv[]);
/* Copies the option of node at *i, and its value if that is a word of its own. */
void nodewords_add_option(struct words *next, const struct words *w, size_t *i);

#endif
