/* Implements persist_write, which appends to raft's log. It is used by both the
 * node and libetcdraft. The new records may stay in memory until the caller
 * syncs the log. persist.h explains the order in which we write them. */

#include "src/node/storage/persist.h"
#include "wal/wal.h"

int persist_write(const struct raftnode_write *w, struct wal *wal,
                  struct snapshotter *s, struct errmsg *em)
{
    int rc = 0;

    ASSERT(w->snapshot == nullptr || w->marker == nullptr);
    if (w->snapshot != nullptr) {
        rc = snapshotter_save(s, w->snapshot, em);
        rc = rc < 0 ? rc : wal_save_snapshot(wal, w->snapshot, em);
    }
    if (rc == 0) {
        rc = wal_save(wal, &w->hard_state, w->entries, w->n_entries, em);
    }
    return rc < 0 || w->marker == nullptr
               ? rc
               : wal_save_snapshot(wal, w->marker, em);
}
