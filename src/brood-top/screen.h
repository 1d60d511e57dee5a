/*
 * screen: draws the lines of `brood top` and reads its keys.
 */
#ifndef BROOD_TOP_SCREEN_H
#define BROOD_TOP_SCREEN_H

#include "brood-top/details.h"
#include "brood-top/model.h"

enum screen_wish {
	WISH_NONE, /* the time is over, or the window has another size */
	WISH_QUIT,
	WISH_DRAW, /* the same figures in another way */
	WISH_LOGS, /* of the selected line */
	WISH_RELOAD,
	WISH_RESTART,
};

struct screen {
	size_t selected, first; /* rows: with the cursor, at the top */
	bool types; /* the filter is being typed */
	bool shows_help; /* until the next key */
	enum screen_wish asked; /* waits for y; WISH_NONE = nothing does */
	uint64_t chosen_app; /* a hash of the app that the user has selected; 0 = none */
	int chosen_slot;
};

/* Begins and ends the use of the terminal. Returns false if it can't be used. */
bool screen_open(void);
void screen_close(void);
/* Finds the selection among new rows, which may be in another order. Until the user selects a row, it is
 * the first one in trouble. Returns it, or NULL if there are no rows. */
const struct top_row *screen_select(struct screen *s, const struct top_model *m);
void screen_draw(struct screen *s, const struct top_model *m, const struct top_details *d);
/* Waits for a key for ms milliseconds at most, and changes order, filter and selection. */
enum screen_wish screen_read(struct screen *s, struct top_model *m, int ms);

#endif
