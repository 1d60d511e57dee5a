/*
 * fuzz_recording: whatever a worker sends, the CLI gets only messages with an event, and saves no more than it got.
 */
#include <stdint.h>
#include <stdlib.h>

#include "brood/commands/recording.h"
#include "lib/client/member.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct recording r = RECORDING_INIT;
	json_t *message;

	if (recording_create_file(&r, "/dev/null") < 0)
		abort();
	str_add_n(&r.unread, (const char *)data, size);
	while (recording_next(&r, 0, &message) == 0) {
		if (!*text_of(message, "event"))
			abort();
		json_decref(message);
	}
	if (r.bytes + r.unread.len > size)
		abort();
	recording_done(&r);
	return 0;
}
