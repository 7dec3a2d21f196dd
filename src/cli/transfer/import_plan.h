/* The plan of an import says what happens to each key, and at which revision
 * we have seen that key. Everything that an import shows or writes comes from
 * its plan.
 *
 * We spare a key if it has a lease, if it exists and --missing is set, or if
 * neither the input nor --prune has it. */

#ifndef SRC_CLI_TRANSFER_IMPORT_PLAN_H
#define SRC_CLI_TRANSFER_IMPORT_PLAN_H

#include "src/cli/transfer/folder_names.h"
#include "src/cli/transfer/import_prune.h"

struct import_plan {
    const struct command_line *c;
    struct import_prune prune;
    struct bulk_key **keys; /* owned; import_plan_compare sorts them */
    size_t n_keys;
    size_t cap;
    size_t n_added;
    size_t n_sorted; /* so many of the first keys are in order */
    bool is_folder;
    struct buf empty_folders; /* as prefixes, each followed by a 0 byte */

    /* These fields are set by import_plan_compare. Users think of a mark as the
     * mode of a file, so the counts leave marks out. */
    size_t n_modes; /* files of which only the mode changes */
    size_t counts[BULK_ACTIONS];
    size_t n_input; /* distinct keys in the input */
    size_t n_newer;
    bool
        is_blind; /* we may not read the keys, so we write without conditions */
    /* The cluster's revisions when we began to read, and when we finished. */
    uint64_t first_revision;
    uint64_t last_revision;
    /* The keys to write, and after them the keys to delete. With this order, a
     * renamed key is never missing under both names. */
    struct bulk_key **changes;
    size_t n_changes;
};

/* `c` is borrowed, and must outlive the plan. */
void import_plan_init(struct import_plan *p, const struct command_line *c);
void import_plan_release(struct import_plan *p);

/* Add a key of the input. If a name occurs twice, its last value counts. */
struct bulk_key *import_plan_add(struct import_plan *p, struct bytes name,
                                 struct bytes value);

/* Add a key that we have found in the cluster. */
void import_plan_add_found(struct import_plan *p, struct bytes name);

/* Read the keys in the cluster, and decide what to do with each. A second call
 * replaces the results of the first. Returns 0 or an error of cluster_call. */
MUST_CHECK int import_plan_compare(struct import_plan *p,
                                   const struct endpoint *to,
                                   struct errmsg *em);

/* Return ERR_REFUSED if the plan looks like a mistake, because it is meant to
 * change a key that has a lease, would delete keys beside the folder of
 * --prune, or fails import_tree_check. */
MUST_CHECK int import_plan_check(const struct import_plan *p,
                                 struct errmsg *em);

/* Return the plan as bulk_parts_make takes it. It borrows from `p`. */
struct bulk_plan import_plan_to_bulk(const struct import_plan *p);

/* Return whether `k` only says that a file is executable (executable_mark.h).
 * In the import of a file, a mark is a key like any other. */
static inline bool import_key_is_mark(const struct import_plan *p,
                                      const struct bulk_key *k)
{
    return p->is_folder && folder_name_marked(k->name).len > 0;
}

/* Return whether we would overwrite a value that is newer than the export. */
static inline bool import_key_is_newer(const struct bulk_key *k)
{
    return k->action == BULK_CHANGE && k->exported_at > 0 &&
           k->revision > k->exported_at;
}

#endif /* SRC_CLI_TRANSFER_IMPORT_PLAN_H */
