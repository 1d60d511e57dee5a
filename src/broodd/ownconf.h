/*
 * ownconf: keeps the configuration that `brood start -- COMMAND` wrote into the run directory,
 * because a reload needs it. If somebody removes the directory, the master writes the file again
 * from the descriptor that it keeps open.
 */
#ifndef BROOD_MASTER_OWNCONF_H
#define BROOD_MASTER_OWNCONF_H

struct loop;
struct ownconf;

/* Returns NULL without memory, and for a master whose configuration is another file. */
struct ownconf *ownconf_new(struct loop *l);
void ownconf_free(struct ownconf *own);
/* Writes the file into the run directory in use if it is missing there, and makes reloads read it.
 * Returns 0 or a negative errno. own may be NULL. */
int ownconf_keep(struct ownconf *own);
/* Returns the path of the file, or NULL if own is NULL. */
const char *ownconf_path(const struct ownconf *own);

#endif
