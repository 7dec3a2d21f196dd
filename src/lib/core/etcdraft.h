/* libetcdraft gives C programs the raft consensus algorithm of etcd.
 *
 * The library does no I/O, so your application provides the disk, the network
 * and the clock. You feed a node with ticks, proposals and messages from other
 * nodes. In return you get a Ready, which lists what to store, send and apply.
 * This is the whole loop:
 *
 *   for (;;) {
 *       wait for a tick, a message or a proposal;
 *       rawnode_tick(node), rawnode_step(node, &m), ...;
 *       while (rawnode_has_ready(node)) {
 *           struct raft_ready rd;
 *
 *           rawnode_ready(node, &rd);
 *           store, send, apply: see struct raft_ready;
 *           rawnode_advance(node);
 *       }
 *   }
 *
 * Start reading at rawnode_new and at struct raft_ready. The sections before
 * them define the data types.
 *
 * Ownership. The comments use three words to say who frees a pointer:
 *
 *   borrowed  Do not free it. It is valid during the call, or for as long as
 *             the comment says.
 *   owned     You must free it, with the function that the comment names.
 *   shared    It has a reference count. To keep it after the call, take a
 *             reference with _ref, and drop it later with _unref.
 *
 * Arguments are borrowed for the call unless a comment says otherwise. The
 * _free and _unref functions accept NULL. A _release function frees what a
 * structure points to, but not the structure itself.
 *
 * Threads. Only one thread at a time may use a node. This includes the entries
 * and snapshots that you share with the node, because reference counts are not
 * atomic.
 *
 * Errors. Functions that return an int return 0 or more on success. On failure
 * they return a negative code, which is either from enum err_code, or a -errno
 * from the storage. Some errors are fatal, which means that the library logs
 * the reason and aborts the process. It does so if memory runs out, or if going
 * on could break raft's guarantees: when you misuse the API, when the storage
 * fails, or when log entries are lost. */

#ifndef SRC_LIB_CORE_ETCDRAFT_H
#define SRC_LIB_CORE_ETCDRAFT_H

#include "src/raft/rawnode.h"

#include "src/raft/memory_storage.h"

/* --- saving a Ready --- */

/* Add the snapshot, hard state and entries in `rd` to the in-memory storage.
 * Call this once they are on disk; it is step 2 in the list above struct
 * raft_ready. The storage takes its own references. */
void memory_storage_save(struct memory_storage *ms,
                         const struct raft_ready *rd);

/* After a restart, load the data that you have read from disk into the empty
 * storage `ms`. This calls raft_reconcile first, and returns its result. You
 * still own `log`, and must free it with raft_entries_release. */
MUST_CHECK int memory_storage_recover(struct memory_storage *ms,
                                      struct hard_state *hs,
                                      struct raft_snapshot *snap,
                                      struct raft_entries *log,
                                      struct errmsg *em);

/* A crash in the middle of a write can leave the hard state, the snapshot and
 * the log out of step. Call this after reading them from disk, to make them
 * consistent again. It relies on your storing each Ready in this order:
 * snapshot, entries, hard state. If nothing is stored yet, pass an empty *hs
 * and *log, and an empty or NULL `snap`.
 *
 * - Entries that the snapshot covers are removed from *log.
 * - The whole log is discarded if it ends before the snapshot, or if it has a
 *   different term at the snapshot's index.
 * - hs->term is raised if the snapshot or the last entry has a higher term.
 * - hs->commit is raised if the snapshot has a higher index.
 *
 * Returns 1 if the whole log was discarded. In that case, delete the entries
 * from your disk too, before you write anything else. Otherwise returns 0, or
 * an error with details in `em`, which may be NULL.
 *   ERR_DAMAGED  the log is inconsistent, or lacks committed entries */
MUST_CHECK int raft_reconcile(struct hard_state *hs,
                              const struct raft_snapshot *snap,
                              struct raft_entries *log, struct errmsg *em);

/* --- applying a Ready --- */

/* Call this for each committed entry. If `e` is a configuration change, the
 * function applies it, fills *cs with the resulting members, and returns 1.
 * Free *cs with conf_state_release. For any other entry it returns 0. A change
 * that would leave no voter is ignored.
 *   ERR_MALFORMED  the change cannot be decoded */
MUST_CHECK int rawnode_apply_conf_entry(struct rawnode *raw,
                                        const struct raft_entry *e,
                                        struct conf_state *cs);

/* Make a snapshot from `state`, your serialized state machine, which is copied.
 * Pass the node's storage as `storage`. You get the only reference to the
 * result.
 *
 * The snapshot is labelled with the last applied entry, so `state` must reflect
 * exactly the entries up to there. Therefore call this only while
 * rawnode_has_ready returns false. Returns NULL if you still have to call
 * rawnode_advance for committed entries (see rawnode_is_applying). */
struct raft_snapshot *raft_take_snapshot(const struct rawnode *raw,
                                         struct raft_storage *storage,
                                         struct bytes state);

/* Replace the snapshot in the MsgSnap `m` with a fresh one, made from `state`.
 * The stored snapshot may be too old to list a new member, and that member
 * would then ignore it. Call this before you send the message, and before you
 * apply committed_entries. You do not need it with libetcdraft-store. */
void raft_renew_snapshot(struct raft_message *m, const struct rawnode *raw,
                         struct raft_storage *storage, struct bytes state);

/* --- testing a storage of your own --- */

/* Callbacks through which raft_check_storage tests your storage. To simulate a
 * crash, `save` and `compact` must stop after they have made `writes` changes
 * to files. Each write, truncation or rename counts as a change. They return 1
 * if they finished, 0 if they stopped early, or an error. */
struct raft_storage_trial {
    void *ctx; /* passed to every callback */
    /* Open the storage, or create an empty one if `is_new` is set. On failure,
     * put the reason in `em` and return NULL. */
    struct raft_storage *(*open)(void *ctx, bool is_new, struct errmsg *em);
    /* Write the snapshot, entries and hard state in `rd` to disk. Then add them
     * to the storage that raft reads from. */
    int (*save)(void *ctx, const struct raft_ready *rd, size_t writes);
    /* Save a snapshot that the application has taken, and drop the entries that
     * it covers. Leave this NULL to skip that part of the test. */
    int (*compact)(void *ctx, struct raft_snapshot *snap, size_t writes);
    /* Close the files and discard all state in memory, as a crash would. */
    void (*crash)(void *ctx);
};

/* Test whether your storage survives crashes. This saves a series of votes,
 * entries and snapshots, and simulates a crash before each change to a file.
 * After each crash, it checks that the storage still has what raft needs.
 *   ERR_INVALID  the test failed; `em` says how and when */
MUST_CHECK int raft_check_storage(const struct raft_storage_trial *t,
                                  struct errmsg *em);

/* --- version and limits of the library --- */

/* The version of this header. When the major number changes, you must recompile
 * your program. The major number is also part of the shared library's name. */
#define RAFT_VERSION_MAJOR 0
#define RAFT_VERSION_MINOR 10
#define RAFT_VERSION_PATCH 0
#define RAFT_VERSION       "0.10.0"

/* Return the version of the library that is in use at run time. */
const char *raft_version(void);

#define RAFT_ENTRY_SIZE_MAX      67117376 /* largest entry data, in bytes */
#define RAFT_MEMBERS_MAX         1024     /* 1024 voters, 1024 learners */
#define RAFT_MESSAGE_ENTRIES_MAX 1000000  /* most entries in one message */

/* --- the library itself (internal) --- */

/* The library exports this function under the name rawnode_new. Unlike the
 * rawnode_new in src/raft, it allows raft_config.applied to be higher than the
 * stored snapshot. */
struct rawnode *raft_new_node(const struct raft_config *cfg);

/* Tell a newly created node that the application has already applied the
 * entries up to `applied`. If `applied` is 0, we use the index of the stored
 * snapshot. */
struct raft;
void raft_load_applied(struct raft *r, uint64_t applied);

#endif /* SRC_LIB_CORE_ETCDRAFT_H */
