/* Reading the records that remain of a damaged log. Nothing is locked or
 * written.
 *
 * Recovery stops at the first damage (recover.h). Here we go on, and pass every
 * record whose crc is right to the caller. A record's crc continues the crc of
 * the record before it (record.h). After damage, we therefore take the first
 * frame that we find only as the start of the chain, and verify those after it.
 *
 * A right crc does not prove that a record belongs to this log. If we had to
 * search for the next frame, we may have found it inside a value, because a
 * client can store anything, even the log of another cluster. A file that does
 * not continue the one before it may be from another cluster, too. In both
 * cases, we begin a new *stretch*. The records of a stretch belong to one log,
 * and the caller has to decide whether it is the right one. The oldest file has
 * nothing to continue, so we have to believe it, as recovery does. */

#ifndef WAL_REMAINS_H
#define WAL_REMAINS_H

#include "proto/raftpb.h"
#include "proto/walpb.h"
#include "wal/segment.h"

/* Where a stretch begins. The first stretch of a log is all zero. */
struct remains_stretch {
    uint64_t seq; /* number of the segment */
    uint64_t offset;
};

struct remains_record {
    struct remains_stretch stretch;
    /* Whether records may be missing between the previous one and this one. */
    bool follows_gap;

    /* WALPB_ENTRY, WALPB_STATE or WALPB_SNAPSHOT. Only the field for this type
     * is set. */
    enum walpb_record_type type;
    struct raft_entry *entry;
    struct hard_state hs;
    struct entry_id marker;
};

/* Receives a record, which is borrowed for the call. */
typedef void remains_cb(void *ctx, const struct remains_record *rec);

/* Pass the entries, hard states and snapshot markers of `segments` to `cb`, in
 * order. A page that the disk cannot read counts as damage. *ends_in_gap tells
 * whether records may be missing after the last one. Returns 0, or -errno for
 * other errors of the file system. */
MUST_CHECK int remains_read(struct vfs *fs, const char *dir,
                            const struct segment_list *segments,
                            bool *ends_in_gap, void *ctx, remains_cb *cb,
                            struct errmsg *em);

#endif /* WAL_REMAINS_H */
