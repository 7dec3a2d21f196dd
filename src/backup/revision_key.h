/* Describes the entries in etcd's "key" bucket, for bolt_load.c and
 * bolt_save.c. See etcd_database.h for the format. Private to src/backup. */

#ifndef SRC_BACKUP_REVISION_KEY_H
#define SRC_BACKUP_REVISION_KEY_H

#include "proto/pb_table.h"
#include "src/base/endian.h"

/* Maps etcd's message KeyValue to struct kv_pair. */
extern const struct pb_member bolt_pair_members[];

/* Length of a database key. A deletion has one extra byte, the marker 't'. */
#define REVISION_KEY 17
#define DELETION_KEY (REVISION_KEY + 1)

/* Encode the database key for the n-th change in a revision, counting from
 * 0. */
static inline void put_revision(uint8_t p[REVISION_KEY], uint64_t revision,
                                uint64_t n)
{
    put_be(p, revision, 8);
    p[8] = '_';
    put_be(p + 9, n, 8);
}

#endif /* SRC_BACKUP_REVISION_KEY_H */
