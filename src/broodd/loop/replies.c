/*
 * replies: see the header.
 */
#include "broodd/loop/replies.h"

#include "lib/util/hash.h"
#include "lib/util/mem.h"
#include "broodd/loop/loop.h"

struct expected_reply {
	request_id request;
	reply_fn fn;
	void *arg;
	UT_hash_handle hh;
};

static struct expected_reply *
find(const struct loop *l, request_id request)
{
	struct expected_reply *r;

	HASH_FIND(hh, l->replies, &request, sizeof(request), r);
	return r;
}

static void
drop(struct loop *l, struct expected_reply *r)
{
	HASH_DEL(l->replies, r);
	mem_free(r);
}

request_id
replies_expect(struct loop *l, reply_fn fn, void *arg)
{
	struct expected_reply *r = mem_calloc(1, sizeof(*r));

	if (!r)
		return 0;
	r->request = loop_next_request(l);
	r->fn = fn;
	r->arg = arg;
	HASH_ADD(hh, l->replies, request, sizeof(r->request), r);
	if (r->hh.tbl)
		return r->request;
	mem_free(r);
	return 0;
}

void
replies_forget(struct loop *l, request_id request)
{
	struct expected_reply *r = request != 0 ? find(l, request) : NULL;

	if (r)
		drop(l, r);
}

void
replies_deliver(struct loop *l, const struct action *reply)
{
	struct expected_reply *r = find(l, reply->reply.request);
	reply_fn fn = r ? r->fn : NULL;
	void *arg = r ? r->arg : NULL;

	if (!r)
		return;
	/* Free the entry first, because fn may make requests. */
	drop(l, r);
	fn(l, arg, reply);
}

void
replies_done(struct loop *l)
{
	while (l->replies)
		drop(l, l->replies);
}
