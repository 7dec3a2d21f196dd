/* The entries of etcd's bucket "key". etcd_database.h has the format. Private
 * to src/backup. */

#ifndef SRC_BACKUP_REVISION_KEY_H
#define SRC_BACKUP_REVISION_KEY_H

#include "proto/pb_table.h"
#include "src/base/endian.h"

/* Maps etcd's message KeyValue to struct kv_pair. */
extern const struct pb_member bolt_pair_members[];

/* Lengths of the keys of a write and of a deletion. */
#define REVISION_KEY 17
#define DELETION_KEY (REVISION_KEY + 1)

/* Write the key of change `n` of a revision. The first change is 0. */
static inline void put_revision(uint8_t p[REVISION_KEY], uint64_t revision,
                                uint64_t n)
{
    put_be(p, revision, 8);
    p[8] = '_';
    put_be(p + 9, n, 8);
}

#endif /* SRC_BACKUP_REVISION_KEY_H */
