/* Measures the disk usage, and computes limits from it (see disk_budget.h). */

#include "src/node/storage/disk_budget.h"

#include "snap/snapshotter.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "wal/segment.h"

/* The data may use 1/DATA_SHARE of our space, and the log 1/LOG_SHARE. We keep
 * an older snapshot only while the newest takes at most 1/SMALL_SHARE. */
#define DATA_SHARE  3
#define LOG_SHARE   4
#define SMALL_SHARE 8

/* We can only delete whole segments, so we split the log into about this
 * many. */
#define SEGMENTS 16

const struct volume volume_unlimited = {
    .plan = {.max_data = UINT64_MAX,
             .log_max = UINT64_MAX,
             .log_between = UINT64_MAX,
             .segment_bytes = UINT64_MAX,
             .n_snapshots = SNAPSHOTS_KEPT},
};

uint64_t volume_room(const struct volume_use *use)
{
    return use->snapshot_free + use->snapshots + use->held_by_backups +
           (use->is_split ? 0 : use->log);
}

void volume_add_log(struct volume_use *use, uint64_t bytes)
{
    use->log += bytes;
    use->log_free -= min_u64(use->log_free, bytes);
    if (!use->is_split) {
        use->snapshot_free = use->log_free;
    }
}

struct volume_plan volume_plan(const struct volume_use *use,
                               uint64_t segment_bytes)
{
    uint64_t step = min_u64(segment_bytes, WAL_STEP_BYTES);
    uint64_t shared_log = use->is_split ? 0 : use->log;
    uint64_t room = volume_room(use);
    uint64_t log_room = use->is_split ? use->log_free + use->log : room;
    uint64_t log_free =
        use->log_free + (use->is_split ? 0 : use->held_by_backups);
    uint64_t left = room - min_u64(room, 2 * use->newest);
    struct volume_plan p = volume_unlimited.plan;

    if (!use->is_known) {
        return p;
    }
    p.max_data = max_u64(room / DATA_SHARE, 1);
    /* If other programs have filled the disk, the snapshots may need more than
     * their share. We then shrink the log's share to leave them enough. */
    p.log_max = min_u64(log_room / LOG_SHARE,
                        use->is_split ? UINT64_MAX : left / 4 * 3);
    p.log_max = max_u64(p.log_max, SEGMENTS / LOG_SHARE * step);
    p.segment_bytes =
        min_u64(max_u64(p.log_max / SEGMENTS, step), segment_bytes);
    p.is_full = log_free < 2 * p.segment_bytes + step ||
                log_room < SEGMENTS * step || left <= shared_log ||
                use->log > log_room / 4 * 3 ||
                (use->has_failed_snapshot && use->log > p.log_max);
    /* We can only shorten the log after a snapshot, and the last snapshot did
     * not fit. So we lower the data limit, which cuts the history until one
     * fits. That is pointless if there is almost no free space at all. */
    if (p.is_full && use->has_failed_snapshot && use->snapshot_free > step) {
        p.max_data = min_u64(p.max_data, use->snapshot_free);
    }
    if (p.is_full || use->newest > room / SMALL_SHARE ||
        use->log > p.log_max / 4 * 3) {
        p.n_snapshots = 1;
    }
    /* We keep the log back to the oldest snapshot, and allow half of log_max
     * for that. The other half is for writes that arrive while we save the next
     * snapshot. */
    p.log_between = p.log_max / 2 / p.n_snapshots;
    return p;
}

uint64_t volume_spare(const struct volume *v, uint64_t state)
{
    const struct volume_use *use = &v->use;

    if (!use->is_known) {
        return UINT64_MAX;
    }
    uint64_t space = use->snapshot_free + use->snapshots;
    /* Also leave space for the log to grow while a backup gives up. */
    uint64_t needed = 2 * max_u64(use->newest, state) +
                      (use->is_split ? 0 : min_u64(v->plan.log_max / 4, GiB));

    return space - min_u64(space, needed);
}

/* --- measuring --- */

static uint64_t size_of(struct vfs *fs, const char *dir, const char *name)
{
    AUTO_FREE char *path = vfs_join(dir, name);
    struct vfs_file *f;
    int64_t size = 0;

    if (vfs_open(fs, path, VFS_READ, &f) == 0) {
        size = vfs_size(f);
        (void)vfs_close(f);
    }
    return size < 0 ? 0 : (uint64_t)size;
}

/* Add the sizes of the segments and snapshots in `dir` to *use. If we cannot
 * read a file, we treat it as if it belonged to another program. */
static void add_files(struct vfs *fs, const char *dir, struct volume_use *use)
{
    struct vfs_names all;
    uint64_t newest = 0;

    if (vfs_list_sorted(fs, dir, &all) < 0) {
        return;
    }
    for (size_t i = 0; i < all.n; i++) {
        const char *name = all.names[i];
        struct segment_name segment;
        struct entry_id id = {};

        if (segment_name_parse(name, &segment)) {
            use->log += size_of(fs, dir, name);
        } else if (snapshot_name_parse(name, &id) ||
                   text_ends_in(name, SNAPSHOT_TMP_SUFFIX)) {
            uint64_t size = size_of(fs, dir, name);

            use->snapshots += size;
            /* Releases up to 0.8 put a small .snap file beside each .snap2
             * file. The .snap2 file sorts last, so we end up with its size. */
            if (id.index > 0 && id.index >= newest) {
                newest = id.index;
                use->newest = size;
            }
        }
    }
    vfs_names_release(&all);
}

struct volume_use volume_measure(struct vfs *fs, const char *wal_dir,
                                 const char *snap_dir, bool is_short)
{
    struct vfs_space log = {};
    struct vfs_space snapshots = {};
    struct volume_use use = {.is_known =
                                 vfs_space(fs, wal_dir, &log) || is_short};

    if (!use.is_known) {
        return use;
    }
    if (!vfs_space(fs, snap_dir, &snapshots)) {
        snapshots = log;
    }
    use.is_split = log.volume != snapshots.volume;
    use.log_free = is_short ? 0 : log.free;
    use.snapshot_free = use.is_split ? snapshots.free : use.log_free;
    add_files(fs, wal_dir, &use);
    add_files(fs, snap_dir, &use);
    return use;
}

void volume_drop_broken(struct vfs *fs, const char *dir,
                        const struct logger *lg)
{
    struct vfs_names all;

    if (vfs_list_sorted(fs, dir, &all) < 0) {
        return;
    }
    for (size_t i = 0; i < all.n; i++) {
        AUTO_FREE char *path = vfs_join(dir, all.names[i]);

        if ((text_ends_in(path, ".wal.broken") ||
             text_ends_in(path, ".snap.broken") ||
             text_ends_in(path, ".snap2.broken")) &&
            vfs_unlink(fs, path) == 0) {
            log_warn(lg, "deleted %s, because the disk is full", path);
        }
    }
    vfs_names_release(&all);
}
