/* Divides the changes of a plan (bulk_plan.h) into parts. Each part is one
 * transaction, and so one revision. An ordinary plan has only one part. If that
 * is too large for one request, we send it in *pieces*, which the cluster
 * stages and then runs together (src/kv/txn_staging.h). Several parts are the
 * last resort, and the import of a folder only gets them from etcd.
 *
 * A part is written only if its keys still have the revisions in the plan.
 * That alone would let two imports leave a mixture, if each changes other keys.
 * So the first part also gets guards, as far as they fit. These are conditions
 * on the keys that we do not write. */

#ifndef SRC_CLI_COMMON_BULK_PARTS_H
#define SRC_CLI_COMMON_BULK_PARTS_H

#include "src/cli/common/bulk_plan.h"
#include "src/client/cluster_calls.h"

/* Each level includes the one before it. */
enum bulk_guards {
    GUARDS_NONE,
    GUARDS_FOLDER, /* no key in the plan's folders is new or written */
    GUARDS_ALL,    /* the keys that we keep still have their revisions */
};

struct bulk_part {
    struct bulk_key *const *keys; /* borrowed */
    size_t n_keys;
    enum bulk_guards guards;
};

struct bulk_part_list {
    struct bulk_part *items;
    size_t n;
    size_t cap;
};

struct bulk_parts {
    struct bulk_plan plan;
    bool is_etcd;        /* the server lacks our calls for large transactions */
    uint64_t weight_max; /* of a part in pieces; 0 if there can be none */
    bool is_undoable;    /* we can promise an undo */
    struct bulk_part_list list;

    /* These are only set if the one part in `list` has pieces. A piece may also
     * have keys that we keep, for which it has only conditions. */
    struct bulk_part_list pieces;
    struct bulk_key **sorted; /* the keys of all pieces; owned */
    uint64_t id;              /* under which the cluster stages them */
};

/* Divide the plan into parts, and make sure that the cluster would accept them:
 * that they are small enough, that we may write their keys, and that there is
 * room. This changes no key. Release *out even after an error. */
MUST_CHECK int bulk_parts_make(struct bulk_plan plan, struct bulk_parts *out,
                               struct errmsg *em);
void bulk_parts_release(struct bulk_parts *parts);

/* Create the leases that a part needs, and append the request that writes it.
 * Any pieces must be staged first. */
MUST_CHECK int bulk_parts_encode(const struct bulk_parts *parts,
                                 const struct bulk_part *part,
                                 const struct endpoint *to, struct buf *body,
                                 struct errmsg *em);

/* Append the request that stages the piece `i`, or that drops all pieces. */
void bulk_parts_encode_piece(const struct bulk_parts *parts, size_t i,
                             struct buf *body);
void bulk_parts_encode_cancel(const struct bulk_parts *parts, struct buf *body);

/* Return the path to which these requests are sent. */
const char *bulk_parts_target(const struct bulk_parts *parts);

#endif /* SRC_CLI_COMMON_BULK_PARTS_H */
