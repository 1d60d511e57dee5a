/*
 * upgrade: replaces the program of the master by another version of broodd, while the workers serve. The new
 * program first checks a record of the master as a child. Then the master waits until no operation is under
 * way and every log line is written, and executes the program in its own place. If anything fails before that, the
 * master keeps running as it is.
 */
#ifndef BROOD_MASTER_UPGRADE_H
#define BROOD_MASTER_UPGRADE_H

#include "broodd/core/event.h"

struct err;
struct loop;

/* Begins an upgrade. program: absolute path of a broodd; NULL: the file from which this master was started.
 * A failure is the reply to request; after a success the new master answers the client. Returns 0, or a
 * negative errno with e if nothing has begun. */
int upgrade_begin(struct loop *l, const char *program, request_id request, struct err *e);
/* Ends what is under way, since the master ends. */
void upgrade_done(struct loop *l);

#endif
