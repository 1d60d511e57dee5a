/*
 * probe: connects from the master to one given worker over its real listener, to see whether it
 * accepts or answers. Connections from a source address in 127.98/16 are steered to that worker's
 * seat (lib/reuseport/steer.h). A probe needs no DNS, makes no blocking call, and reads at most the status
 * line.
 *
 * On a shared socket, acceptor.h makes the connection of an HTTP check, and shared.h tests whether a worker accepts.
 *
 * With `ready = exec:` and `probe = exec:` a program asks the worker instead (program.h).
 *
 * If the workers use the shared epoll set, a neighbour accepts the connection when a ready worker
 * is busy.
 */
#ifndef BROOD_BALANCE_PROBE_H
#define BROOD_BALANCE_PROBE_H

#include <stdbool.h>
#include <stdint.h>

struct loop;
struct action;
struct proc;

/* Performs ACTION_PROBE. The core gets EVENT_PROBED later and once; after PROBE_NONE it gets
 * none. */
void probe_begin(struct loop *l, const struct action *a);
/* Ends the probe of a process that has ended. */
void probe_end(struct proc *p);

/* For `brood probe`: one request to the worker in a slot. */
struct probe_result {
	bool ok; /* the worker answered in HTTP */
	int status; /* HTTP status, 0 = no answer in HTTP */
	char line[256]; /* status line, or why there is none; escaped */
	uint64_t connect_us, answer_us; /* since the probe began; 0 = did not happen */
};
typedef void (*probe_fn)(void *arg, const struct probe_result *result);
struct probe;
/* Sends one request to the worker in a slot. path NULL stands for the path of the app's health
 * probe, or "/" if it has none; timeout_ms 0 for the app's probe_timeout. Calls fn once, later,
 * unless probe_cancel() is called; the probe is freed after fn returns. Returns NULL if the request
 * can't be sent, because there is no such slot, no worker in it or no steered listener; *ret_error
 * is then a negative errno and *ret_text says why. */
struct probe *probe_start(struct loop *l, const char *app, unsigned slot, const char *path,
    uint64_t timeout_ms, probe_fn fn, void *arg, int *ret_error, const char **ret_text);
void probe_cancel(struct probe *p);

#endif
