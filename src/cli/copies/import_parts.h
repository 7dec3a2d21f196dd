/* Divides the changes of a plan into parts. Each part is one transaction, and
 * so one revision. An ordinary import has only one part. If that is too large
 * for one request, we send it in *pieces*, which the cluster stages and then
 * runs together (src/kv/staging.h). Several parts are the last resort, and a
 * folder only gets them from etcd.
 *
 * A part is written only if its keys still have the revisions in the plan.
 * That alone would let two imports leave a mixture, if each changes other keys.
 * So the first part also gets guards, as far as they fit. These are conditions
 * on the keys that we do not write. */

#ifndef SRC_CLI_COPIES_IMPORT_PARTS_H
#define SRC_CLI_COPIES_IMPORT_PARTS_H

#include "src/cli/copies/import_plan.h"

/* Each level includes the one before it. */
enum import_guards {
    GUARDS_NONE,
    GUARDS_FOLDER, /* no key below --prune has been created or written */
    GUARDS_ALL,    /* the keys that we keep still have their revisions */
};

struct import_part {
    struct import_key *const *keys; /* borrowed */
    size_t n_keys;
    enum import_guards guards;
};

struct import_part_list {
    struct import_part *items;
    size_t n;
    size_t cap;
};

struct import_parts {
    const struct import_plan *plan;
    /* Whether the member has our calls for large transactions. etcd and
     * release 0.8 lack them. */
    bool are_large;
    uint64_t weight_max; /* of a part in pieces; 0 if there can be none */
    bool is_undoable;    /* we can promise an undo */
    struct import_part_list list;

    /* These are only set if the one part in `list` has pieces. A piece may also
     * have keys that we keep, for which it has only conditions. */
    struct import_part_list pieces;
    struct import_key **sorted; /* the keys of all pieces; owned */
    uint64_t id;                /* under which the cluster stages them */
};

/* Divide the plan into parts, and make sure that the cluster would accept them:
 * that they are small enough, that we may write their keys, and that there is
 * room. This changes no key. Release *out even after an error. */
MUST_CHECK int import_parts_make(const struct import_plan *plan,
                                 struct import_parts *out, struct errmsg *em);
void import_parts_release(struct import_parts *parts);

/* Create the leases that a part needs, and append the request that writes it.
 * Any pieces must be staged first. */
MUST_CHECK int import_parts_encode(const struct import_parts *parts,
                                   const struct import_part *part,
                                   const struct endpoint *to, struct buf *body,
                                   struct errmsg *em);

/* Append the request that stages the piece `i`, or that drops all pieces. */
void import_parts_encode_piece(const struct import_parts *parts, size_t i,
                               struct buf *body);
void import_parts_encode_cancel(const struct import_parts *parts,
                                struct buf *body);

/* Return the path to which these requests are sent. */
const char *import_parts_target(const struct import_parts *parts);

#endif /* SRC_CLI_COPIES_IMPORT_PARTS_H */
