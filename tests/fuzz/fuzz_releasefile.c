/*
 * fuzz_releasefile: any bytes as the file NAME.releases. It is refused with a reason, or each of its
 * releases is whole and keeps its identity when it is saved again.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "broodd/launch/release.h"
#include "broodd/releases/releasefile.h"
#include "lib/conf/conf.h"
#include "lib/proto/fields.h"
#include "lib/util/err.h"
#include "lib/util/str.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
require(bool holds, const char *what)
{
	if (holds)
		return;
	(void)fprintf(stderr, "does not hold: %s\n", what);
	abort();
}

static void
check_kept(const struct kept_release *kept)
{
	json_t *saved = release_save(kept->release);
	struct release *again;

	fields_restore_texts(saved);
	again = release_load(saved, kept->conf->apps[0]);
	require(again && again->root && again->base, "a saved release loads");
	require(again->id.number == kept->release->id.number, "it is the same release");
	release_unref(again);
	json_decref(saved);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str text = {0};
	struct recalled all;
	struct err e = {0};

	str_add_n(&text, (const char *)data, size);
	if (releasefile_parse(str_text(&text), &all, &e) < 0)
		require(e.text[0] != '\0' && all.len == 0, "a refusal has a reason");
	for (size_t i = 0; i < all.len; i++) {
		check_kept(&all.apps[i].served);
		if (all.apps[i].previous.conf)
			check_kept(&all.apps[i].previous);
	}
	recalled_done(&all);
	str_free(&text);
	return 0;
}
