/* Declarations shared by the files of this folder and their tests. */

#ifndef SRC_LIB_CORE_STORE_INTERNAL_H
#define SRC_LIB_CORE_STORE_INTERNAL_H

#include "snap/snapshotter.h"
#include "src/base/bounds.h"
#include "src/lib/core/store.h"
#include "src/os/vfs.h"
#include "src/raft/memory_storage.h"
#include "wal/wal.h"

struct raft_store {
    struct memory_storage log; /* log in memory, from which raft reads */
    const struct raft_storage_ops *memory_ops;
    /* Like *memory_ops, but with initial_state and snapshot from store.c. */
    struct raft_storage_ops log_ops;
    const struct logger *lg;
    struct vfs *fs;
    char *wal_dir;  /* owned */
    char *snap_dir; /* owned */
    struct wal *wal;
    struct snapshotter snapshotter;
    uint64_t snapshot_entries;
    bool is_new;
    bool is_starting; /* this process has not saved anything yet */
    /* No stored snapshot lists the current members, and raft needs one. */
    bool needs_snapshot;
    struct hard_state written; /* last hard state in the log on disk */
    /* Index of the last configuration change in the log on disk. */
    uint64_t change_index;
};

/* Open a store like raft_store_open, but in the file system `fs`, which must
 * outlive the store. */
MUST_CHECK int raft_store_open_on(struct vfs *fs,
                                  const struct raft_store_options *o,
                                  struct raft_store **out, struct errmsg *em);

/* Record that this hard state and these entries are in the log on disk. An
 * empty hard state means that it has not changed. */
void store_record_written(struct raft_store *st, const struct hard_state *hs,
                          struct raft_entry *const *entries, size_t n);

#endif /* SRC_LIB_CORE_STORE_INTERNAL_H */
