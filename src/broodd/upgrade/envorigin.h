/*
 * envorigin: saves which environment files an app has, and which variables came from them. The printed
 * text of a configuration has only the values.
 *
 * The member "env_files" of a saved configuration has an object for each app with such files:
 *
 *   {"web": {"env_file": PATH, "dotenv": [PATH, ...], "env_file_at": 0, "from_files": "110"}}
 *
 * env_file_at counts the dotenv files before env_file. from_files has a digit for each variable of
 * the printed text, which is 1 if a file has set it.
 */
#ifndef BROOD_UPGRADE_ENVORIGIN_H
#define BROOD_UPGRADE_ENVORIGIN_H

#include <jansson.h>
#include <stddef.h>

struct conf;
struct conf_app;

/* Returns that member for these apps, or NULL without memory. */
json_t *envorigin_save(const struct conf_app *const *apps, size_t len);
/* Completes the apps of conf, which was just parsed from its printed text. saved may be NULL. Returns 0
 * or -ENOMEM. */
int envorigin_load(const json_t *saved, struct conf *conf);

#endif
