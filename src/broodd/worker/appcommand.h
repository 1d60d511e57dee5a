/*
 * appcommand: runs a command that belongs to an app and is no worker, such as that of the key `release`:
 * as the app's user, in its directory, with its environment and without any socket. Its output goes to the
 * app's log, labelled as slot 0 or as its worker's.
 */
#ifndef BROOD_PROCESS_APPCOMMAND_H
#define BROOD_PROCESS_APPCOMMAND_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

struct loop;
struct launch;
struct launch_worker;
struct app_command;
struct obituary;
struct str;

/* Called once, and never by app_command_start(). ok: the command ended with status 0. what says how else
 * it ended: "exit 1", "stopped after 10m". It is valid during the call, in which only
 * app_command_last_words() may still use the command. */
typedef void (*app_command_fn)(void *arg, bool ok, const char *what);

struct app_command_spec {
	struct launch *launch; /* used during app_command_start() only */
	char *const *argv;
	unsigned generation;
	const struct launch_worker *worker; /* that the command is about, or NULL */
	uint64_t timeout_ms; /* then it is told to end */
	app_command_fn on_end;
	void *arg;
};

/* Returns NULL without memory. All other failures are reported by on_end. */
struct app_command *app_command_start(struct loop *l, const struct app_command_spec *spec);
/* Returns a new reference for the snapshot, or NULL if the command has no process. */
json_t *app_command_save(const struct app_command *c);
/* Like app_command_start(), but takes over the command that another master saved in o, with the time it has left.
 * is_child is as in tracked_load(). */
struct app_command *app_command_load(
    struct loop *l, const struct app_command_spec *spec, const json_t *o, bool is_child);
/* Appends up to n of the command's last lines, as output_source_last_words() does. */
void app_command_last_words(const struct app_command *c, size_t n, struct str *out);
/* Sets the last words and the last output of o, as procs_quote_output() does. */
void app_command_quote_output(const struct app_command *c, struct obituary *o);
/* Sends TERM to the command and all processes of its session, and KILL after 5 seconds; with `now` KILL
 * at once. */
void app_command_end(struct app_command *c, bool now);
/* Kills the command; on_end is not called. For the end of the master. */
void app_command_drop(struct app_command *c);

#endif
