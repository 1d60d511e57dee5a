/*
 * handles: counts the close callbacks of one object.
 */
#include "broodd/output/handles.h"

#include <stdlib.h>
#include <uv.h>

struct closing {
	void (*destroy)(void *owner);
	void *owner;
	size_t left;
};

static void
on_closed(uv_handle_t *handle)
{
	struct closing *c = handle->data;

	if (!c || --c->left > 0)
		return;
	c->destroy(c->owner);
	free(c);
}

void
handles_close(void (*destroy)(void *owner), void *owner, void *const *handles, size_t len)
{
	/* Tests make mem_alloc() fail, and expect no leak. */
	struct closing *c = malloc(sizeof(*c));

	if (c)
		*c = (struct closing){.destroy = destroy, .owner = owner};
	for (size_t i = 0; i < len; i++) {
		uv_handle_t *handle = handles[i];

		if (!handle)
			continue;
		if (c)
			c->left++;
		handle->data = c;
		uv_close(handle, on_closed);
	}
	if (c && c->left == 0) {
		destroy(owner);
		free(c);
	}
}
