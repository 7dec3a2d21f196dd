/* State of the storage of one node. Private to persist_open.c and persist.c. */

#ifndef SRC_NODE_STORAGE_PERSIST_STATE_H
#define SRC_NODE_STORAGE_PERSIST_STATE_H

#include "snap/snapshotter.h"
#include "src/base/bounds.h"
#include "src/base/pace.h"
#include "src/node/storage/owner.h"
#include "src/node/storage/persist.h"
#include "wal/wal.h"

/* State of the worker for the log. Only the thread of the node uses this state.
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
    uint64_t bytes; /* upper bound of the size of the entries in the log */
    /* Results. */
    int rc;
    struct errmsg em;
    bool is_short;    /* as wal_is_short */
    uint64_t sync_ns; /* duration of the sync */
    bool is_missing;  /* the log is missing, so nothing was written */
};

/* A job that writes, checks or deletes snapshot files. Until it is done, only
 * the worker for snapshots may access this struct. */
struct snapshot_job {
    raftnode_written_cb *done; /* NULL if there is no job */
    void *arg;
    const struct raft_snapshot *snap;     /* snapshot of this job; borrowed */
    struct snapshot_content content;      /* content to save */
    struct entry_id kept[SNAPSHOTS_KEPT]; /* snapshots to keep */
    struct wal_released *released; /* segments to delete, owned; or NULL */
    size_t n_kept;                 /* used elements of `kept` */
    bool drops_broken;             /* also delete the copies of damaged files */
    bool is_short;                 /* argument of volume_measure */
    uint64_t logged;               /* persist.logged when the job began */
    /* Results. */
    struct volume_use use;
    int rc;
    bool fatal;
    struct errmsg em;
    uint64_t took_ns; /* duration of writing the snapshot */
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
    bool was_new; /* persist_open has found no data in the log */
    struct sync_times syncs;
    uint64_t seen_ns; /* when the log was last found at its path */
    bool is_missing;  /* the worker has not found the log at its path */
    bool is_gone;     /* the log is missing; the operator was warned */

    struct raftnode_worker snapshot_worker;
    struct snapshot_job snapshot_job;
    struct pacer pace;         /* paces snapshot_job */
    struct owner owner;        /* used by the worker for snapshots */
    uint64_t snapshot_seen_ns; /* when the snapshot file was last found */
    bool deletion_waits;       /* old files are deleted after check_log() */
    struct snapshotter snapshotter;
    uint64_t n_files; /* number of calls of persist_new_file */
    /* Log segments that could not be deleted, or NULL. persist_close releases
     * them when no worker uses the WAL any more. */
    struct wal_released *undeleted;

    struct volume volume;
    uint64_t segment_bytes; /* size of a segment on a large volume */
    uint64_t logged;        /* sum of log_job.bytes */
    uint64_t checked_at;    /* `logged` at the last periodic measurement */
    bool is_short; /* the log has failed to grow since the last measurement */
    int n_loans;   /* number of backups that hold space */
    uint64_t lent_until_ns; /* the space of ended loans is free from then on */
    uint64_t room; /* volume_room at the last measurement without loans */
};

/* Measure the volume, and delete the files for which it has no space. Runs
 * during the start, without the workers. Implements wal_options.make_room. */
void persist_make_room(void *persist);

#endif /* SRC_NODE_STORAGE_PERSIST_STATE_H */
