/*
 * screen: see the header. All text of masters and programs is escaped before it reaches ncurses.
 */
#include "brood-top/screen.h"

#include <ctype.h>
#include <ncurses.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/str.h"
#include "lib/client/term.h"
#include "lib/client/usage.h"
#include "brood-top/columns.h"

#define HEAD_LINES 3
#define FOOT_LINES 1
#define KEY_ESCAPE 27

static const short colours[TINT_MAX] = {
    [TINT_GOOD] = COLOR_GREEN, [TINT_WARN] = COLOR_YELLOW, [TINT_BAD] = COLOR_RED};

bool
screen_open(void)
{
	SCREEN *s = newterm(NULL, stdout, stdin);

	if (!s)
		return false;
	(void)cbreak();
	(void)noecho();
	(void)keypad(stdscr, TRUE);
	(void)curs_set(0);
	(void)set_escdelay(50);
	if (has_colors()) {
		(void)start_color();
		(void)use_default_colors();
		for (int i = 1; i < TINT_MAX; i++)
			if (colours[i])
				(void)init_pair((short)i, colours[i], -1);
	}
	return true;
}

void
screen_close(void)
{
	(void)endwin();
}

static attr_t
look_of(const char *state)
{
	enum tint tint = term_state_tint(state);

	if (tint == TINT_DIM)
		return A_DIM;
	return tint == TINT_NONE || tint == TINT_BOLD ? A_NORMAL : (attr_t)COLOR_PAIR(tint);
}

static void put(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* Prints up to the edge of the window: ncurses would go on in the next line. */
static void
put(const char *fmt, ...)
{
	int room = COLS - getcurx(stdscr) - 1;
	char text[256];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (room > 0)
		(void)addnstr(text, room);
}

/* Names are on the left of their column, figures on the right. */
static void
put_cell(int width, bool is_name, const char *text)
{
	struct str cut = {0};

	term_add_cut(&cut, text, (size_t)width);
	put(is_name ? "%-*s " : "%*s ", width, str_text(&cut));
	str_free(&cut);
}

static void
put_row(const struct columns *c, const struct top_row *r)
{
	char text[160];

	for (int i = 0; i < COLUMN_MAX; i++) {
		if (c->width[i] == 0)
			continue;
		column_write((enum column)i, r, text, sizeof(text));
		if (i == COLUMN_STATE)
			(void)attron(look_of(r->state));
		put_cell(c->width[i], i <= COLUMN_STATE, text);
		if (i == COLUMN_STATE)
			(void)attroff(look_of(r->state));
	}
}

static void
draw_head(const struct top_model *m, const struct columns *c)
{
	char memory[32];

	(void)attron(A_BOLD);
	(void)move(0, 0);
	put("brood top");
	(void)attroff(A_BOLD);
	put("  %u app%s, CPU %.0f %%, memory %s", m->apps, m->apps == 1 ? "" : "s", m->cpu,
	    m->memory_bytes > 0 ? usage_memory_text(m->memory_bytes, memory) : "0");
	if (m->in_trouble > 0) {
		(void)attron(COLOR_PAIR(TINT_BAD) | A_BOLD);
		put("  %u in trouble: ", m->in_trouble);
		put_cell(COLS, true, str_text(&m->troubled));
		(void)attroff(COLOR_PAIR(TINT_BAD) | A_BOLD);
	}
	(void)move(1, 0);
	put("by %s", top_order_to_string(m->order));
	if (m->filter[0])
		put(", names with \"%s\"", m->filter);
	if (m->note.len > 0)
		put("  %s", str_text(&m->note));
	(void)attron(A_REVERSE);
	(void)move(2, 0);
	for (int i = 0; i < COLUMN_MAX; i++)
		if (c->width[i] > 0)
			put_cell(c->width[i], i <= COLUMN_STATE,
			    column_title((enum column)i, m->by_worker));
	(void)clrtoeol();
	(void)attroff(A_REVERSE);
}

void
screen_draw(struct screen *s, const struct top_model *m)
{
	size_t room =
	    LINES > HEAD_LINES + FOOT_LINES ? (size_t)(LINES - HEAD_LINES - FOOT_LINES) : 1;
	struct columns c;

	if (s->selected >= m->len)
		s->selected = m->len > 0 ? m->len - 1 : 0;
	if (s->selected < s->first)
		s->first = s->selected;
	if (s->selected >= s->first + room)
		s->first = s->selected - room + 1;
	(void)erase();
	columns_choose(&c, m, COLS);
	draw_head(m, &c);
	for (size_t i = s->first; i < m->len && i < s->first + room; i++) {
		(void)move(HEAD_LINES + (int)(i - s->first), 0);
		if (i == s->selected)
			(void)attron(A_REVERSE);
		put_row(&c, &m->rows[i]);
		if (i == s->selected)
			(void)attroff(A_REVERSE);
	}
	if (m->len == 0) {
		(void)move(HEAD_LINES, 0);
		put("%s", m->filter[0] ? "no app matches the filter" : "no apps are running");
	}
	(void)move(LINES - 1, 0);
	if (s->question[0])
		put("%s", s->question);
	else if (s->types)
		put("/%s_  (Enter: done, Esc: all)", m->filter);
	else
		put("q quit  c m n r s sort  w workers  / filter  l logs  R restart");
	(void)refresh();
}

/* Returns true if the key belongs to the filter. */
static bool
type_filter(struct screen *s, struct top_model *m, int key)
{
	size_t len = strlen(m->filter);

	if (!s->types)
		return false;
	if (key == '\n' || key == KEY_ENTER) {
		s->types = false;
	} else if (key == KEY_ESCAPE) {
		s->types = false;
		m->filter[0] = '\0';
	} else if (key == KEY_BACKSPACE || key == 127 || key == '\b') {
		if (len > 0)
			m->filter[len - 1] = '\0';
	} else if (key < 256 && isgraph(key) && len + 1 < sizeof(m->filter)) {
		m->filter[len] = (char)key;
		m->filter[len + 1] = '\0';
	}
	return true;
}

static void
ask_for_restart(struct screen *s, const struct top_model *m)
{
	if (s->selected < m->len)
		(void)snprintf(
		    s->question, sizeof(s->question), "Restart %s? y/n", m->rows[s->selected].app);
}

/* Returns false if the key has no meaning. */
static bool
take_key(struct screen *s, struct top_model *m, int key)
{
	static const char sorts[TOP_ORDER_MAX + 1] = "cmnrs";
	const char *sort = key > 0 && key < 128 ? strchr(sorts, key) : NULL;

	if (sort) {
		m->order = (enum top_order)(sort - sorts);
		return true;
	}
	switch (key) {
	case KEY_UP:
	case 'k':
		s->selected -= s->selected > 0;
		return true;
	case KEY_DOWN:
	case 'j':
		s->selected++;
		return true;
	case KEY_HOME:
		s->selected = 0;
		return true;
	case 'w':
		m->by_worker = !m->by_worker;
		return true;
	case '/':
		s->types = true;
		m->filter[0] = '\0';
		return true;
	case KEY_ESCAPE:
		m->filter[0] = '\0';
		return true;
	case 'R':
		ask_for_restart(s, m);
		return true;
	default:
		return false;
	}
}

/* Reading from a terminal that is gone returns at once, again and again. */
static bool
terminal_is_gone(void)
{
	struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};

	return poll(&p, 1, 0) > 0 && (p.revents & (POLLHUP | POLLERR | POLLNVAL)) != 0;
}

enum screen_wish
screen_read(struct screen *s, struct top_model *m, int ms)
{
	int key;

	timeout(ms);
	key = getch();
	if (key == ERR || key == KEY_RESIZE)
		return terminal_is_gone() ? WISH_QUIT : WISH_NONE;
	if (s->question[0]) {
		s->question[0] = '\0';
		return key == 'y' || key == 'Y' ? WISH_RESTART : WISH_DRAW;
	}
	if (type_filter(s, m, key))
		return WISH_DRAW;
	if (key == 'q' || key == 'Q')
		return WISH_QUIT;
	if ((key == 'l' || key == '\n' || key == KEY_ENTER) && s->selected < m->len)
		return WISH_LOGS;
	return take_key(s, m, key) ? WISH_DRAW : WISH_NONE;
}
