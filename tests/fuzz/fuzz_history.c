/*
 * fuzz_history: any bytes as a history file. The entries keep the promises of historytext.h, and come
 * back unchanged after they have been written again.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/proto/historytext.h"
#include "lib/proto/msg.h"
#include "lib/util/str.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(what)                                                        \
	do {                                                                 \
		if (!(what)) {                                               \
			(void)fprintf(stderr, "does not hold: %s\n", #what); \
			abort();                                             \
		}                                                            \
	} while (0)

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned damaged;
	json_t *entries = historytext_parse((const char *)data, size, &damaged), *again;
	struct str text = {0};
	json_int_t last_id = 0;

	REQUIRE(entries && json_array_size(entries) <= HISTORY_ENTRIES_MAX);
	for (size_t i = 0; i < json_array_size(entries); i++) {
		json_t *entry = json_array_get(entries, i);
		json_int_t id = json_integer_value(json_object_get(entry, "id"));

		REQUIRE(id > last_id && id <= HISTORY_ID_MAX);
		last_id = id;
		historytext_abandon(entry);
		REQUIRE(json_is_string(json_object_get(entry, "outcome")));
		rpc_add_value(&text, entry);
		str_add_char(&text, '\n');
	}
	again = historytext_parse(str_text(&text), text.len, &damaged);
	REQUIRE(damaged == 0 && json_equal(entries, again));
	json_decref(again);
	json_decref(entries);
	str_free(&text);
	return 0;
}
