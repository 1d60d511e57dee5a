/*
 * reason: joins or splits the two fields of a reason.
 */
#include "broodd/api/reason.h"

#include <string.h>

char *
reason_join(char *text)
{
	for (char *at = text; (at = strstr(at, REASON_OUTPUT));)
		*at = ' ';
	return text;
}

char *
reason_drop_output(char *text)
{
	char *at = strstr(text, REASON_OUTPUT);

	if (at)
		*(at > text && at[-1] == ':' ? at - 1 : at) = '\0';
	return text;
}

char *
reason_make_public(char *text)
{
	for (char *at = reason_drop_output(text); (at = strchr(at, '?')); at++) {
		const char *end = at + strcspn(at, " ");

		memmove(at + 1, end, strlen(end) + 1);
	}
	return text;
}

void
reason_convert_old(char *text)
{
	/* These strings are part of released snapshot formats. Do not update them when messages change. */
	static const char *const endings[] = {
	    "exit ", "signal ", "stopped after ", "timed out after ", "killed by "};

	for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++) {
		for (char *at = text; (at = strstr(at, endings[i]));) {
			at += strlen(endings[i]);
			at += strcspn(at, " :");
			if (at[0] == ':' && at[1] == ' ')
				at[1] = REASON_OUTPUT[0];
		}
	}
}
