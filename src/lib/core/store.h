/* libetcdraft-store keeps the log and the snapshots of a raft node in a
 * directory on disk. Use it together with libetcdraft, like this:
 *
 *   raft_store_open
 *   load raft_store_snapshot into the state machine
 *   rawnode_new, with the storage from raft_store_storage
 *   rawnode_found, on founders and also on members that were added later
 *   for each struct raft_ready, whose comment lists five steps:
 *       raft_store_save                steps 1 and 2
 *       send, apply, rawnode_advance   steps 3 to 5
 *       raft_store_take_snapshot, if raft_store_wants_snapshot
 *   rawnode_free, raft_store_close
 *
 * raft_store_save blocks until the data is on disk. From then on the data
 * survives a crash, and raft_store_open will find it. The store also keeps the
 * log in memory, and raft reads it from there.
 *
 * If a write fails, the state of the disk is unknown. You must then end the
 * process, and open the directory again after a restart.
 *
 * The store is not thread-safe. Make all calls except raft_store_write on the
 * thread that runs the node.
 *
 * The log is in DIR/wal and the snapshots are in DIR/snap. Both use etcd's file
 * formats.
 *
 * Counterpart: etcd server/storage/storage.go. */

#ifndef SRC_LIB_CORE_STORE_H
#define SRC_LIB_CORE_STORE_H

#include "src/lib/core/etcdraft.h"

struct raft_store; /* opaque */

/* Only `dir` is required. Leave the other fields zero to get the defaults. */
struct raft_store_options {
    const char *dir;         /* required; created if it is missing */
    const struct logger *lg; /* borrowed; NULL turns logging off */
    /* The log is split into files of this many bytes. Each file is allocated in
     * full when it is created. The default is 64,000,000. */
    uint64_t segment_bytes;
    /* The store asks for a snapshot after this many new entries. It then keeps
     * half as many entries, so that slow members can still catch up from the
     * log. The default is 10,000. */
    uint64_t snapshot_entries;
};

/* Open the directory and recover the saved data, or create a new store. Close
 * *out with raft_store_close.
 *
 * On failure, `em` has a message that you can show to the operator.
 *   ERR_INVALID  `dir` is not set
 *   ERR_LOCKED   another process is using the directory
 *   ERR_DAMAGED  files are damaged or missing; nothing was changed
 *   -errno       from the file system */
MUST_CHECK int raft_store_open(const struct raft_store_options *o,
                               struct raft_store **out, struct errmsg *em);

/* Sync and close the log, and free `st`, which may be NULL. Free the node
 * before you call this. */
int raft_store_close(struct raft_store *st, struct errmsg *em);

/* Return the storage to put into raft_config.storage. It stays valid until
 * raft_store_close. */
struct raft_storage *raft_store_storage(struct raft_store *st);

/* Return true if nothing has been saved yet. Do not use this to decide whether
 * to start a new group, because a member that has lost its disk looks the same.
 * Leave that decision to rawnode_found. */
bool raft_store_is_new(const struct raft_store *st);

/* Return the newest snapshot, including its data. Load it into your state
 * machine after raft_store_open. If there is no snapshot yet, the result has
 * index 0. It is borrowed until the next call that changes `st`. */
const struct raft_snapshot *raft_store_snapshot(const struct raft_store *st);

/* Write the snapshot, entries and hard state in `rd` to disk, sync once if
 * necessary, and make them visible to raft. This covers steps 1 and 2 in the
 * list above struct raft_ready.
 *   ERR_INVALID    `rd` was already saved, or comes from another node
 *   ERR_TOO_LARGE  an entry is too large; `em` has the limit
 *   -errno         from the file system */
MUST_CHECK int raft_store_save(struct raft_store *st,
                               const struct raft_ready *rd, struct errmsg *em);

/* Write a MsgStorageAppend to disk. Use this if you have set
 * async_storage_writes. You may call it on another thread, in which case the
 * logger is called on that thread too. It must not overlap with another
 * raft_store_write, or with raft_store_take_snapshot. */
MUST_CHECK int raft_store_write(struct raft_store *st,
                                const struct raft_message *m,
                                struct errmsg *em);

/* Make the data in a MsgStorageAppend visible to raft, once raft_store_write
 * has written it. Call this on the node's thread, before you deliver
 * m->responses. */
void raft_store_written(struct raft_store *st, const struct raft_message *m);

/* Return true if you should call raft_store_take_snapshot now, either because
 * the log has grown long or because a member needs a snapshot. The result is
 * always false while a Ready is waiting or being processed, so ask after
 * rawnode_advance. */
bool raft_store_wants_snapshot(const struct raft_store *st,
                               const struct rawnode *raw);

/* Save `state`, your serialized state machine, as a snapshot, and delete old
 * log entries. `state` is copied. It must reflect exactly the entries that you
 * applied before the last rawnode_advance. The call blocks until everything is
 * on disk.
 *   ERR_INVALID  you must call rawnode_advance first
 *   -errno       from the file system */
MUST_CHECK int raft_store_take_snapshot(struct raft_store *st,
                                        const struct rawnode *raw,
                                        struct bytes state, struct errmsg *em);

#endif /* SRC_LIB_CORE_STORE_H */
