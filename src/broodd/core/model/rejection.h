/*
 * rejection: lists of code that has failed or was rolled back, and the test that keeps anything automatic
 * from starting it. The core applies the test to its apps (rollback.h), and a boot to the saved ones.
 *
 * Code that is on any list of the project is rejected for every app, with two exceptions. An app
 * may start the code that it is already serving. An app that has never served may start code that
 * another app is serving.
 */
#ifndef BROOD_CORE_REJECTION_H
#define BROOD_CORE_REJECTION_H

#include <stdint.h>

#define REJECTED_MAX 4 /* per list */

/* Why code was rejected. If lists disagree, the higher value wins. */
enum rejection { REJECTION_NONE, REJECTION_FAILED, REJECTION_ROLLED_BACK };

/* Newest first. All zero is empty. */
struct rejections {
	uint64_t code[REJECTED_MAX]; /* as in struct release_id; 0 = none */
	bool has_failed[REJECTED_MAX]; /* false = it was rolled back */
};

enum rejection rejections_find(const struct rejections *list, uint64_t code);
/* Puts the code first, which may push out the oldest. REJECTION_NONE removes it. Code 0 is ignored. */
void rejections_set(struct rejections *list, uint64_t code, enum rejection why);
/* Adds all of `from`, as the newest entries. */
void rejections_merge(struct rejections *list, const struct rejections *from);

/* Set the first two members, pass each list of the project to rejection_test_add(), and read `result`. */
struct rejection_test {
	uint64_t code;
	const uint64_t *own; /* the code that the app serves; NULL if it has never served */
	bool is_exempt;
	enum rejection result;
};

/* `served` is the code that the list's app is serving, or 0. */
void rejection_test_add(struct rejection_test *t, const struct rejections *list, uint64_t served);

#endif
