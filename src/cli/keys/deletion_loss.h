/* Finds out what an undo could not bring back after `del --prefix`.
 *
 * An undo leaves out the keys that had a lease. It also needs the deleted
 * values, which the cluster drops within seconds if they exceed its history. */

#ifndef SRC_CLI_KEYS_DELETION_LOSS_H
#define SRC_CLI_KEYS_DELETION_LOSS_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct endpoint;

struct deletion_loss {
    uint64_t n_leased;
    struct buf leased; /* a line for each of the first keys with a lease */
    uint64_t bytes;    /* of all keys, counted as for --max-data */
    uint64_t limit;    /* an undo can bring back this many bytes */
};

/* Look at the keys that begin with `prefix`. A real etcd and members of 0.9
 * tell us of no leases and no limit. Release *out in any case. */
MUST_CHECK int deletion_loss_find(const struct endpoint *to,
                                  struct bytes prefix,
                                  struct deletion_loss *out, struct errmsg *em);
void deletion_loss_release(struct deletion_loss *loss);

/* Print to stderr which keys have a lease, if any do. */
void deletion_loss_print_leased(const struct deletion_loss *loss);

#endif /* SRC_CLI_KEYS_DELETION_LOSS_H */
