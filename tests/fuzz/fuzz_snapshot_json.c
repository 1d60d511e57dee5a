/*
 * fuzz_snapshot_json: the description of an app, as another master left it. A core can take whatever is accepted, and
 * says whether its invariants hold.
 */
#include <jansson.h>
#include <stdint.h>

#include "lib/util/err.h"
#include "broodd/core/cluster.h"
#include "broodd/upgrade/snapshot_json.h"
#include "fakecluster.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct fake_cluster before; /* for its configuration */

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *saved = json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL);
	struct inherited_app x;
	struct err e;

	if (!before.core) {
		fake_cluster_init(&before);
		fake_cluster_add(&before, "web", 1);
	}
	if (json_is_object(saved) && snapshot_json_load_app(saved, &x, &e) == 0) {
		const struct core_target target = {
		    .conf = &before.conf[0], .workers = 1, .inherited = &x};

		(void)inherited_try(&target, 1, 1000000000);
		inherited_done(&x);
	}
	json_decref(saved);
	return 0;
}
