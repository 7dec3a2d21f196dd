/* Defines struct wal, and the functions that write to the log's last segment,
 * the *tail*. Only wal.c uses this header. When a function fails, it leaves its
 * error message in w->error. */

#ifndef WAL_TAIL_H
#define WAL_TAIL_H

#include "src/base/buf.h"
#include "src/base/bounds.h"
#include "wal/recover.h"
#include "wal/wal.h"

/* We keep at least this much space allocated beyond the last record, unless
 * segments are smaller than that. If another program fills the disk, we then
 * still have room for the writes in flight and for some deletes. */
#define AHEAD_BYTES (2 * MiB)

enum wal_mode {
    WAL_READING,
    WAL_APPENDING,
    WAL_BROKEN,
};

struct wal {
    enum wal_mode mode;
    struct vfs *fs;          /* borrowed */
    const struct logger *lg; /* borrowed */
    char *dir;
    uint64_t segment_bytes;
    /* We start a new segment once the current one reaches this size. It equals
     * segment_bytes, unless wal_limit_segments has lowered it. */
    uint64_t cut_bytes;
    /* A new segment starts at this size, and grows in multiples of it. */
    uint64_t step_bytes;
    uint64_t spare_bytes; /* as in wal_options */
    void (*make_room)(void *ctx);
    void *ctx;

    /* The result of reading the log. We empty it once the WAL is ready to
     * append. */
    struct recovery found;

    struct vfs_file *lock;
    struct vfs_file *tail;        /* the last segment */
    char *tail_path;              /* path of `tail`, owned; or NULL */
    struct segment_list segments; /* the last one is `tail` */
    uint64_t tail_offset;         /* offset in `tail` of the next write */
    uint64_t tail_size;           /* size of `tail`, with allocated space */
    /* We have written records or zeros up to this file offset. The blocks after
     * it are allocated, but still untouched. */
    uint64_t tail_written;
    /* Set if our last write was just a seal (record.h), so that wal_close need
     * not write another. */
    bool tail_is_seal;
    bool is_short; /* the disk was too full to preallocate */

    struct buf group; /* records waiting for the next sync */
    bool group_has_entries;
    bool group_has_marker;
    struct record_chain chain; /* running checksums up to the last record */
    struct hard_state state;   /* the last hard state that was appended */
    uint64_t last_index;       /* highest index of an entry or a snapshot */
    /* The newest snapshots that have a marker in the log, newest first. */
    struct entry_id kept[SNAPSHOTS_KEPT];
    struct sync_mark durable; /* what a sync mark may say now */

    int broken_rc;       /* the first failure, which all later calls return */
    struct errmsg error; /* error text for broken_rc */
};

/* Record in w->error that the operation `call` failed on the last segment.
 * Returns `rc`. */
MUST_CHECK int tail_error(struct wal *w, int rc, const char *call);

/* Return the smallest multiple of w->step_bytes that is greater than
 * `bytes`. */
uint64_t tail_next_step(const struct wal *w, uint64_t bytes);

/* Preallocate space beyond the offset `end`. The first sync after an allocation
 * is slow, so we allocate bigger chunks as the segment grows. */
MUST_CHECK int tail_allocate_ahead(struct wal *w, uint64_t end);

/* Sync what was written to the last segment. */
MUST_CHECK int tail_sync(struct wal *w);

/* Every write must start with a seal (record.h). Append one if no records are
 * pending yet. */
void tail_open_group(struct wal *w);

/* Write and sync the pending records, and empty the buffer. */
MUST_CHECK int tail_flush(struct wal *w);

/* Append the last hard state to `b`. The buffer is either w->group, or holds
 * the first records of a new segment. */
void tail_append_state(struct wal *w, struct buf *b);

/* Start the next segment. All earlier records must already be synced. We copy
 * the last hard state into the new segment, because older segments may be
 * deleted. */
MUST_CHECK int tail_next_segment(struct wal *w);

#endif /* WAL_TAIL_H */
