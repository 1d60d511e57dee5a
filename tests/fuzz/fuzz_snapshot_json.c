/*
 * fuzz_snapshot_json: the snapshot of a core, as another master left it. A core can take whatever is accepted, and
 * says whether its invariants hold.
 */
#include <jansson.h>
#include <stdint.h>

#include "lib/util/err.h"
#include "broodd/core/model/cluster.h"
#include "broodd/upgrade/snapshot_core.h"
#include "fakecluster.h"

#define NOW_US 1000000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct fake_cluster before; /* for its configuration */

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *record = json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL);
	struct inherited_core x;
	struct err e;

	if (!before.core) {
		fake_cluster_init(&before);
		fake_cluster_add(&before, "web", 1);
	}
	if (snapshot_core_load(record, &x, &e) == 0) {
		for (size_t i = 0; i < x.apps_len; i++)
			for (size_t k = 0; k < x.apps[i].generations_len; k++)
				x.apps[i].generations[k].target =
				    (struct core_target){.conf = &before.conf[0], .workers = 1};
		(void)inherited_try(&x, NOW_US);
		x.is_stale = true;
		(void)inherited_try(&x, NOW_US);
		inherited_done(&x);
	}
	json_decref(record);
	return 0;
}
