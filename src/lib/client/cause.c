/*
 * cause: takes each cause from its field, and from the message only if the master is too old to send the
 * field.
 */
#include "lib/client/cause.h"

#include <stdio.h>
#include <string.h>

#include "lib/client/member.h"

/* Takes the slot that a message begins with, as in "web.2: exit 1". */
static void
read_slot(const char *message, char ret[CAUSE_SLOT_SIZE])
{
	size_t len = strcspn(message, ": ");
	const char *dot = memrchr(message, '.', len);

	if (dot && dot > message && dot + 1 < message + len && message[len] == ':' &&
	    len < CAUSE_SLOT_SIZE && dot + 1 + strspn(dot + 1, "0123456789") == message + len)
		(void)snprintf(ret, CAUSE_SLOT_SIZE, "%.*s", (int)len, message);
}

void
cause_find_slot(const json_t *error, char ret[CAUSE_SLOT_SIZE])
{
	const json_t *data = json_object_get(error, "data");

	*ret = '\0';
	if (!json_object_get(data, "app"))
		read_slot(text_of(error, "message"), ret);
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

	return field ? json_is_true(field)
	             : strstr(text_of(obituary, "reason"), "max_memory") != NULL;
}
