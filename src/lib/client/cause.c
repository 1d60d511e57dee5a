/*
 * cause: takes each cause from its field, and from the message only if the master is too old to send the
 * field.
 */
#include "lib/client/cause.h"

#include <stdio.h>

#include "lib/client/member.h"
#include "lib/client/oldmaster.h"

void
cause_find_slot(const json_t *error, char ret[CAUSE_SLOT_SIZE])
{
	const json_t *data = json_object_get(error, "data");
	const char *message = text_of(error, "message");

	if (!json_object_get(data, "app"))
		(void)snprintf(
		    ret, CAUSE_SLOT_SIZE, "%.*s", (int)oldmaster_slot_name_len(message), message);
	else if (json_object_get(data, "slot"))
		(void)snprintf(ret, CAUSE_SLOT_SIZE, "%.48s.%d", text_of(data, "app"),
		    (int)number_of(data, "slot"));
	else
		(void)snprintf(ret, CAUSE_SLOT_SIZE, "%.48s", text_of(data, "app"));
}

bool
cause_is_memory(const json_t *obituary)
{
	const json_t *field = json_object_get(obituary, "at_memory_limit");

	return field ? json_is_true(field) : oldmaster_is_at_memory_limit(obituary);
}
