/* Writes to the last segment of the log (see tail.h). We preallocate space,
 * write each group of records with one call, and start a new segment when the
 * last one is full. wal.c decides when to do these things. */

#include "wal/tail.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/log.h"

/* After a sync, we free the record buffer if it is larger than
 * GROUP_KEEP_BYTES. We also free it if it is larger than GROUP_SMALL_BYTES and
 * was mostly unused. */
#define GROUP_KEEP_BYTES  (8 * MiB)
#define GROUP_SMALL_BYTES (512 * KiB)

/* After a small write of at most ZEROS_GROUP_MAX bytes, we add up to
 * ZEROS_BYTES of zeros, which makes later syncs faster (see trailing_zeros).
 *
 * We write the zeros in pieces of ZEROS_PIECE, because Linux may cache a large
 * write in one large page. Each later record would dirty that page, and
 * /proc/PID/io would count all of it in write_bytes. */
#define ZEROS_GROUP_MAX (32 * KiB)
#define ZEROS_BYTES     (128 * KiB)
#define ZEROS_PIECE     (8 * KiB)

int tail_error(struct wal *w, int rc, const char *call)
{
    char name[SEGMENT_NAME_BYTES];

    segment_name_format(w->segments.items[w->segments.len - 1], name);
    return errmsg_set(&w->error, rc, "%s %s/%s at offset %" PRIu64, call,
                      w->dir, name, w->tail_offset);
}

/* --- allocating space --- */

uint64_t tail_next_step(const struct wal *w, uint64_t bytes)
{
    return (bytes / w->step_bytes + 1) * w->step_bytes;
}

int tail_allocate_ahead(struct wal *w, uint64_t end)
{
    uint64_t least = end + min_u64(w->cut_bytes, AHEAD_BYTES);
    int rc = 0;

    if (least > w->tail_size) {
        rc = segment_extend(
            w->tail, &w->tail_size,
            tail_next_step(w, least + min_u64(end, w->cut_bytes / 8)));
    }
    w->is_short = least > w->tail_size;
    return rc < 0 ? tail_error(w, rc, "allocate") : 0;
}

/* --- groups of records that are written together --- */

int tail_sync(struct wal *w)
{
    int rc = vfs_datasync(w->tail);

    return rc < 0 ? tail_error(w, rc, "sync") : 0;
}

void tail_open_group(struct wal *w)
{
    if (w->group.len == 0) {
        record_append_seal(&w->group, &w->chain);
        w->group_has_entries = false;
        w->group_has_marker = false;
    }
    ASSERT(w->group.len >= RECORD_SEAL_BYTES);
}

/* Return how many zeros to write after the records that end at `end`.
 *
 * The first write to an allocated block also changes file system metadata, so
 * syncing it takes at least twice as long. By writing zeros ahead, we pay that
 * cost once for many later writes. Readers see no difference, because allocated
 * blocks read as zeros anyway. */
static size_t trailing_zeros(const struct wal *w, uint64_t end)
{
    if (end <= w->tail_written || w->group.len > ZEROS_GROUP_MAX ||
        end >= w->tail_size) {
        return 0;
    }
    return (size_t)min_u64(ZEROS_BYTES, w->tail_size - end);
}

/* Write the pending records, and zeros after them that make later syncs
 * faster. */
static int write_group_and_zeros(struct wal *w)
{
    static const uint8_t zeros[ZEROS_PIECE];
    uint64_t off = w->tail_offset + w->group.len;
    uint64_t end = off + trailing_zeros(w, off);
    int rc = vfs_pwrite(w->tail, w->group.data, w->group.len, w->tail_offset);

    while (rc == 0 && off < end) {
        size_t n = (size_t)min_u64(ZEROS_PIECE, end - off);

        rc = vfs_pwrite(w->tail, zeros, n, off);
        off += n;
    }
    if (rc < 0) {
        return tail_error(w, rc, "write");
    }
    w->tail_written = max_u64(w->tail_written, end);
    return 0;
}

/* Call this when all records so far are synced. An empty log gets no sync mark,
 * because it has nothing to lose. */
static void note_durable(struct wal *w)
{
    if (w->last_index > 0 || !hard_state_is_empty(&w->state)) {
        w->durable = (struct sync_mark){
            .exists = true,
            .segment = w->segments.items[w->segments.len - 1],
            .offset = w->tail_offset,
            .crc = w->chain.crc,
            .last_index = w->last_index,
            .commit = w->state.commit,
        };
    }
}

int tail_flush(struct wal *w)
{
    size_t n = w->group.len;
    int rc;

    ASSERT(n > 0);
    ASSERT(w->tail_offset % RECORD_ALIGN == 0);
    /* Segments no larger than step_bytes are created at their full size, so
     * they need no preallocation. */
    rc = w->segment_bytes > w->step_bytes
             ? tail_allocate_ahead(w, w->tail_offset + n)
             : 0;
    rc = rc < 0 ? rc : write_group_and_zeros(w);
    if (rc < 0) {
        return rc;
    }
    rc = tail_sync(w);
    if (rc < 0) {
        return rc;
    }
    w->tail_is_seal = n == RECORD_SEAL_BYTES;
    w->tail_offset += n;
    w->tail_size = max_u64(w->tail_size, w->tail_offset);
    note_durable(w);
    buf_reset(&w->group);
    if (w->group.cap > GROUP_KEEP_BYTES ||
        (w->group.cap > GROUP_SMALL_BYTES && n < w->group.cap / 16)) {
        buf_release(&w->group);
    }
    return 0;
}

void tail_append_state(struct wal *w, struct buf *b)
{
    size_t n = hard_state_size(&w->state);
    uint8_t *p = record_begin(b, n);
    uint8_t *end = hard_state_encode(&w->state, p);

    ASSERT(end == p + n);
    record_end(b, WALPB_STATE, n, &w->chain);
}

/* --- changing to the next segment --- */

/* Shrink the last segment to `size` bytes, to free its preallocated space. We
 * never cut off records. */
static int trim_tail(struct wal *w, uint64_t size)
{
    int rc;

    if (size < w->tail_offset || size >= w->tail_size) {
        return 0;
    }
    rc = vfs_truncate(w->tail, size);
    if (rc < 0) {
        return tail_error(w, rc, "truncate");
    }
    w->tail_size = size;
    return tail_sync(w);
}

/* Create the next segment, starting with `head`, and switch to it.
 *
 * As in etcd, we trim the old segment to end at its last record. We do that in
 * two steps. First we free enough for the new segment to fit on a full disk. We
 * keep a reserve until the new segment is allocated, because another program
 * could grab the space that we free. */
static int add_segment(struct wal *w, const struct buf *head)
{
    struct segment_name last = w->segments.items[w->segments.len - 1];
    struct segment_name name = {last.seq + 1, w->last_index + 1};
    uint64_t most = w->tail_size - min_u64(w->tail_size, w->step_bytes);
    struct vfs_file *file = nullptr;
    int rc = trim_tail(
        w, min_u64(most, tail_next_step(w, w->tail_offset + w->step_bytes)));

    rc = rc < 0 ? rc
                : segment_prepare(w->fs, w->dir, w->step_bytes, buf_bytes(head),
                                  &file, &w->error);
    rc = rc < 0 ? rc : trim_tail(w, w->tail_offset);
    rc = rc < 0 ? rc : segment_publish(w->fs, w->dir, name, &w->error);
    if (rc < 0) {
        vfs_close(file);
        return rc;
    }
    /* We will not read the old segment again until we restart, so drop it from
     * the page cache. Otherwise, gigabytes of log would push out other
     * programs' files and code. */
    vfs_drop_cache(w->tail);
    vfs_close(w->tail); /* ignore errors: the content was synced */
    w->tail = file;
    xfree(w->tail_path);
    w->tail_path = nullptr;
    w->tail_offset = head->len;
    w->tail_size = max_u64(w->step_bytes, head->len);
    w->tail_written = head->len;
    w->tail_is_seal = false;
    segment_list_push(&w->segments, name);
    log_info(w->lg, "%s: began segment %" PRIu64 " at index %" PRIu64, w->dir,
             name.seq, name.index);
    note_durable(w);
    return wal_write_sync_mark(w, &w->durable, &w->error);
}

int tail_next_segment(struct wal *w)
{
    AUTO_BUF head = {};

    ASSERT(w->group.len == 0);
    record_append_seal(&head, &w->chain);
    record_append(&head, WALPB_METADATA, (struct bytes){}, &w->chain);
    if (!hard_state_is_empty(&w->state)) {
        tail_append_state(w, &head);
    }
    return add_segment(w, &head);
}
