/*
 * pieces: reuses the unchanged parts of the last snapshot, so that a change to one app does not
 * serialize all the others again. A piece is a run of JSON text, found by a key that changes
 * whenever the text would. The text stays in the last snapshot's file, and not on the heap.
 */
#ifndef BROOD_UPGRADE_PIECES_H
#define BROOD_UPGRADE_PIECES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pieces;
struct str;

/* Returns an empty cache, or NULL without memory. */
struct pieces *pieces_new(void);
/* Accepts NULL, as do all functions below. NULL is a cache that never has a piece. */
void pieces_free(struct pieces *p);
/* Forgets the last snapshot. */
void pieces_clear(struct pieces *p);

/* Appends the last snapshot's piece with that key to out, which is the new snapshot. Returns false
 * if there is none. */
bool pieces_reuse(struct pieces *p, uint64_t key, struct str *out);
/* Notes that the text which is being written names a descriptor. */
void pieces_add_fd(struct pieces *p, int fd);
/* Ends a new piece, which is out from offset `start` on, with the descriptors that were added
 * since the last piece. With key 0 it will not be reused. */
void pieces_add(struct pieces *p, uint64_t key, const struct str *out, size_t start);
/* Notes that len bytes have moved from the front of out to the new snapshot's file. */
void pieces_advance(struct pieces *p, size_t len);

/* Makes the new snapshot, whose text is in the file fd, the last one. Does not take over fd.
 * Returns false, and clears the cache, if the snapshot must be written again: a reused piece names
 * a descriptor whose number new text names too, so it may be another descriptor by now. */
bool pieces_commit(struct pieces *p, int fd);
/* Returns true if a piece that the last snapshot reused names the descriptor. */
bool pieces_reuse_fd(const struct pieces *p, int fd);

#endif
