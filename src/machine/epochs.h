/* Gives access to the store's lineage, which records the recent leaders and how
 * many writes each of them accepted (proto/lineage.h). Callers use it to
 * compare two stores, or pass it on to a new cluster. */

#ifndef SRC_MACHINE_EPOCHS_H
#define SRC_MACHINE_EPOCHS_H

#include "proto/lineage.h"

struct kvstore;
struct raftnode;

/* Return the lineage up to the last applied entry. The pointer is valid until
 * the node applies another entry. */
const struct lineage *machine_lineage(const struct raftnode *rn);

/* Count the log entries that are not applied yet and may be client writes. This
 * reads every unapplied entry. */
uint64_t machine_count_unapplied_writes(const struct raftnode *rn);

/* Return whether the store shows any sign that a client has written to it. */
bool machine_store_has_data(const struct kvstore *store);

#endif /* SRC_MACHINE_EPOCHS_H */
