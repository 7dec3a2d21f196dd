/* A batch writes the keys that `undo --from` has taken from an archive or a
 * backup, by grouping them into etcd transactions.
 *
 * A client cannot ask for a member's limits. So if a transaction exceeds
 * --max-txn-ops or --max-value-size, we split it in half and try again.
 *
 * While a batch exists, we defer signals (interruption.h) and finish the
 * current transaction. The batch functions then return ERR_STOPPED. */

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

struct import_batch {
    const struct endpoint *to;

    uint64_t revision; /* revision in the first response, or 0 */
    uint64_t n_set;
    uint64_t n_refused; /* keys whose condition was false */

    struct import_op *ops; /* keys that are not sent yet */
    size_t n;
    size_t bytes;
};

/* Start a batch. Only one batch can exist at a time. */
void import_batch_init(struct import_batch *b, const struct endpoint *to);
void import_batch_release(struct import_batch *b);

/* Add a key to the current transaction. If that is full, we send it first and
 * start a new one. If the line has no value, we delete the key. */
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
