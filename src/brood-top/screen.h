/*
 * screen: draws the lines of `brood top` and reads its keys.
 */
#ifndef BROOD_TOP_SCREEN_H
#define BROOD_TOP_SCREEN_H

#include <stdbool.h>

#include "brood-top/model.h"

enum screen_wish {
	WISH_NONE, /* the time is over, or the window has another size */
	WISH_QUIT,
	WISH_DRAW, /* the same figures in another way */
	WISH_LOGS, /* of the selected line */
	WISH_RESTART,
};

struct screen {
	size_t selected, first; /* rows: with the cursor, at the top */
	bool types; /* the filter is being typed */
	char question[160]; /* waits for y; "" = none */
};

/* Begins and ends the use of the terminal. Returns false if it can't be used. */
bool screen_open(void);
void screen_close(void);
void screen_draw(struct screen *s, const struct top_model *m);
/* Waits for a key for ms milliseconds at most, and changes order, filter and selection. */
enum screen_wish screen_read(struct screen *s, struct top_model *m, int ms);

#endif
