/* Reads whatever records remain in a damaged log, for salvage.h. We neither
 * lock nor write anything.
 *
 * Recovery stops at the first damage (recover.h). Here we carry on, and pass
 * every record with a correct crc to the caller. Each record's crc builds on
 * the previous record's crc (record.h). So we cannot verify the first frame
 * that we find after damage, but we can use its crc to verify the frames after
 * it.
 *
 * A correct crc does not prove that a record belongs to this log. If we had to
 * search for the next frame, we may have found it inside a value, because a
 * client can store anything, even the log of another cluster. A file that does
 * not continue the previous file may be from another cluster, too. In both
 * cases, we begin a new *stretch*. All records in a stretch belong to the same
 * log, and the caller has to decide whether it is the right log. We have
 * nothing to check the oldest file against, so we trust it, as recovery
 * does. */

#ifndef WAL_SALVAGE_SCAN_H
#define WAL_SALVAGE_SCAN_H

#include "proto/raftpb.h"
#include "proto/walpb.h"
#include "wal/segment.h"

/* A stretch is a series of records that belong to the same log. We identify it
 * by where it starts. For the first stretch, both fields are 0. */
struct remains_stretch {
    uint64_t seq; /* number of the segment */
    uint64_t offset;
};

struct remains_record {
    struct remains_stretch stretch;
    /* Set if records may be missing just before this one. */
    bool follows_gap;

    /* WALPB_ENTRY, WALPB_STATE or WALPB_SNAPSHOT. Only the field for this type
     * is set. */
    enum walpb_record_type type;
    struct raft_entry *entry;
    struct hard_state hs;
    struct entry_id marker;
};

struct remains_summary {
    bool ends_in_gap; /* records may be missing after the last one */
    /* How many hard states we have skipped, because they may be entries whose
     * type is damaged. */
    uint64_t n_ambiguous;
};

/* Receives a record, which is borrowed for the call. */
typedef void remains_cb(void *ctx, const struct remains_record *rec);

/* Pass the entries, hard states and snapshot markers in `segments` to `cb`, in
 * order. We treat a page that the disk cannot read as damage, and carry on.
 * Returns 0, or -errno for other file system errors. */
MUST_CHECK int remains_read(struct vfs *fs, const char *dir,
                            const struct segment_list *segments,
                            struct remains_summary *summary, void *ctx,
                            remains_cb *cb, struct errmsg *em);

#endif /* WAL_SALVAGE_SCAN_H */
