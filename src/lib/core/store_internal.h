/* The private state of a store (store.h). It is shared by store.c, save.c and
 * their tests. */

#ifndef SRC_LIB_CORE_STORE_INTERNAL_H
#define SRC_LIB_CORE_STORE_INTERNAL_H

#include "snap/snapshotter.h"
#include "src/base/bounds.h"
#include "src/lib/core/store.h"
#include "src/os/vfs.h"
#include "src/raft/memory_storage.h"
#include "wal/wal.h"

struct raft_store {
    struct memory_storage log; /* in-memory copy of the log, for raft to read */
    const struct raft_storage_ops *memory_ops;
    /* A copy of *memory_ops in which store.c overrides initial_state and
     * snapshot. */
    struct raft_storage_ops log_ops;
    const struct logger *lg;
    struct vfs *fs;
    char *wal_dir;  /* owned */
    char *snap_dir; /* owned */
    struct wal *wal;
    struct snapshotter snapshotter;
    uint64_t snapshot_entries;
    bool is_new;
    bool is_starting; /* a node has started, and nothing was saved since */
    /* Set if raft has asked for a snapshot, but we had none that lists the
     * current members. */
    bool needs_snapshot;
    struct hard_state written; /* the last hard state that we wrote to disk */
    /* Index of the last configuration change that we wrote to disk. */
    uint64_t change_index;
};

/* Open a store like raft_store_open, but in the file system `fs`, which must
 * outlive the store. */
MUST_CHECK int raft_store_open_on(struct vfs *fs,
                                  const struct raft_store_options *o,
                                  struct raft_store **out, struct errmsg *em);

/* Update st->written and st->change_index after a hard state and entries were
 * written to disk. Pass an empty `hs` if the hard state has not changed. */
void store_record_written(struct raft_store *st, const struct hard_state *hs,
                          struct raft_entry *const *entries, size_t n);

#endif /* SRC_LIB_CORE_STORE_INTERNAL_H */
