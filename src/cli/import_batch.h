/* Compares or writes many keys, in transactions of etcd's API.
 *
 * A client cannot read the limits of a member. Therefore, a transaction that
 * exceeds --max-txn-ops or --max-value-size is sent again in two halves.
 *
 * While a batch exists, SIGINT and SIGTERM only stop it after the current
 * transaction, so that the number of written keys is known. Its functions then
 * return ERR_STOPPED, and the process ends by this signal when it exits. A
 * second signal ends the process at once. */

#ifndef SRC_CLI_IMPORT_BATCH_H
#define SRC_CLI_IMPORT_BATCH_H

#include "src/cli/change_line.h"

struct endpoint;

/* Condition for the revision of the last write of a key, which is 0 if the key
 * does not exist. */
struct import_condition {
    enum {
        IMPORT_ALWAYS,
        IMPORT_IF_UP_TO,
        IMPORT_IF_EQUAL
    } kind;
    uint64_t revision;
};

/* An existing lease for a key. If the id is 0, a line with a TTL gets a new
 * lease. */
struct import_lease {
    int64_t id;
    /* The key has this lease already, so the client needs no rights for the
     * lease's other keys. */
    bool is_attached;
};

/* What a comparison has found out about a key, besides its value. */
struct import_current {
    uint64_t revision; /* of the last write, or 0 if the key does not exist */
    bool has_lease;
    /* The key has the value of the line, and neither of them has a TTL. A write
     * would change nothing but the revision. */
    bool is_unchanged;
};

/* Receives a line of the import. l->before is the key's value in the cluster.
 */
typedef void import_compared_cb(void *arg, const struct change_line *l,
                                struct import_current current);

/* Receives a revision that the batch has made. */
typedef void import_written_cb(void *arg, uint64_t revision);

struct import_batch {
    const struct endpoint *to;
    bool is_comparison;
    import_compared_cb *cb; /* may be NULL */
    void *arg;

    /* The caller may set these before it adds keys to write. With
     * `skips_unchanged`, we read the keys of each transaction first, and leave
     * out those that are unchanged (import_current). */
    bool skips_unchanged;
    import_written_cb *written_cb; /* gets `arg` */

    uint64_t revision; /* of the first response, or 0 */
    uint64_t n_set;
    uint64_t n_unchanged; /* keys that were left out; not counted in n_set */
    uint64_t n_refused;   /* keys whose condition was false */

    struct import_op *ops; /* keys that are not sent yet */
    size_t n;
    size_t bytes;
};

/* Begin to compare keys with those in the cluster or, if `cb` is NULL, to write
 * them. Only one batch can exist at a time. */
void import_batch_init(struct import_batch *b, const struct endpoint *to,
                       import_compared_cb *cb, void *arg);
void import_batch_release(struct import_batch *b);

/* Add a key to the current transaction. A full transaction is sent first. A
 * line without a value deletes its key. A comparison ignores the condition. */
MUST_CHECK int import_batch_add(struct import_batch *b,
                                const struct change_line *l,
                                struct import_condition when,
                                struct import_lease lease, struct errmsg *em);

/* Send the current transaction. */
MUST_CHECK int import_batch_send(struct import_batch *b, struct errmsg *em);

/* Return ERR_CHANGED if a condition was false. */
MUST_CHECK int import_batch_check(const struct import_batch *b,
                                  struct errmsg *em);

#endif /* SRC_CLI_IMPORT_BATCH_H */
