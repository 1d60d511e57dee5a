/*
 * Answers questions about operations.
 */
#include "broodd/core/model/opstate.h"

bool
deploy_has_step(const struct op *op)
{
	while (op && op->step.stage == STAGE_NONE)
		op = op->next;
	return op != NULL;
}
