/*
 * members: one table for each struct of model/, with a row for every member. The tables are all that
 * a snapshot knows about the structs: saving, loading and restoring each loop over them.
 *
 * The names are part of the snapshot format. Rows may be added, but a name never changes its meaning. A
 * member that a snapshot lacks is restored as zero. The simulator fails if a member has no row.
 */
#ifndef BROOD_CORE_MEMBERS_H
#define BROOD_CORE_MEMBERS_H

#include <stddef.h>
#include <stdint.h>

enum member_kind {
	MEMBER_BOOL,
	MEMBER_INT,
	MEMBER_UINT, /* up to 32 bits, or an enum */
	MEMBER_STATE, /* a boolean: whether an enum has one of a set of values */
	MEMBER_WIDE, /* 64 bits, signed or not */
	MEMBER_TEXT, /* an array of char */
	MEMBER_TIMER, /* struct timer */
	MEMBER_GENERATION, /* struct generation *, which holds a reference */
	MEMBER_ADDRESSES, /* struct addresses */
	MEMBER_BUDGET, /* struct boot_budget */
	MEMBER_HISTORY, /* HISTORY_LEN of struct history_entry */
	MEMBER_REBUILT, /* not in the snapshot: derived from the rest, or supplied by the new master */
};

struct member {
	const char *name;
	enum member_kind kind;
	size_t offset, size;
	/* MEMBER_UINT: the largest valid value. MEMBER_STATE: a bit for each value in the set. "true"
	 * restores the lowest of them, unless a later row for the same member is also true. */
	uint64_t max;
};

struct member_table {
	const char *type; /* "struct app" */
	size_t size; /* of that struct */
	const struct member *rows;
	size_t len;
};

extern const struct member_table core_members, app_members, generation_members, op_members,
    slot_members, worker_members;

#endif
