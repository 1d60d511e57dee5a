/*
 * pieces: reuses the unchanged parts of the last snapshot, so that a change to one app does not
 * serialize all the others again. A piece is a run of JSON text, found by a key that changes
 * whenever the text would. The text stays in the last snapshot's file, and not on the heap.
 *
 * Snapshots alternate between two files: the keeper holds one while the other is brought up to date.
 * Padding keeps pieces at their offsets, so most of them are already in place and are not copied.
 */
#ifndef BROOD_UPGRADE_PIECES_H
#define BROOD_UPGRADE_PIECES_H

#include <stddef.h>
#include <stdint.h>

struct pieces;

/* A range of bytes in the last snapshot. */
struct extent {
	size_t start, len;
	bool is_in_place; /* the new snapshot's file already has them */
};

/* Returns an empty cache, or NULL without memory. */
struct pieces *pieces_new(void);
/* Accepts NULL, as do all functions below. NULL is a cache that never has a piece. */
void pieces_free(struct pieces *p);
/* Forgets the last snapshot. */
void pieces_clear(struct pieces *p);

/* Returns a file in memory for the new snapshot, at offset 0, or a negative errno. It may be the
 * spare: the file of the snapshot before the last one. The caller truncates and closes it. */
int pieces_open(struct pieces *p);
/* Keeps the spare from being overwritten. Call this if somebody may still need that snapshot. */
void pieces_drop_spare(struct pieces *p);

/* Makes the last snapshot's piece with that key a piece of the new one, at offset `start`. Returns
 * false if there is none. Otherwise the caller has to copy *ret with pieces_copy(). */
bool pieces_reuse(struct pieces *p, uint64_t key, size_t start, struct extent *ret);
/* Writes that range to fd, which is from pieces_open(), and advances its offset. Returns 0 or a
 * negative errno. p may be NULL only if the range is empty. */
int pieces_copy(const struct pieces *p, struct extent from, int fd);
/* Notes that the text which is being written names a descriptor. */
void pieces_add_fd(struct pieces *p, int fd);
/* Returns how many spaces to append to the next piece, which has len bytes so far. */
size_t pieces_padding(const struct pieces *p, size_t len);
/* Adds a piece of the new snapshot, with the descriptors that were added since the previous piece.
 * With key 0 it will not be reused. */
void pieces_add(struct pieces *p, uint64_t key, size_t start, size_t len);

/* Makes the new snapshot, whose text is in the file fd, the last one. Does not take over fd.
 * Returns false, and clears the cache, if the snapshot must be written again: a reused piece names
 * a descriptor whose number new text names too, so it may be another descriptor by now. */
bool pieces_commit(struct pieces *p, int fd);
/* Returns true if a piece that the last snapshot reused names the descriptor. */
bool pieces_reuse_fd(const struct pieces *p, int fd);

#endif
