/*
 * Has the kernel move the accept queue of a stalled or dead worker to the sockets of other workers.
 * This works for any program, but needs CAP_BPF or net.ipv4.tcp_migrate_req.
 */
#ifndef BROOD_BALANCE_MIGRATE_H
#define BROOD_BALANCE_MIGRATE_H

#include "broodd/balance/rescue.h"

extern const struct rescue_method migrate_rescue;

/* Returns true if this machine allows migration. */
bool migrate_is_available(void);

#endif
