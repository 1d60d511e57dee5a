/*
 * procfile: splits a Procfile into its lines of the form "name: command".
 *
 *	for (struct procfile_line l = procfile_lines_of(text); procfile_next(&l);)
 *		use(l.name, l.command);
 */
#ifndef BROOD_LIB_FORMAT_PROCFILE_H
#define BROOD_LIB_FORMAT_PROCFILE_H

#define PROCFILE_PORT_FIRST 5000 /* as in foreman */
#define PROCFILE_PORT_STEP  100 /* from one line to the next */

struct procfile_line {
	char *name; /* NULL if the line does not begin with one */
	char *command; /* "" if the line is not valid */
	unsigned number; /* where it begins, from 1 */
	bool is_joined; /* it continued after a backslash, which foreman does not support */
	char *rest;
	unsigned lines_read;
};

/* The text is cut up in place, and names and commands point into it. It may be NULL. */
struct procfile_line procfile_lines_of(char *text);
/* Advances to the next line that is neither empty nor a comment. Returns false if there is none. */
bool procfile_next(struct procfile_line *l);

#endif
