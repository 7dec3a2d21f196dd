/* libetcdraft: the raft consensus algorithm of etcd for C programs.
 *
 * The library does no I/O. Ticks, proposals and messages of other nodes go in,
 * and a Ready comes out: a list of what to store, to send and to apply. The
 * application provides the disk, the network and the clock. This is the whole
 * loop:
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
 * Begin with the functions of a node and with struct raft_ready. The parts
 * before them have the data types that these use.
 *
 * Ownership. Three words define who frees a pointer:
 *
 *   borrowed  valid for the call, or until the call that is named; not freed
 *   owned     the caller frees it with the function that is named
 *   shared    has a reference count. To keep it longer than the call, take a
 *             reference with _ref, and drop it with _unref
 *
 * Arguments are borrowed for the call unless a comment states otherwise. _free
 * and _unref accept NULL. _release frees the content of a struct, not the
 * struct.
 *
 * Threads. Only one thread at a time may use a node, and what is shared with
 * it. Reference counts are plain integers.
 *
 * Errors. An int is 0 or more on success, and otherwise a negative code: one of
 * enum err_code, or -errno from a storage. The process is aborted, after a line
 * to the logger, if memory runs out, or if continuing could break the
 * guarantees of raft: after a broken contract, a failure of the storage, or the
 * loss of log entries. */

#ifndef SRC_LIB_CORE_ETCDRAFT_H
#define SRC_LIB_CORE_ETCDRAFT_H

#include "src/raft/rawnode.h"

#include "src/raft/memory_storage.h"

/* --- saving a Ready --- */

/* Add `rd` to the storage in memory, after it was written to disk. This is step
 * 2 of the list at struct raft_ready. Takes references of its own. */
void memory_storage_save(struct memory_storage *ms,
                         const struct raft_ready *rd);

/* Load the stored state into an empty storage after a restart. First calls
 * raft_reconcile, and returns its result. The caller still owns `log`
 * (raft_entries_release). */
MUST_CHECK int memory_storage_recover(struct memory_storage *ms,
                                      struct hard_state *hs,
                                      struct raft_snapshot *snap,
                                      struct raft_entries *log,
                                      struct errmsg *em);

/* Make the stored hard state, snapshot and log of a node consistent after a
 * crash. The node must store each Ready in this order: snapshot, entries, hard
 * state. If nothing was stored, *hs and *log are empty, and `snap` is empty or
 * NULL.
 *
 *   - Entries that the snapshot covers are removed from *log.
 *   - The whole log is discarded if it ends before the snapshot, or if its
 *     entry at the snapshot's index has another term.
 *   - The term in *hs becomes at least that of the snapshot and of the last
 *     entry, and the commit index at least that of the snapshot.
 *
 * Returns 1 if the whole log was discarded: also delete its entries on disk
 * before you write anything else. Otherwise returns 0, or an error with details
 * in `em`, which may be NULL.
 *   ERR_DAMAGED  the log is inconsistent, or committed entries are missing */
MUST_CHECK int raft_reconcile(struct hard_state *hs,
                              const struct raft_snapshot *snap,
                              struct raft_entries *log, struct errmsg *em);

/* --- applying a Ready --- */

/* Apply the committed entry `e` if it is a configuration change. Returns 1 if
 * it is one, and sets *cs to the current members (conf_state_release). Returns
 * 0 for other entries. A change that would leave no voter is ignored.
 *   ERR_MALFORMED  the change cannot be decoded */
MUST_CHECK int rawnode_apply_conf_entry(struct rawnode *raw,
                                        const struct raft_entry *e,
                                        struct conf_state *cs);

/* Make a snapshot of the state machine at the last applied entry. `state` must
 * have exactly the entries up to this one, so call this only while
 * rawnode_has_ready returns false. `state` is copied. `storage` is that of the
 * node. The caller gets the only reference. Returns NULL before
 * rawnode_advance, while rawnode_is_applying returns true. */
struct raft_snapshot *raft_take_snapshot(const struct rawnode *raw,
                                         struct raft_storage *storage,
                                         struct bytes state);

/* Replace the snapshot in a MsgSnap by one with the current members. A new
 * member ignores a snapshot that does not list it. Call this before you send
 * the message or apply committed_entries. Not necessary with
 * libetcdraft-store. */
void raft_renew_snapshot(struct raft_message *m, const struct rawnode *raw,
                         struct raft_storage *storage, struct bytes state);

/* --- testing a storage of your own --- */

/* Functions of the storage for raft_check_storage. save and compact must stop
 * after `writes` changes of files (a write, a truncation, a rename), as if the
 * process were killed. They return 1 if they made all changes, 0 if they
 * stopped, or an error. */
struct raft_storage_trial {
    void *ctx; /* first argument of all functions */
    /* Open the storage, or create an empty one if `is_new` is set. Returns NULL
     * if this fails, with the reason in `em`. */
    struct raft_storage *(*open)(void *ctx, bool is_new, struct errmsg *em);
    /* Save the snapshot, entries and hard state in `rd`: first on disk, then in
     * the storage from which raft reads. */
    int (*save)(void *ctx, const struct raft_ready *rd, size_t writes);
    /* Save a snapshot of the application, and drop the entries that it covers.
     * If this is NULL, such snapshots are not tested. */
    int (*compact)(void *ctx, struct raft_snapshot *snap, size_t writes);
    /* Close the files, and forget everything that is not in them. */
    void (*crash)(void *ctx);
};

/* Test a storage. Simulates a crash before each change of a file, and checks
 * that the storage then has what raft needs.
 *   ERR_INVALID  `em` has the error of the storage, and when it occurred */
MUST_CHECK int raft_check_storage(const struct raft_storage_trial *t,
                                  struct errmsg *em);

/* --- version and limits of the library --- */

/* The version of this header. If the major number changes, programs must be
 * compiled again. The name of the shared library contains the major number. */
#define RAFT_VERSION_MAJOR 0
#define RAFT_VERSION_MINOR 7
#define RAFT_VERSION_PATCH 0
#define RAFT_VERSION       "0.7.0"

/* Return the version of the library with which the program runs. */
const char *raft_version(void);

#define RAFT_ENTRY_SIZE_MAX      67117376 /* data of an entry, in bytes */
#define RAFT_MEMBERS_MAX         1024     /* 1024 voters and 1024 learners */
#define RAFT_MESSAGE_ENTRIES_MAX 1000000  /* entries in a decoded message */

/* --- the library itself (internal) --- */

/* The library exports this function as rawnode_new. Unlike rawnode_new in
 * src/raft, it accepts any raft_config.applied. */
struct rawnode *raft_new_node(const struct raft_config *cfg);

/* Let a new node apply only the entries after `applied`. 0 stands for the index
 * of the stored snapshot. */
struct raft;
void raft_load_applied(struct raft *r, uint64_t applied);

#endif /* SRC_LIB_CORE_ETCDRAFT_H */
