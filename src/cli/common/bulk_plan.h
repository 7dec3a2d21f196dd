/* `import` and `undo --from` write many keys at once, in the same three steps:
 *
 *   1. The command reads the keys (bulk_lookup.h), and makes a plan. That says
 *      what happens to each key, and at which revision we have seen it.
 *   2. We divide the plan into requests that the cluster accepts
 *      (bulk_parts.h).
 *   3. We send them, and survive the failure of a member (bulk_write.h).
 *
 * Everything in a plan belongs to the command that has made it. */

#ifndef SRC_CLI_COMMON_BULK_PLAN_H
#define SRC_CLI_COMMON_BULK_PLAN_H

#include "src/base/common.h"

struct command_line;

enum bulk_action {
    BULK_KEEP,  /* the key is already as it should be */
    BULK_SPARE, /* we leave the key alone, whatever happens to it */
    BULK_CREATE,
    BULK_CHANGE,
    BULK_DELETE,
    BULK_OVERWRITE, /* we may not read the key, so we write it unseen */
};

#define BULK_ACTIONS (BULK_OVERWRITE + 1)

struct bulk_key {
    enum bulk_action action;
    struct bytes name;
    struct bytes value;
    /* The key's lease after the write, or 0. For a key with a TTL, we create
     * the lease just before we write it. */
    int64_t lease;
    uint64_t ttl_s;

    /* What we have seen in the cluster. */
    uint64_t revision;   /* its last write, or 0 if it does not exist */
    struct bytes before; /* the value that we change or delete */
    bool has_lease;      /* if we write such a key, it keeps that lease */

    /* Only an import uses the rest (src/cli/transfer/import_plan.h). */
    bool has_other_value; /* it exists, but not with `value` */
    bool is_in_input;     /* false if we have only found it in the cluster */
    uint64_t exported_at; /* its revision in the input, or 0 */
    size_t position;      /* the order in which we have added the keys */
    uint8_t data[];       /* the bytes of `name` and `value` */
};

struct bulk_plan {
    const struct command_line *c;
    struct bulk_key *const *keys; /* sorted by name */
    size_t n_keys;
    /* The keys that we write or delete, in the order in which we do so. */
    struct bulk_key *const *changes;
    size_t n_changes;
    /* Prefixes below which `keys` has all the keys of the cluster. */
    const struct bytes *folders;
    size_t n_folders;
    bool needs_one_revision; /* we refuse to write it in several parts */
    bool is_blind; /* we may not read the keys, so we have no conditions */
    /* The cluster's revisions when we began to read, and when we finished. */
    uint64_t first_revision;
    uint64_t last_revision;
};

#endif /* SRC_CLI_COMMON_BULK_PLAN_H */
