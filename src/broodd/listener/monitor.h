/*
 * monitor: makes a listening socket listen again when a worker has shut it down. All processes that
 * have the socket share its state, so shutdown() in one worker stops it for all (R8). A private
 * epoll set that reports only hang-ups watches every TCP listener of the master.
 *
 * A UNIX socket can never listen again. The monitor deletes its file instead, so that new workers
 * get a new socket (broodd/restore.h).
 */
#ifndef BROOD_LISTENER_MONITOR_H
#define BROOD_LISTENER_MONITOR_H

struct loop;
struct err;
struct listener;

int monitor_init(struct loop *l, struct err *e);
/* monitor_add() watches all sockets of ls; call it again when ls has grown. `app` is the app whose
 * workers have it. Call monitor_remove() before the sockets are closed: workers may still hold
 * them, and a closed socket would stay in the epoll set and go on reporting (R12). */
void monitor_add(struct loop *l, struct listener *ls, const char *app);
void monitor_remove(struct loop *l, struct listener *ls);
/* For a steered listener: moves the accept queue of ls->fds[i] to the readers with queue_flush(), without reporting that as
 * a worker's shutdown(). New connections must already be steered elsewhere. This changes the order
 * of the group, so the listener is steered again. Needs ebpf_can_migrate() or queue_can_migrate(), and
 * nobody may accept from that socket meanwhile (lib/linux/freeze.h). Returns 0 or a negative errno. */
int monitor_flush(struct loop *l, struct listener *ls, unsigned i, const int *readers,
    unsigned readers_len);
void monitor_done(struct loop *l);

#endif
