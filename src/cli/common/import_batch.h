/* A batch compares or writes many keys by grouping them into etcd transactions.
 *
 * A client cannot ask for a member's limits. So if a transaction exceeds
 * --max-txn-ops or --max-value-size, we split it in half and try again.
 *
 * While a batch exists, we catch SIGINT and SIGTERM and finish the current
 * transaction, so that we know how many keys were written. The batch functions
 * then return ERR_STOPPED, and we raise the signal again at exit. A second
 * signal ends the process at once. */

#ifndef SRC_CLI_COMMON_IMPORT_BATCH_H
#define SRC_CLI_COMMON_IMPORT_BATCH_H

#include "src/cli/common/change_line.h"

struct endpoint;

/* Makes a write conditional on the revision at which the key was last written.
 * A key that does not exist has revision 0. */
struct import_condition {
    enum {
        IMPORT_ALWAYS,
        IMPORT_IF_UP_TO,
        IMPORT_IF_EQUAL
    } kind;
    uint64_t revision;
};

/* An existing lease to attach the key to. If the id is 0 and the line has a
 * TTL, we create a new lease. */
struct import_lease {
    int64_t id;
    /* The key already has this lease. We then write with ignore_lease, so that
     * we need no permission for the lease's other keys. */
    bool is_attached;
};

/* The state of a key in the cluster, apart from its value. */
struct import_current {
    uint64_t revision; /* last write, or 0 if the key does not exist */
    bool has_lease;
    /* The key already has the imported value, and has no TTL either in the file
     * or in the cluster. A write would change nothing but the revision. */
    bool is_unchanged;
};

/* Called for each key that we have compared. l->before holds the key's current
 * value in the cluster. */
typedef void import_compared_cb(void *arg, const struct change_line *l,
                                struct import_current current);

/* Called with the new revision after each request that has changed
 * something. */
typedef void import_written_cb(void *arg, uint64_t revision);

struct import_batch {
    const struct endpoint *to;
    bool is_comparison;
    import_compared_cb *cb; /* may be NULL */
    void *arg;

    /* The caller may set these two before adding keys to write. If
     * `skips_unchanged` is set, we read the keys before each transaction, and
     * skip those that already have the right value. */
    bool skips_unchanged;
    import_written_cb *written_cb; /* called with `arg` */

    uint64_t revision; /* revision in the first response, or 0 */
    uint64_t n_set;
    uint64_t n_unchanged; /* keys that we skipped; not counted in n_set */
    uint64_t n_refused;   /* keys whose condition was false */

    struct import_op *ops; /* keys that are not sent yet */
    size_t n;
    size_t bytes;
};

/* Start a batch. If `cb` is set, the batch compares keys with the cluster. If
 * it is NULL, the batch writes them. Only one batch can exist at a time. */
void import_batch_init(struct import_batch *b, const struct endpoint *to,
                       import_compared_cb *cb, void *arg);
void import_batch_release(struct import_batch *b);

/* Add a key to the current transaction. If that is full, we send it first and
 * start a new one. If the line has no value, we delete the key. `when` is
 * ignored when comparing. */
MUST_CHECK int import_batch_add(struct import_batch *b,
                                const struct change_line *l,
                                struct import_condition when,
                                struct import_lease lease, struct errmsg *em);

/* Send the current transaction. */
MUST_CHECK int import_batch_send(struct import_batch *b, struct errmsg *em);

/* Return ERR_CHANGED if any key was not written because its condition
 * failed. */
MUST_CHECK int import_batch_check(const struct import_batch *b,
                                  struct errmsg *em);

#endif /* SRC_CLI_COMMON_IMPORT_BATCH_H */
