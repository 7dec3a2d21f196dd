/* Defines struct persist, the state of a node's storage. Only the files in this
 * folder may include it. */

#ifndef SRC_NODE_STORAGE_PERSIST_STATE_H
#define SRC_NODE_STORAGE_PERSIST_STATE_H

#include "snap/snapshotter.h"
#include "src/base/bounds.h"
#include "src/base/io_pacer.h"
#include "src/node/storage/dir_owner.h"
#include "src/node/storage/persist.h"
#include "src/node/storage/peer_positions.h"
#include "wal/wal.h"
#include "wal/sync_mark.h"

/* What the log worker is doing. Only the node's thread reads or changes this.
 *
 *   LOG_IDLE     -> LOG_WRITING   a write was submitted
 *   LOG_WRITING  -> LOG_IDLE      the write is finished, or the log is missing
 *   LOG_IDLE     -> LOG_CHECKING  a tick checks whether the log is missing
 *   LOG_CHECKING -> LOG_IDLE      the result is known
 *   LOG_CHECKING -> LOG_WRITING   the result is known, and a write has waited
 */
enum log_state {
    LOG_IDLE,
    LOG_WRITING,
    LOG_CHECKING,
};

/* A write of the log. In state LOG_WRITING, only the worker may access this
 * struct. */
struct log_job {
    const struct raftnode_write *write; /* borrowed; NULL if there is none */
    raftnode_written_cb *done;
    void *arg;
    uint64_t bytes; /* the entries take at most this much space on disk */
    /* Results. */
    int rc;
    struct errmsg em;
    bool is_short;    /* the log could not allocate space ahead */
    uint64_t sync_ns; /* duration of the sync */
    bool is_missing;  /* the log is missing, so nothing was written */
};

/* A job that writes, checks or deletes snapshot files. While it runs, only the
 * snapshot worker may access this struct. */
struct snapshot_job {
    raftnode_written_cb *done; /* NULL if there is no job */
    void *arg;
    const struct raft_snapshot *snap;     /* snapshot of this job; borrowed */
    struct snapshot_content content;      /* content to save */
    struct entry_id kept[SNAPSHOTS_KEPT]; /* snapshots to keep */
    struct wal_released *released; /* segments to delete, owned; or NULL */
    size_t n_kept;                 /* number of elements used in `kept` */
    bool drops_broken;             /* also delete *.broken files */
    bool is_short;                 /* the log has failed to grow */
    uint64_t logged;               /* persist.logged when the job began */
    /* Results. */
    struct volume_use use;
    int rc;
    bool fatal;
    struct errmsg em;
    uint64_t took_ns; /* duration of writing the snapshot */
};

/* A write of the log's sync mark, and of the other members' positions if they
 * have changed. While it runs, the sync mark worker reads the inputs, and sets
 * the results. */
struct sync_mark_job {
    bool is_running;
    struct sync_mark sync_mark;
    bool has_positions;
    struct hello_peers positions;
    /* Results. */
    int rc;
    struct errmsg em;
};

struct persist {
    const struct logger *lg;
    struct advisor advisor;
    struct node_observer observer;
    uint64_t (*now_ns)(void); /* if NULL, all times are 0 */
    uint64_t lone_sync_ns;    /* see persist_options */

    struct raftnode_worker worker; /* writes and checks the log */
    enum log_state state;
    struct log_job job;
    struct wal *wal;
    bool was_new; /* persist_open found an empty log */
    struct sync_times syncs;
    uint64_t seen_ns; /* when the log was last found at its path */
    bool is_missing;  /* result of the worker's last check_log() */
    bool is_gone;     /* we have warned that the log is missing */

    struct raftnode_worker sync_mark_worker;
    struct sync_mark_job sync_mark_job;
    /* A copy of wal_sync_mark after the last write, because the log worker may
     * be using the WAL when we need it. */
    struct sync_mark sync_mark;
    bool is_sync_mark_behind;     /* `sync_mark` has yet to be written */
    uint64_t sync_mark_behind_ns; /* since when that is so */
    bool has_sync_mark_failed;    /* we have warned that it cannot be written */
    struct hello_peers positions;
    bool are_positions_behind; /* `positions` have yet to be written */

    struct raftnode_worker snapshot_worker;
    struct snapshot_job snapshot_job;
    uint64_t new_snapshot_bytes; /* see persist_options */
    struct pacer pace;           /* throttles snapshot_job */
    struct owner owner;          /* only the snapshot worker uses this */
    uint64_t snapshot_seen_ns;   /* when the snapshot file was last found */
    bool deletion_waits;         /* delete old files when check_log() is done */
    struct snapshotter snapshotter;
    uint64_t n_files; /* counts the calls of persist_new_file */
    /* Log segments that could not be deleted, or NULL. persist_close releases
     * them when no worker uses the WAL any more. */
    struct wal_released *undeleted;

    struct volume volume;
    uint64_t segment_bytes; /* segment size if there is plenty of space */
    uint64_t logged;        /* total bytes of entries written so far */
    uint64_t checked_at;    /* `logged` when we last checked the disk */
    bool is_short; /* the log has failed to grow since the last measurement */
    int n_space_holders; /* number of backups that occupy spare disk space */
    /* Until this time, a backup that has ended may still occupy disk space. */
    uint64_t held_until_ns;
    /* The result of volume_room when we last measured with no backup occupying
     * space. */
    uint64_t room;
};

/* Measure the disk, and delete old snapshots and log segments if space is
 * short. This runs during startup, without the workers, and serves as
 * wal_options.make_room. */
void persist_make_room(void *persist);

#endif /* SRC_NODE_STORAGE_PERSIST_STATE_H */
