/*
 * Keeps the lists of rejected code, and decides whether they apply to an app.
 */
#include "broodd/core/model/rejection.h"

enum rejection
rejections_find(const struct rejections *list, uint64_t code)
{
	for (unsigned i = 0; i < REJECTED_MAX && code != 0; i++)
		if (list->code[i] == code)
			return list->has_failed[i] ? REJECTION_FAILED : REJECTION_ROLLED_BACK;
	return REJECTION_NONE;
}

void
rejections_set(struct rejections *list, uint64_t code, enum rejection why)
{
	const struct rejections old = *list;
	unsigned from = 0, to = 0;

	if (code == 0)
		return;
	if (why != REJECTION_NONE) {
		list->code[to] = code;
		list->has_failed[to++] = why == REJECTION_FAILED;
	}
	for (; to < REJECTED_MAX; to++, from++) {
		from += from < REJECTED_MAX && old.code[from] == code;
		list->code[to] = from < REJECTED_MAX ? old.code[from] : 0;
		list->has_failed[to] = from < REJECTED_MAX && old.has_failed[from];
	}
}

void
rejections_merge(struct rejections *list, const struct rejections *from)
{
	for (unsigned i = REJECTED_MAX; i-- > 0;)
		rejections_set(list, from->code[i], rejections_find(from, from->code[i]));
}

void
rejection_test_add(struct rejection_test *t, const struct rejections *list, uint64_t served)
{
	enum rejection why = rejections_find(list, t->code);

	t->is_exempt |= t->code == (t->own ? *t->own : served);
	if (t->is_exempt)
		t->result = REJECTION_NONE;
	else if (why > t->result)
		t->result = why;
}
