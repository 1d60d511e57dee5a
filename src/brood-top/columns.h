/*
 * columns: which columns of `brood top` fit into a window, and what each shows of a row. Knows no terminal.
 */
#ifndef BROOD_TOP_COLUMNS_H
#define BROOD_TOP_COLUMNS_H

#include <stddef.h>

#include "brood-top/model.h"

/* From left to right. */
enum column {
	COLUMN_NAME,
	COLUMN_STATE,
	COLUMN_READY, /* of a worker: its pid */
	COLUMN_CPU,
	COLUMN_MEMORY,
	COLUMN_HEAP,
	COLUMN_REQUESTS,
	COLUMN_ERRORS,
	COLUMN_P50, /* response times, of an app only */
	COLUMN_P95,
	COLUMN_P99,
	COLUMN_CONNECTIONS,
	COLUMN_NEW_CONNECTIONS,
	COLUMN_QUEUE,
	COLUMN_LAG,
	COLUMN_RESTARTS,
	COLUMN_UPTIME,
	COLUMN_MAX
};

/* The width of each column, 0 for one that does not fit. Empty columns are left out first, then those that
 * matter least. */
struct columns {
	int width[COLUMN_MAX];
};

/* room: the width of the window. */
void columns_choose(struct columns *c, const struct top_model *m, int room);
const char *column_title(enum column column, bool by_worker);
/* Writes what the column shows of r; "" if r has no such figure. */
void column_write(enum column column, const struct top_row *r, char *buf, size_t size);

#endif
