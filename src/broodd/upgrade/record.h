/*
 * record: all that a master leaves to another one, as one JSON document: its options, configurations, open
 * sockets, apps, workers, clients and counters. Descriptors are in it as numbers, which they have in the other
 * master, too.
 *
 * From the first release that writes it, every later one has to read it: members are added, and none
 * changes its meaning. A record of each release is kept in tests/records.
 */
#ifndef BROOD_MASTER_RECORD_H
#define BROOD_MASTER_RECORD_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#define RECORD_VERSION   1
#define RECORD_ACCEPTED  "takes over" /* what `broodd --check-record` says to a good one */
#define RECORD_BYTES_MAX ((size_t)512 << 20)

struct conf;
struct err;
struct loop;

enum record_kind {
	RECORD_PASSED, /* the program of this process is replaced at once */
	RECORD_KEPT, /* another process may need it later, if this one is killed: without what changes all the
	              * time, such as clients and bytes that are under way */
};

/* Returns a new reference, or NULL without memory. */
json_t *record_save(struct loop *l, enum record_kind kind);
/* Returns true if the master that wrote the record was killed. record may be NULL. */
bool record_is_of_killed(const json_t *record);
/* Returns a file in memory that contains the record, or a negative errno. */
int record_write(const json_t *record);
/* Reads the record from a file, from its beginning. Returns 0 with a new reference, or a negative errno with a
 * text. */
int record_read(int fd, json_t **ret, struct err *e);
/* Checks a record as a whole, as far as that is possible without its descriptors. Returns 0, or a negative errno
 * with a text. */
int record_check(const json_t *record, struct err *e);
/* Returns 0 with a reference to one of the configurations of a record, or a negative errno with a text. */
int record_load_conf(const json_t *record, const json_t *index, struct conf **ret, struct err *e);

#endif
