/* Stores a node's write-ahead log (WAL) and its snapshot files, behind one
 * interface.
 *
 * persist_open selects the snapshot to start from, and checks that no data is
 * missing. After that, the node uses struct raftnode_storage (raftnode.h),
 * whose functions report their results through callbacks.
 *
 * A snapshot file is valid only if the log has a record for it, called the
 * marker. One write of the log has up to five steps, in this order:
 *
 *   1. Remove small files that are no longer needed (note_files.h).
 *   2. Write the file of a snapshot from the leader, sync it, and write its
 *      marker.
 *   3. Write entries and the HardState.
 *   4. Write the marker of this node's own snapshot, whose file is already
 *      synced.
 *   5. Sync the log.
 *
 * We write a file before its marker, because we could not start from a marker
 * without a file [etcd #12691]. We write the marker for our own snapshot after
 * the entries, because a marker beyond the last entry would replace the log
 * (wal/replay.h).
 *
 * A second after a write, we record in the log's sync mark how far the log is
 * synced and committed (wal/sync_mark.h). One record covers all writes of that
 * second, and no write waits for it. The same job saves how far the logs of the
 * other members have got (peer_positions.h).
 *
 * Three workers do the slow operations, so that the event loop does not wait
 * for the disk. One writes the log, and one its sync mark. The third saves our
 * snapshots and deletes old files.
 *
 * Counterpart: etcd server/storage/storage.go; contrib/raftexample raft.go,
 * openWAL, replayWAL, saveSnap. */

#ifndef SRC_NODE_STORAGE_PERSIST_H
#define SRC_NODE_STORAGE_PERSIST_H

#include "proto/raftpb.h"
#include "src/base/err.h"
#include "src/node/raftnode.h"

struct logger;
struct persist; /* opaque */
struct vfs;
struct wal;

struct persist_options {
    struct vfs *fs;          /* borrowed */
    const struct logger *lg; /* borrowed */
    struct advisor advisor;  /* optional; advice for operators */
    const char *wal_dir;
    const char *snap_dir;
    uint64_t id; /* id of the member; 0 if not known */
    /* The same value as transport_options.cluster_id. If it is 0, we accept
     * data from any cluster. */
    uint64_t cluster_id;
    /* Highest feature level that the node accepts (proto/cluster_identity.h),
     * or 0 if unknown. */
    uint64_t level;
    /* Set this if the caller is going to replace the data. We then skip the
     * checks that it is complete. */
    bool replaces_data;
    /* With replaces_data, the approximate size of the new snapshot, or 0. It
     * saves us from encoding the snapshot twice, first only to measure it. */
    uint64_t new_snapshot_bytes;
    uint64_t segment_bytes;        /* 0 selects the default of the WAL */
    uint64_t spare_bytes;          /* memory limit for reading the log */
    struct raftnode_worker worker; /* writes the WAL */
    struct raftnode_worker snapshot_worker; /* saves and deletes snapshots */
    struct raftnode_worker
        sync_mark_worker; /* writes the sync mark of the WAL */
    /* A monotonic clock, which the workers also call. If it is NULL, all times
     * are 0. */
    uint64_t (*now_ns)(void);
    /* After a slow sync, we move log writes off the event loop for a while. We
     * make an exception for a write with a single entry, because a second
     * thread would gain nothing there. The exception applies if the last sync
     * was quick, and no recent sync took longer than this limit. The risk is
     * that reads have to wait if the disk is slow again. */
    uint64_t lone_sync_ns;
    void (*sleep_ms)(unsigned ms); /* optional; throttles snapshot_worker */
    struct node_observer observer; /* optional; for measurements */
    /* Optional. If this is set, we load the snapshot into
     * raftnode_recovered.image while we verify its checksum. */
    struct machine_loader loader;
};

/* Open the log and the snapshots. If there are none, create a log. The caller
 * frees *out with persist_close. *found is the state on disk, which the caller
 * frees with raftnode_recovered_release.
 *
 * Errors (`em` is the complete line for the operator):
 *   ERR_LOCKED   another process uses the log
 *   ERR_INVALID  the data belongs to another member or cluster (dir_owner.h),
 *                or a restore or recovery was interrupted (note_files.h)
 *   ERR_DAMAGED  the data is damaged or incomplete (docs/guarantees.md); the
 *                log is unchanged, but damaged snapshot files may be renamed to
 *                NAME.broken
 *   -errno       from the file system */
MUST_CHECK int persist_open(const struct persist_options *o,
                            struct persist **out,
                            struct raftnode_recovered *found,
                            struct errmsg *em);

/* Return the callbacks through which a raftnode uses this storage. They are
 * valid until persist_close. */
struct raftnode_storage persist_seam(struct persist *st);

/* Return whether the snapshot directory contains files. Also returns true if
 * the directory cannot be read. */
bool persist_is_used(struct vfs *fs, const char *snap_dir);

/* Clean up after an interrupted restore, which may have left a snapshot newer
 * than `id`. If so, we delete all snapshots except `id`, and sync the
 * directory. We only do this if persist_open found an empty log. No job may be
 * in progress. */
MUST_CHECK int persist_drop_later(struct persist *st, struct entry_id id,
                                  struct errmsg *em);

/* Write the content of `w` to disk: the snapshot, the entries and the
 * HardState. Also write the log record that makes a snapshot file valid. The
 * caller must sync the log afterwards. */
MUST_CHECK int persist_write(const struct raftnode_write *w, struct wal *wal,
                             struct snapshotter *s, struct errmsg *em);

/* Return a temporary file for receiving a snapshot of `len` bytes. The caller
 * owns the file. */
struct raft_file *persist_new_file(struct persist *st, uint64_t len);

/* Sync and close the log, and free `st`. Returns the result of the sync. No job
 * may be in progress. Does nothing if `st` is NULL. */
int persist_close(struct persist *st, struct errmsg *em);

#endif /* SRC_NODE_STORAGE_PERSIST_H */
