/* The *sync mark* is a line in the lock file that says how far the log has been
 * synced, and how far it is committed.
 *
 * The log cannot vouch for its own end. If a disk loses the last writes, they
 * look like a write that a crash has interrupted (repair.h), and a missing
 * newest segment leaves no gap in the sequence numbers. The log also gets a new
 * commit index only together with the next sync, which may be days away.
 *
 * We write the sync mark when we open or close the log, and when we begin a
 * segment. A running node also writes it a second after a write
 * (src/node/storage/persist.h).
 *
 * The sync mark names a position in a file, not an entry. A new leader's
 * entries and snapshots replace old entries only by appending records, so a
 * sync mark stays true however old it is. It may also be missing or torn, and
 * then says nothing. etcd's raftexample does not update it.
 *
 *   SEQ-INDEX.wal OFFSET CRC LAST-INDEX COMMIT CHECKSUM
 *
 * The four numbers have 16 hex digits each. CHECKSUM has 8, and is the CRC-32C
 * of the text before its space. Releases up to 0.8 wrote only the segment's
 * name and the checksum. */

#ifndef WAL_SYNC_MARK_H
#define WAL_SYNC_MARK_H

#include "wal/segment.h"

struct sync_mark {
    bool exists; /* if false, all other fields are 0 */
    /* The log is durable up to `offset` in this segment. */
    struct segment_name segment;
    uint64_t offset;
    /* The running checksum of the log at that position (record.h). It shows
     * whether the sync mark belongs to the log that we find beside it. */
    uint64_t crc;
    uint64_t last_index; /* the last entry or snapshot before that position */
    uint64_t commit;     /* at most last_index */
};

/* Decode the content of a lock file. If it has no intact sync mark, the result
 * does not exist. */
struct sync_mark sync_mark_parse(struct bytes text);

/* Write the sync mark to the lock file, and sync it. Does nothing if it does
 * not exist. We ignore a full disk, so that a node can still open its log.
 * Returns 0 or -errno. */
MUST_CHECK int sync_mark_write(struct vfs_file *lock,
                               const struct sync_mark *w);

/* Read the sync mark from the open lock file of the log in `dir`. Returns 0 or
 * -errno. */
MUST_CHECK int sync_mark_read(const char *dir, struct vfs_file *lock,
                              struct sync_mark *out, struct errmsg *em);

/* Like sync_mark_read, but without holding the lock. The lock file may be
 * missing. */
MUST_CHECK int sync_mark_peek(struct vfs *fs, const char *dir,
                              struct sync_mark *out, struct errmsg *em);

/* Return ERR_WAL_CUT_OFF if the sync mark names a segment that is newer than
 * all in `l`, and otherwise 0. */
MUST_CHECK int sync_mark_check_segments(const struct sync_mark *w,
                                        const char *dir,
                                        const struct segment_list *l,
                                        struct errmsg *em);

#endif /* WAL_SYNC_MARK_H */
