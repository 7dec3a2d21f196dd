/* The budget for the disk: what the log and the snapshots may take of their
 * volume.
 *
 * The room of a node is the free space of the volume plus the size of its own
 * files. So it shrinks when other programs fill the volume, and grows when they
 * free it. The room is divided like this:
 *
 *   1/3   the newest snapshot. This limits keys and history, like --max-data
 *   1/3   the next snapshot, while it is written or received
 *   1/4   the log
 *   1/12  not planned, because the history is cut only after it has grown
 *
 * If the snapshots are small, an older one is kept too, in case the newest one
 * is damaged.
 *
 * A backup may borrow what the node does not need soon. Its file has no name,
 * so it looks like one of another program. But a backup ends when the space
 * gets scarce (volume_spare), so the room does not shrink during a loan.
 *
 * These files act on the plan:
 *
 *   persist.c            measures the volume, and deletes old files
 *   snapshot_due.c       takes a snapshot before the log is too long
 *   flow.c               delays new entries while the log is too long
 *   write.c              repeats a write of the log that did not fit
 *   src/machine/space.c  announces the limit to the other members, and refuses
 *                        writes */

#ifndef SRC_NODE_STORAGE_VOLUME_H
#define SRC_NODE_STORAGE_VOLUME_H

#include "src/base/bounds.h"

struct logger;
struct vfs;

#define LARGE_SNAPSHOT_BYTES (256 * MiB) /* members take turns with these */

/* The result of a measurement. Sizes are in bytes. */
struct volume_use {
    bool is_known; /* otherwise nothing is limited */
    bool is_split; /* the log and the snapshots are on different volumes */
    bool has_failed_snapshot; /* the last snapshot did not fit */
    uint64_t log_free;        /* free space on the volume of the log */
    uint64_t snapshot_free;   /* free space on the volume of the snapshots */
    uint64_t log;             /* all segments of the log */
    uint64_t snapshots;       /* all snapshot files, even unfinished ones */
    uint64_t newest;          /* the newest snapshot */
    uint64_t lent; /* what backups may hold; counts as room, but is not free */
};

/* Sizes are in bytes, and are UINT64_MAX if there is no limit. */
struct volume_plan {
    uint64_t max_data;      /* limit of keys and history together */
    uint64_t log_max;       /* limit of all segments together */
    uint64_t log_between;   /* growth of the log between two snapshots */
    uint64_t segment_bytes; /* size after which the next segment begins */
    size_t n_snapshots;     /* number of snapshots to keep */
    /* There is no space for the next snapshot, or for more of the log. */
    bool is_full;
};

struct volume {
    struct volume_use use;
    struct volume_plan plan;
    /* Number of valid snapshots whose files may still exist. */
    size_t n_snapshots;
};

/* The budget of a storage without limits. */
extern const struct volume volume_unlimited;

/* Return the room on the volume of the snapshots. */
uint64_t volume_room(const struct volume_use *use);

/* Divide the room. `segment_bytes` is the size of a segment on a large volume.
 * Does no I/O. */
struct volume_plan volume_plan(const struct volume_use *use,
                               uint64_t segment_bytes);

/* Return the space beside the snapshots that the node does not need soon, if
 * its next snapshots have `state` bytes. */
uint64_t volume_spare(const struct volume *v, uint64_t state);

/* Measure the volumes and the files in the two directories. If `is_short` is
 * set, the log has just failed to grow. Its volume then counts as full whatever
 * the file system reports, because a quota may be the cause. */
struct volume_use volume_measure(struct vfs *fs, const char *wal_dir,
                                 const char *snap_dir, bool is_short);

/* Delete the copies of damaged files in `dir`, which only serve to examine the
 * damage. */
void volume_drop_broken(struct vfs *fs, const char *dir,
                        const struct logger *lg);

#endif /* SRC_NODE_STORAGE_VOLUME_H */
