/*
 * historyfile: keeps the history (history.h) in NAME.history, beside the saved instance. A child process
 * writes it, and no reply waits for that. A master in the foreground has a file only under a service
 * manager. One in the background has it once its instance is saved, so a first start that fails leaves
 * nothing behind.
 */
#ifndef BROOD_BROODD_HISTORYFILE_H
#define BROOD_BROODD_HISTORYFILE_H

#include <jansson.h>

struct historyfile;
struct loop;
struct str;

/* Appends the whole text of the file. */
typedef void (*historyfile_text_fn)(const struct loop *l, struct str *out);

/* Returns NULL if the master has no file, or if memory is short. All other functions accept NULL. */
struct historyfile *historyfile_new(struct loop *l, historyfile_text_fn add_text);
/* Writes the text a last time, blocking, and frees f. */
void historyfile_free(struct historyfile *f);
/* Returns the entries as historytext_parse() does, or NULL if there are none. Blocks, and logs damage. */
json_t *historyfile_read(struct historyfile *f);
/* Schedules a write. After a failure, the next call tries again. */
void historyfile_touch(struct historyfile *f);
/* Returns true if the file has the text of the last historyfile_touch(). */
bool historyfile_is_current(const struct historyfile *f);

#endif
