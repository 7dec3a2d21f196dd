/* Stable storage for a raft node: its log and its snapshots in one directory.
 *
 * This is the library libetcdraft-store, for programs that use the raft core. A
 * program with it does this:
 *
 *   raft_store_open, load raft_store_snapshot into the state machine
 *   rawnode_new with raft_store_storage
 *   rawnode_found, on founders and on members that were added later
 *   for each struct raft_ready, whose comment lists five steps:
 *       raft_store_save                steps 1 and 2
 *       send, apply, rawnode_advance   steps 3 to 5
 *       raft_store_take_snapshot, if raft_store_wants_snapshot
 *   rawnode_free, raft_store_close
 *
 * After a crash at any moment, raft_store_open finds everything that was saved
 * before the last return of raft_store_save. The log is also in memory, from
 * which raft reads it.
 *
 * If a call that writes fails, the state of the disk is unknown: end the
 * process, and open the directory again.
 *
 * Not thread-safe: the thread of the rawnode must make all calls, except
 * raft_store_write. raft_store_save returns when the data is on disk.
 *
 * The log is in DIR/wal and the snapshots are in DIR/snap, in the formats of
 * etcd.
 *
 * Counterpart: etcd server/storage/storage.go. */

#ifndef SRC_LIB_CORE_STORE_H
#define SRC_LIB_CORE_STORE_H

#include "src/lib/core/etcdraft.h"

struct raft_store; /* opaque */

/* Zero is a valid default for every field but `dir`. */
struct raft_store_options {
    const char *dir;         /* required; created if it is missing */
    const struct logger *lg; /* borrowed; NULL: no logging */
    /* Size of a file of the log in bytes. The whole file is allocated at once.
     * 0 selects 64,000,000. */
    uint64_t segment_bytes;
    /* Take a snapshot after this many new entries. Half as many stay in the log
     * for members that are behind. 0 selects 10,000. */
    uint64_t snapshot_entries;
};

/* Open the directory, or create it, and recover what was saved. *out is owned
 * by the caller: raft_store_close.
 *
 * Errors (`em` is a line for the operator):
 *   ERR_INVALID  there is no `dir`
 *   ERR_LOCKED   another process uses the directory
 *   ERR_DAMAGED  files are damaged or missing; nothing was changed
 *   -errno       from the file system */
MUST_CHECK int raft_store_open(const struct raft_store_options *o,
                               struct raft_store **out, struct errmsg *em);

/* Complete and sync the log, and free `st`. Does nothing if `st` is NULL. Free
 * the rawnode first. */
int raft_store_close(struct raft_store *st, struct errmsg *em);

/* Return the storage for raft_config.storage. It is valid until
 * raft_store_close. */
struct raft_storage *raft_store_storage(struct raft_store *st);

/* Return whether nothing was saved yet. This is also true if the disk of a
 * member was lost, so do not decide by this whether to start a new group:
 * rawnode_found does that. */
bool raft_store_is_new(const struct raft_store *st);

/* Return the newest snapshot, with its data in memory. Its index is 0 if there
 * is none. Borrowed until the next call that changes `st`. Load it into the
 * state machine after raft_store_open. */
const struct raft_snapshot *raft_store_snapshot(const struct raft_store *st);

/* Save the snapshot, the entries and the hard state in `rd`, with one sync if
 * any is needed, and make them visible to raft. These are steps 1 and 2 of the
 * list at struct raft_ready.
 *   ERR_INVALID    `rd` was saved before, or is of another node
 *   ERR_TOO_LARGE  an entry is too large for the log; `em` has the limit
 *   -errno         from the file system */
MUST_CHECK int raft_store_save(struct raft_store *st,
                               const struct raft_ready *rd, struct errmsg *em);

/* Write a MsgStorageAppend to disk, for asynchronous storage writes. This may
 * run on another thread, and call the logger there. Do not call it while
 * raft_store_write or raft_store_take_snapshot is running. */
MUST_CHECK int raft_store_write(struct raft_store *st,
                                const struct raft_message *m,
                                struct errmsg *em);

/* Make the data of a MsgStorageAppend visible to raft, after raft_store_write.
 * Call this on the thread of the rawnode, before the responses are
 * delivered. */
void raft_store_written(struct raft_store *st, const struct raft_message *m);

/* Return whether to call raft_store_take_snapshot now, because the log is long
 * or a member needs a snapshot. Returns false while there is a Ready, from the
 * moment when rawnode_has_ready returns true until rawnode_advance. */
bool raft_store_wants_snapshot(const struct raft_store *st,
                               const struct rawnode *raw);

/* Save the state machine as a snapshot, and delete old log entries. `state`
 * must include exactly the entries that were applied before the last
 * rawnode_advance. It is copied. Returns when everything is on disk.
 *   ERR_INVALID  rawnode_advance was not called after entries were applied
 *   -errno       from the file system */
MUST_CHECK int raft_store_take_snapshot(struct raft_store *st,
                                        const struct rawnode *raw,
                                        struct bytes state, struct errmsg *em);

#endif /* SRC_LIB_CORE_STORE_H */
