/*
 * actionlist: keeps the list of actions usable when memory runs out.
 *
 * Room for an ordinary step's actions is reserved before the step begins. If a larger step cannot
 * get more memory, it drops notes and transitions to make room for the actions that matter. If that
 * is not enough, the action is lost. spawn_request() then tries again later, a lost signal is
 * followed by the next one at its deadline, and a reply waits for a later step (oprequest.c). The
 * list's last entries are reserved for the reply to the current event, and for ACTION_EXIT.
 */
#include "broodd/core/model/actionlist.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/array.h"
#include "lib/util/mem.h"
#include "broodd/core/model/cluster.h"

#define KEPT_ACTIONS 2 /* the answer to the event, and ACTION_EXIT */

int
action_list_reserve(struct action_list *list, size_t n)
{
	return ARRAY_RESERVE(list->items, list->cap, list->len + n);
}

void
action_list_done(struct action_list *list)
{
	mem_free(list->items);
	memset(list, 0, sizeof(*list));
}

/* Removes the newest action that is only informational. Returns false if there is none. */
static bool
forget_news(struct action_list *list)
{
	for (size_t i = list->len; i-- > 0;) {
		if (list->items[i].kind != ACTION_NOTE && list->items[i].kind != ACTION_TRANSITION)
			continue;
		list->len--;
		memmove(
		    &list->items[i], &list->items[i + 1], (list->len - i) * sizeof(*list->items));
		return true;
	}
	return false;
}

/* Returns true if n actions can be added. */
static bool
make_room(struct action_list *list, size_t n)
{
	while (action_list_reserve(list, n) != 0)
		if (!forget_news(list))
			return false;
	return true;
}

bool
action_has_room(struct core *c)
{
	return make_room(c->out, 1 + KEPT_ACTIONS);
}

static struct action lost; /* a dummy for callers to fill in if there is no room */

bool
action_is_lost(const struct action *act)
{
	return act == &lost;
}

struct action *
action_push(struct core *c, enum action_kind kind)
{
	struct action *act = &lost;
	bool is_kept = kind == ACTION_REPLY || kind == ACTION_EXIT;

	if (is_kept ? make_room(c->out, 1) : action_has_room(c))
		act = &c->out->items[c->out->len++];
	memset(act, 0, sizeof(*act));
	act->kind = kind;
	act->slot = -1;
	return act;
}

struct action *
action_push_app(struct app *a, enum action_kind kind)
{
	struct action *act = action_push(a->core, kind);

	app_touch(a);
	memcpy(act->app, a->name, sizeof(act->app));
	act->generation = a->generation ? a->generation->number : 0;
	return act;
}

struct action *
action_push_slot(struct slot *s, enum action_kind kind)
{
	struct action *act = action_push_app(s->app, kind);

	act->slot = (int)s->index;
	act->generation = s->generation ? s->generation->number : 0;
	return act;
}

struct action *
action_push_worker(struct worker *w, enum action_kind kind)
{
	struct action *act = action_push_slot(w->slot, kind);

	if (w->slot->spare)
		act->slot = (int)w->number; /* a newer spare may have changed the place's index */
	act->worker = w->id;
	act->pid = w->pid;
	act->seat = w->seat;
	act->generation = w->generation->number;
	act->launch = w->generation->launch;
	return act;
}

static void fill_note(struct action *act, enum note_kind kind, bool bad, const char *fmt,
    va_list ap) __attribute__((format(printf, 4, 0)));

static void
fill_note(struct action *act, enum note_kind kind, bool bad, const char *fmt, va_list ap)
{
	act->note.kind = kind;
	act->note.bad = bad;
	(void)vsnprintf(act->text, sizeof(act->text), fmt, ap);
}

/* Returns the generation that the app is moving to, if the note is about that, or else NULL. */
static const struct generation *
generation_of_note(const struct app *a, enum note_kind kind)
{
	if (kind >= NOTE_ROLLOUT_STARTED && kind <= NOTE_ROLLOUT_HELD)
		return a->rollout.to;
	if (kind >= NOTE_RELEASE_STARTED && kind <= NOTE_RELEASE_FAILED)
		return a->release.of;
	return kind == NOTE_DEPLOY_FAILED && a->ops ? a->ops->target : NULL;
}

void
note_app(struct app *a, enum note_kind kind, bool bad, const char *fmt, ...)
{
	const struct generation *g = generation_of_note(a, kind);
	struct action *act = action_push_app(a, ACTION_NOTE);
	va_list ap;

	act->launch = g ? g->launch : NULL;
	va_start(ap, fmt);
	fill_note(act, kind, bad, fmt, ap);
	va_end(ap);
}

void
note_slot(struct slot *s, enum note_kind kind, bool bad, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fill_note(action_push_slot(s, ACTION_NOTE), kind, bad, fmt, ap);
	va_end(ap);
}

void
note_worker(struct worker *w, enum note_kind kind, bool bad, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fill_note(action_push_worker(w, ACTION_NOTE), kind, bad, fmt, ap);
	va_end(ap);
}

void
note_set_code(struct core *c, enum note_code code)
{
	/* If the note was lost, make_room() has also removed all earlier ones. */
	if (c->out->len > 0 && c->out->items[c->out->len - 1].kind == ACTION_NOTE)
		c->out->items[c->out->len - 1].code = code;
}

void
text_set(char dst[ACTION_TEXT_MAX], const char *src)
{
	/* src may overlap dst. */
	size_t len = strnlen(src, ACTION_TEXT_MAX - 1);

	memmove(dst, src, len);
	dst[len] = '\0';
}

void
text_format(char dst[ACTION_TEXT_MAX], const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(dst, ACTION_TEXT_MAX, fmt, ap);
	va_end(ap);
}
