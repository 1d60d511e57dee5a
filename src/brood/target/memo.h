/*
 * memo: what brood remembers about the apps that came from a PM2 or supervisord file. It is stored as one JSON
 * object in the instance's text (lib/conf/conftext.h), and only this module knows its members.
 */
#ifndef BROOD_TARGET_MEMO_H
#define BROOD_TARGET_MEMO_H

#include <jansson.h>
#include <stddef.h>

/* One app's view of the stored object, from which it borrows. memo_read() gives "" for a missing text. */
struct memo {
	size_t apps; /* how many share the object; memo_add() ignores it */
	const char *spelling; /* the app's name as the file spells it */
	const char *group; /* under supervisord */
	const char *env; /* the last --env NAME */
	const char *digest; /* a hash of the file whose notes the user has seen */

	bool is_supervisord; /* for this block */
	const char *source; /* the absolute path of the file */
	const char *program; /* its [program:NAME], which may have become several apps */
	json_t *processes; /* their names, by slot; NULL up to 0.8.0 */
	json_int_t startsecs; /* negative unless that is written and brood.ready is not */
	bool lacks_startsecs; /* up to 0.9.0, it was not stored */

	bool is_background; /* for this block: a supervisord program that has a master of its own */
	json_int_t hash; /* of the settings of its whole group */
	json_int_t priority; /* its place in the stop order */
	const char *directory, *lineage; /* see direct/origin.h */
	json_t *environment; /* likewise; an array of NAME=VALUE */

	bool is_for_pm2; /* for this block: `brood pm2` sees the app */
	json_int_t home; /* roster_hash_home() of its PM2_HOME */
	const char *script; /* an absolute path */
	json_t *assigned; /* its keys are the variables that the commands set; NULL up to 0.5.0 */
	bool is_mode_noted; /* a note has said why exec_mode is not honored */
	json_t *flags; /* the one-app file that `pm2 start SCRIPT` made, or NULL */
};

/* Returns a new reference to the object in an instance's text, or NULL. */
json_t *memo_parse(const char *text);
/* stored may be NULL. With "" as the app, only what all apps share is set. */
struct memo memo_read(const json_t *stored, const char *app);
/* Adds an app to a new object. Its texts may be NULL. The last app decides what they all share. */
void memo_add(json_t *stored, const char *app, const struct memo *m);

#endif
