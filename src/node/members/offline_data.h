/* Works on the directories of a stopped node. We can read its state, and we can
 * write the directories for a member of a new cluster.
 *
 * To get the state, we load the newest committed snapshot, and apply the log up
 * to the last entry that is known to be committed. After a crash, the commit
 * index on disk may be out of date, so later entries can contain acknowledged
 * writes. The caller chooses whether to apply those too.
 *
 * Unlike src/node/storage/persist.h, we never change anything while reading. We
 * do not repair a torn write at the end of the log, or mark the directories as
 * used. */

#ifndef SRC_NODE_MEMBERS_OFFLINE_DATA_H
#define SRC_NODE_MEMBERS_OFFLINE_DATA_H

#include "src/node/storage/persist.h"

/* How much offline_salvage was unable to recover. */
struct offline_loss {
    /* Number of log entries that were lost. If the end of the log is damaged
     * too, there may have been more, and is_exact is false. */
    uint64_t n_entries;
    bool is_exact;
    /* Number of records that we skipped, because we could not tell whether they
     * are a commit index or a damaged entry. */
    uint64_t n_ambiguous;
};

struct offline_node {
    struct raftnode *rn; /* temporary node that has applied the log; owned */
    uint64_t term;
    uint64_t last_term; /* term of the last log entry, or 0 if there is none */
    uint64_t n_uncommitted; /* number of entries after the last committed one */
    struct offline_loss loss; /* only set by offline_salvage */
};

/* Load a stopped node's state into `machine`, and take ownership of `machine`.
 * If `is_whole` is set, we also apply entries that are not known to be
 * committed, and a log whose end is lost counts as damaged. Problems with
 * individual files are logged to `lg`.
 *
 * On failure, `em` has a message for the operator, and the result is:
 *   ERR_WAL_NOT_FOUND  there is no log in `wal_dir`
 *   ERR_LOCKED         a node is running there
 *   ERR_DAMAGED        the log is damaged, or no usable snapshot is left
 *   ERR_INVALID        the node has no committed entry
 *   -errno             from the file system */
MUST_CHECK int offline_replay(struct vfs *fs, const struct logger *lg,
                              const char *wal_dir, const char *snap_dir,
                              bool is_whole, struct machine machine,
                              struct offline_node *out, struct errmsg *em);

/* Like offline_replay, but for damaged files. We load the newest readable
 * snapshot, and apply all entries after it up to the first gap (wal/salvage.h).
 * Returns ERR_DAMAGED if nothing can be recovered. */
MUST_CHECK int offline_salvage(struct vfs *fs, const char *wal_dir,
                               const char *snap_dir, struct machine machine,
                               struct offline_node *out, struct errmsg *em);
void offline_release(struct offline_node *n);

/* Move the members out of the node. The caller must call roster_release. */
struct roster offline_take_roster(struct offline_node *n);

bool offline_has_data(struct vfs *fs, const char *wal_dir,
                      const char *snap_dir);

/* Write `snap` to disk, and then an empty log in `term` that continues from it.
 * If `snap` is NULL, we only write the log. `disk` must have no worker threads.
 *
 * When passing a snapshot, the caller must first write NOTE_RESTORED, and also
 * NOTE_RECOVERING if the directories have old data
 * (src/node/storage/note_files.h). This keeps a node from starting with a
 * half-written state. */
MUST_CHECK int offline_write(struct persist *disk,
                             const struct raft_snapshot *snap,
                             const struct snapshot_content *content,
                             uint64_t term, struct errmsg *em);

#endif /* SRC_NODE_MEMBERS_OFFLINE_DATA_H */
