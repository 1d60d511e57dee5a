/*
 * Decides what a migration is, and what its failure means.
 */
#include "broodd/core/migration.h"

#include "broodd/core/cluster.h"
#include "broodd/core/evidence.h"
#include "broodd/core/order.h"

static bool
has_shown_service(const struct app *a)
{
	return a->kind == KIND_SHARES || a->kind == KIND_BINDS ||
	       (a->slots_len > 0 && (a->slots[0]->evidence & EVIDENCE_REPORT));
}

bool
migration_fits(const struct app *a, const struct conf_app *conf)
{
	return conf_app_runs_once(conf) && !(a && has_shown_service(a));
}

bool
app_is_migration(const struct app *a)
{
	return a->generation && migration_fits(a, a->generation->conf) && order_has_follower(a);
}
