/* The lineage of the node's store, for those who compare it with another one or
 * hand it on to a new cluster. proto/lineage.h explains what it is. */

#ifndef SRC_MACHINE_EPOCHS_H
#define SRC_MACHINE_EPOCHS_H

#include "proto/lineage.h"

struct kvstore;
struct raftnode;

/* Return the lineage up to the last applied entry. Borrowed until the node
 * applies another one. */
const struct lineage *machine_lineage(const struct raftnode *rn);

/* Return how many entries of the log are not applied yet, and may be writes of
 * clients. This reads all those entries. */
uint64_t machine_count_unapplied_writes(const struct raftnode *rn);

/* Return whether a client has ever written to the store, as far as its content
 * shows. */
bool machine_store_has_data(const struct kvstore *store);

#endif /* SRC_MACHINE_EPOCHS_H */
