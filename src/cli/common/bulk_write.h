/* Sends the parts of a plan to the cluster (see bulk_plan.h). */

#ifndef SRC_CLI_COMMON_BULK_WRITE_H
#define SRC_CLI_COMMON_BULK_WRITE_H

#include "src/cli/common/bulk_parts.h"
#include "src/client/retry.h"

/* A writer can carry out several plans, and counts what all have written. */
struct bulk_writer {
    struct retrier retrier;
    uint64_t *revisions; /* of the parts that are written */
    size_t n_parts;
    size_t n_keys;      /* in these parts */
    size_t n_uncertain; /* keys in the next part, if we may have written it */
    uint64_t revision;  /* at which the next part was not written yet */

    /* Private to bulk_write.c. These describe the current request. */
    const struct bulk_parts *parts;
    const struct bulk_part *part; /* nullptr while we stage pieces */
    struct buf body;
    bool may_try_next; /* the last attempt has had no effect */
    int result;
};

void bulk_writer_init(struct bulk_writer *w, const struct command_line *c);
void bulk_writer_release(struct bulk_writer *w);

/* Write the parts in their order, and stop at the first that fails. Call
 * interruption_defer first, so that you can still say what was written.
 *
 * Returns ERR_CHANGED if another client has changed a key since the plan,
 * ERR_STOPPED after a signal, or an error of cluster_call. */
MUST_CHECK int bulk_write(struct bulk_writer *w, const struct bulk_parts *parts,
                          struct errmsg *em);

/* Let the message of the error `rc` say how many of `n_changes` were written,
 * and return `rc`. */
int bulk_writer_explain(const struct bulk_writer *w, int rc, size_t n_changes,
                        struct errmsg *em);

#endif /* SRC_CLI_COMMON_BULK_WRITE_H */
