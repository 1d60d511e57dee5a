/*
 * releasewarn: neither problem makes an app unhealthy, because it is serving.
 */
#include "lib/client/releasewarn.h"

#include "lib/client/member.h"
#include "lib/format/releasename.h"
#include "lib/util/str.h"

void
release_add_warnings(struct str *out, const json_t *app)
{
	const char *rejected = text_of(app, "rejected_release"),
	           *other = text_of(app, "other_release");

	if (*rejected)
		str_addf(out,
		    "The link points to release %s, which was rejected.\n"
		    "Point it at a good release before the next deploy, reload or restart.\n",
		    release_name(rejected));
	if (*other)
		str_addf(out,
		    "Some workers are running release %s instead of %s.\n"
		    "Deploy a good release to replace them all.\n",
		    release_name(other), release_name(text_of(app, "release")));
}
