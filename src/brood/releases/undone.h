/*
 * undone: keeps a commit out after a rollback. A rollback leaves the clone alone, so the next deploy, if only to
 * rotate a secret, would bring that commit back.
 */
#ifndef BROOD_RELEASES_UNDONE_H
#define BROOD_RELEASES_UNDONE_H

struct built;
struct catalog_entry;
struct failure;

/* Returns a rolled-back release whose commit and files the clone still has, or NULL. */
struct catalog_entry *undone_find(const struct built *b);
/* Fails if there is one, unless the command has --force. If the store is locked, records that refusal. Returns 0, or
 * -1 with f. */
int undone_check(struct built *b, struct failure *f);

#endif
