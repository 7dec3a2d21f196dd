/* Decides how much disk space the log and the snapshots may use.
 *
 * We call the free space on the volume plus the size of our own files our
 * "room". It shrinks when other programs fill the volume, and grows when they
 * free space. We divide it like this:
 *
 *   1/3   the newest snapshot. This limits keys and history, like --max-data
 *   1/3   the next snapshot, while it is written or received
 *   1/4   the log
 *   1/12  a margin, because we only cut the history after it has grown
 *
 * If the snapshots are small, we also keep an older one, in case the newest is
 * damaged.
 *
 * A backup may use space that we do not need soon. Its file has no name, so we
 * cannot tell it from the files of other programs. But a backup gives up when
 * space gets scarce (volume_spare). So while a backup occupies space, we do not
 * let the room shrink, and do not call the volume full.
 *
 * These files act on the plan:
 *
 *   persist.c            measures the volume, and deletes old files
 *   snapshot_due.c       takes a snapshot before the log is too long
 *   flow_control.c       delays new entries while the log is too long
 *   wal_write.c          repeats a write of the log that did not fit
 *   src/machine/quota.c  announces the limit to the other members, and refuses
 *                        writes */

#ifndef SRC_NODE_STORAGE_DISK_BUDGET_H
#define SRC_NODE_STORAGE_DISK_BUDGET_H

#include "src/base/bounds.h"

struct logger;
struct vfs;

/* From this size on, the voters save their snapshots one after another, each in
 * its own slot (snapshot_stagger.h). */
#define LARGE_SNAPSHOT_BYTES (256 * MiB)

/* How the disk was used when we last measured it. Sizes are in bytes. */
struct volume_use {
    bool is_known; /* if false, we could not measure and set no limits */
    bool is_split; /* the log and the snapshots are on different volumes */
    bool has_failed_snapshot; /* the last snapshot did not fit */
    uint64_t log_free;        /* free space on the volume of the log */
    uint64_t snapshot_free;   /* free space on the volume of the snapshots */
    uint64_t log;             /* total size of the log segments */
    uint64_t snapshots;       /* size of all snapshots, even unfinished */
    uint64_t newest;          /* size of the newest snapshot */
    /* Space that backups may be occupying. It is not free, but we still count
     * it as ours, because a backup gives it up when we need it. */
    uint64_t held_by_backups;
};

/* The limits that we derive from a measurement. Sizes are in bytes, and
 * UINT64_MAX means no limit. */
struct volume_plan {
    uint64_t max_data;      /* maximum size of keys and history together */
    uint64_t log_max;       /* maximum total size of the log segments */
    uint64_t log_between;   /* take a snapshot when the log grows this much */
    uint64_t segment_bytes; /* start a new segment at this size */
    size_t n_snapshots;     /* number of snapshots to keep */
    /* Set if there is no space for the next snapshot, or for the log to
     * grow. */
    bool is_full;
};

struct volume {
    struct volume_use use;
    struct volume_plan plan;
    /* Number of valid snapshots whose files may still exist. */
    size_t n_snapshots;
};

/* Use this for a storage that has no limits. */
extern const struct volume volume_unlimited;

/* Return how much of the snapshot volume is ours to use: its free space plus
 * the size of our files on it. */
uint64_t volume_room(const struct volume_use *use);

/* Account for `bytes` that the log has grown since we measured. */
void volume_add_log(struct volume_use *use, uint64_t bytes);

/* Compute the limits for the log and the snapshots from a measurement. This
 * does no I/O. `segment_bytes` is the segment size to use if there is plenty of
 * space. */
struct volume_plan volume_plan(const struct volume_use *use,
                               uint64_t segment_bytes);

/* Return how much space on the snapshot volume we will not need soon, assuming
 * that our next snapshots take `state` bytes each. */
uint64_t volume_spare(const struct volume *v, uint64_t state);

/* Measure the free space and the size of our files in both directories. Set
 * `is_short` if the log has just failed to grow. We then treat its volume as
 * full, whatever the file system reports, because we may have hit a quota. */
struct volume_use volume_measure(struct vfs *fs, const char *wal_dir,
                                 const char *snap_dir, bool is_short);

/* Delete the *.broken files in `dir`. These are damaged files that we only kept
 * so that somebody could examine them. */
void volume_drop_broken(struct vfs *fs, const char *dir,
                        const struct logger *lg);

#endif /* SRC_NODE_STORAGE_DISK_BUDGET_H */
