/*
 * err: the text of an error while it travels up. Must not log and must not allocate, since it
 * is used where memory has just run out.
 */
#include "lib/util/err.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void
err_clear(struct err *e)
{
	if (e)
		e->text[0] = e->redacted[0] = '\0';
}

int
err_set(struct err *e, int code, const char *fmt, ...)
{
	va_list ap;

	if (!e)
		return code;
	va_start(ap, fmt);
	(void)vsnprintf(e->text, sizeof(e->text), fmt, ap); /* A cut text is still a text. */
	va_end(ap);
	memcpy(e->redacted, e->text, strlen(e->text) + 1);
	return code;
}

/* Turns text, a member of struct err, into LABEL VALUE ": " TEXT, cut to size. */
static void
prepend(char *text, const char *label, const char *value)
{
	char before[ERR_TEXT_MAX];

	memcpy(before, text, sizeof(before));
	if (snprintf(text, ERR_TEXT_MAX, "%s%s%s%s", label, value, *before ? ": " : "", before) < 0)
		*text = '\0';
}

int
err_set_value(struct err *e, int code, const char *label, const char *value, const char *fmt, ...)
{
	char reason[ERR_TEXT_MAX];
	va_list ap;

	if (!e)
		return code;
	va_start(ap, fmt);
	(void)vsnprintf(reason, sizeof(reason), fmt, ap);
	va_end(ap);
	(void)err_set(e, code, "%s", reason);
	prepend(e->text, label, value);
	prepend(e->redacted, label, "...");
	return code;
}

void
err_add_hint(struct err *e, const char *fmt, ...)
{
	va_list ap;
	size_t len;

	if (!e)
		return;
	len = strlen(e->text);
	va_start(ap, fmt);
	(void)vsnprintf(e->text + len, sizeof(e->text) - len, fmt, ap);
	va_end(ap);
}

int
err_wrap(struct err *e, int code, const char *fmt, ...)
{
	char context[ERR_TEXT_MAX];
	va_list ap;

	if (!e)
		return code;
	va_start(ap, fmt);
	(void)vsnprintf(context, sizeof(context), fmt, ap);
	va_end(ap);
	prepend(e->text, context, "");
	prepend(e->redacted, context, "");
	return code;
}
