/* The state of an open log, and the writes to its last segment, the *tail*.
 * Only wal.c uses this. A function that fails leaves its message in w->error.
 */

#ifndef WAL_TAIL_H
#define WAL_TAIL_H

#include "src/base/buf.h"
#include "src/base/bounds.h"
#include "wal/recover.h"
#include "wal/wal.h"

/* At least this much of the last segment is allocated and unused, unless
 * segments are smaller. It takes the writes in flight and some deletions when
 * another program has filled the disk. */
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
    uint64_t cut_bytes; /* segment_bytes, or less (wal_limit_segments) */
    /* Unit in which space is allocated, and size of a new segment. */
    uint64_t step_bytes;
    uint64_t spare_bytes; /* as in wal_options */
    void (*make_room)(void *ctx);
    void *ctx;

    /* What recovery has read. Empty once the WAL is ready to append. */
    struct recovery found;

    struct vfs_file *lock;
    struct vfs_file *tail;        /* the last segment */
    char *tail_path;              /* path of `tail`, owned; or NULL */
    struct segment_list segments; /* the last one is `tail` */
    uint64_t tail_offset;         /* offset in `tail` of the next write */
    uint64_t tail_size;           /* size of `tail`, with allocated space */
    /* File offset up to which blocks were written. Later blocks are only
     * allocated. */
    uint64_t tail_written;
    /* Whether the last write was only a seal. wal_close then adds none. */
    bool tail_is_seal;
    bool is_short; /* the disk had no space to allocate ahead */

    struct buf group; /* records that the next sync writes */
    bool group_has_entries;
    struct record_chain chain; /* running checksums up to the last record */
    struct hard_state state;   /* the last hard state that was appended */
    uint64_t last_index;       /* highest index of an entry or a snapshot */
    /* The newest snapshots that have a marker in the log, newest first. */
    struct entry_id kept[SNAPSHOTS_KEPT];

    int broken_rc;       /* the first failure, which all later calls return */
    struct errmsg error; /* error text for broken_rc */
};

/* Set w->error to a text about `call`, which has failed on the file of the last
 * segment. Returns `rc`. */
MUST_CHECK int tail_error(struct wal *w, int rc, const char *call);

/* Return the lowest multiple of the step that is greater than `bytes`. */
uint64_t tail_next_step(const struct wal *w, uint64_t bytes);

/* Allocate space beyond the offset `end`. The sync after an allocation is slow,
 * so the allocations grow with the segment. */
MUST_CHECK int tail_allocate_ahead(struct wal *w, uint64_t end);

/* Sync what was written to the last segment. */
MUST_CHECK int tail_sync(struct wal *w);

/* Append a seal (record.h) if the buffer is empty, because each group of
 * records begins with one. */
void tail_open_group(struct wal *w);

/* Write and sync the pending records, and empty the buffer. */
MUST_CHECK int tail_flush(struct wal *w);

/* Append the last hard state to `b`. This buffer has the records for the next
 * sync, or the first records of a new segment. */
void tail_append_state(struct wal *w, struct buf *b);

/* Store the name of the last segment in the lock file, so that a start notices
 * if that segment is missing (newest.h). */
MUST_CHECK int tail_note_newest(struct wal *w);

/* Begin the next segment. All earlier records must be synced. Repeats the last
 * hard state, because older segments may be deleted. */
MUST_CHECK int tail_next_segment(struct wal *w);

#endif /* WAL_TAIL_H */
