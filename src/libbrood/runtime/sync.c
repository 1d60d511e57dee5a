/*
 * sync: mutexes and wait groups. Each is a channel under another type, so waiting, cancellation and
 * use across threads work exactly as they do for channels.
 *
 * A mutex has room for one value, and is locked while it holds one. A wait group is closed while its
 * count is 0, which ends every receive.
 */
#include <errno.h>

#include "brood.h"
#include "runtime/chan.h"

struct brood_mutex *
brood_mutex_new(void)
{
	return (struct brood_mutex *)brood_chan_new(1);
}

int
brood_mutex_lock(struct brood_mutex *mutex)
{
	return brood_chan_send((struct brood_chan *)mutex, NULL);
}

int
brood_mutex_unlock(struct brood_mutex *mutex)
{
	struct brood_case take = {.chan = (struct brood_chan *)mutex, .op = BROOD_RECV};

	return brood_select(&take, 1, 0) == 0 ? 0 : -EPERM;
}

void
brood_mutex_free(struct brood_mutex *mutex)
{
	brood_chan_free((struct brood_chan *)mutex);
}

struct brood_group *
brood_group_new(void)
{
	struct brood_chan *ch = brood_chan_new(0);

	if (ch != NULL)
		brood_chan_close(ch);
	return (struct brood_group *)ch;
}

int
brood_group_add(struct brood_group *group, int n)
{
	return chan_add_to_counter((struct brood_chan *)group, n);
}

int
brood_group_done(struct brood_group *group)
{
	return brood_group_add(group, -1);
}

int
brood_group_wait(struct brood_group *group)
{
	int r = brood_chan_recv((struct brood_chan *)group, NULL);

	return r == -EPIPE ? 0 : r;
}

void
brood_group_free(struct brood_group *group)
{
	brood_chan_free((struct brood_chan *)group);
}
