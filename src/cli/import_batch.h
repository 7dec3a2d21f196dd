/* Compares or sets the keys of an import in transactions of etcd's API. */

#ifndef SRC_CLI_IMPORT_BATCH_H
#define SRC_CLI_IMPORT_BATCH_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct command_line;
struct change_line;

/* Maximum number of keys in a transaction. Nodes accept 128 operations. */
#define IMPORT_BATCH_KEYS 100

struct import_lease {
    uint64_t ttl;
    char id[24];
};

/* Receives a line of the import. l->before is the key's value in the cluster.
 * `revision` is the key's last revision, or 0 for a new key. */
typedef void import_compared_cb(void *arg, const struct change_line *l,
                                uint64_t revision);

struct import_batch {
    const struct command_line *c;
    import_compared_cb *cb;
    void *arg;
    bool is_comparison;
    /* Revision of the first comparison, or 0. Keys that were written later are
     * not overwritten, unless --yes is given. */
    uint64_t compared_at;
    uint64_t revision; /* of the first transaction that sets keys */
    uint64_t n_set;
    uint64_t n_refused; /* keys left unchanged */

    /* The current transaction as JSON, and the input lines that are in it. */
    struct buf txn;
    size_t n;
    struct change_line *lines; /* IMPORT_BATCH_KEYS */
    struct import_lease leases[IMPORT_BATCH_KEYS];
    size_t n_leases;
};

void import_batch_init(struct import_batch *b, const struct command_line *c,
                       import_compared_cb *cb, void *arg);
void import_batch_release(struct import_batch *b);

/* Add a key to the current transaction. A full transaction is sent first. */
MUST_CHECK int import_batch_compare(struct import_batch *b,
                                    const struct change_line *l,
                                    struct errmsg *em);
MUST_CHECK int import_batch_set(struct import_batch *b,
                                const struct change_line *l, struct errmsg *em);

/* Set the key to l->value, or delete it if the line has no value. Leaves the
 * key unchanged if its last revision is not `last`. 0 stands for a missing
 * key. */
MUST_CHECK int import_batch_restore(struct import_batch *b,
                                    const struct change_line *l, uint64_t last,
                                    struct errmsg *em);

/* Send the last transaction. Returns ERR_CHANGED if keys were not set, because
 * somebody has written them since the comparison. */
MUST_CHECK int import_batch_end(struct import_batch *b, struct errmsg *em);

#endif /* SRC_CLI_IMPORT_BATCH_H */
