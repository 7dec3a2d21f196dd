/* Reads the state of a stopped node from its directories, and writes the
 * directories of a member of a new cluster.
 *
 * The state consists of the newest committed snapshot, and of the log after it
 * up to the last entry that is known to be committed. After a crash, even
 * acknowledged writes can be in later entries, because the last commit index
 * may not be on disk. The caller therefore chooses whether to use these
 * entries, too.
 *
 * Unlike src/node/storage/persist.h, reading does not repair a torn tail, and
 * does not mark the directories as used. */

#ifndef SRC_NODE_MEMBERS_OFFLINE_H
#define SRC_NODE_MEMBERS_OFFLINE_H

#include "src/node/storage/persist.h"

/* What a salvage could not save. */
struct offline_loss {
    /* Number of log entries after the saved state. If the end of the log is
     * damaged, too, there may have been more, and is_exact is false. */
    uint64_t n_entries;
    bool is_exact;
};

struct offline_node {
    struct raftnode *rn; /* has applied the log; see offline_release */
    uint64_t term;
    uint64_t last_term; /* term of the last entry in the log; 0 without one */
    uint64_t n_uncommitted; /* number of entries after the last committed one */
    struct offline_loss loss; /* only set by offline_salvage */
};

/* Read the state into `machine`, which this function takes over. With
 * `is_whole`, all entries of the log are used, not only committed ones.
 * Problems with single files are logged to `lg`.
 *
 * Errors (`em` is a line for the operator):
 *   ERR_WAL_NOT_FOUND  there is no log in `wal_dir`
 *   ERR_LOCKED         a node is running there
 *   ERR_DAMAGED        the log, or each snapshot that it needs, is damaged
 *   ERR_INVALID        the node has no committed entry
 *   -errno             from the file system */
MUST_CHECK int offline_replay(struct vfs *fs, const struct logger *lg,
                              const char *wal_dir, const char *snap_dir,
                              bool is_whole, struct machine machine,
                              struct offline_node *out, struct errmsg *em);

/* Like offline_replay, but for damaged files. The state consists of the newest
 * snapshot that can be read, and of the entries that continue it without a hole
 * (wal/salvage.h). Returns ERR_DAMAGED if there is neither. */
MUST_CHECK int offline_salvage(struct vfs *fs, const char *wal_dir,
                               const char *snap_dir, bool is_whole,
                               struct machine machine, struct offline_node *out,
                               struct errmsg *em);
void offline_release(struct offline_node *n);

/* Move the members out of the node. The caller must call roster_release. */
struct roster offline_take_roster(struct offline_node *n);

bool offline_has_data(struct vfs *fs, const char *wal_dir,
                      const char *snap_dir);

/* Write the snapshot file, unless `snap` is NULL, and then a log that begins
 * after it, in `term`. `disk` must have no workers.
 *
 * For a snapshot, the caller first writes NOTE_RESTORED and, over old data,
 * NOTE_RECOVERING (src/node/storage/notes.h), so that no node starts from half
 * of it.
 */
MUST_CHECK int offline_write(struct persist *disk,
                             const struct raft_snapshot *snap,
                             const struct snapshot_content *content,
                             uint64_t term, struct errmsg *em);

#endif /* SRC_NODE_MEMBERS_OFFLINE_H */
