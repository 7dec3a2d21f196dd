/* The plan of an import says what happens to each key, and at which revision
 * we have seen that key. Everything that an import shows or writes comes from
 * its plan. */

#ifndef SRC_CLI_COPIES_IMPORT_PLAN_H
#define SRC_CLI_COPIES_IMPORT_PLAN_H

#include "src/cli/copies/folder_names.h"
#include "src/cli/copies/import_prune.h"

struct command_line;

enum import_action {
    IMPORT_KEEP, /* the key is already as it should be */
    /* We leave the key alone, whatever happens to it. It has a lease, or it
     * exists and --missing is set, or neither the input nor --prune has it. */
    IMPORT_SPARE,
    IMPORT_CREATE,
    IMPORT_CHANGE,
    IMPORT_DELETE,
    IMPORT_OVERWRITE, /* we may not read the key, so we write it unseen */
};

#define IMPORT_ACTIONS (IMPORT_OVERWRITE + 1)

struct import_key {
    struct bytes name; /* points into `data`, as `value` does */
    struct bytes value;
    uint64_t ttl_s;       /* 0 if the key is permanent */
    uint64_t exported_at; /* its revision in the input, or 0 */
    size_t position;      /* the order in which we have added the keys */
    bool is_in_input;     /* false if we have only found it in the cluster */

    /* These fields are set by import_plan_compare. */
    enum import_action action;
    uint64_t revision;   /* its last write, or 0 if it does not exist */
    struct bytes before; /* the value that we change or delete; owned */
    bool has_lease;
    bool has_other_value; /* it exists, but not with `value` */

    uint8_t data[];
};

struct import_plan {
    const struct command_line *c;
    struct import_prune prune;
    struct import_key **keys; /* sorted by name after import_plan_compare */
    size_t n_keys;
    size_t cap;
    size_t n_added;
    size_t n_sorted; /* so many of the first keys are in order */
    bool is_folder;
    struct buf empty_folders; /* as prefixes, each followed by a 0 byte */

    /* These fields are set by import_plan_compare. Users think of a mark as the
     * mode of a file, so the counts leave marks out. */
    size_t n_modes; /* files of which only the mode changes */
    size_t counts[IMPORT_ACTIONS];
    size_t n_input; /* distinct keys in the input */
    size_t n_newer;
    bool
        is_blind; /* we may not read the keys, so we write without conditions */
    /* The cluster's revisions when we began to read, and when we finished. */
    uint64_t first_revision;
    uint64_t last_revision;
    /* The keys to write, and after them the keys to delete. With this order, a
     * renamed key is never missing under both names. */
    struct import_key **changes;
    size_t n_changes;
};

/* `c` is borrowed, and must outlive the plan. */
void import_plan_init(struct import_plan *p, const struct command_line *c);
void import_plan_release(struct import_plan *p);

/* Add a key of the input. If a name occurs twice, its last value counts. */
struct import_key *import_plan_add(struct import_plan *p, struct bytes name,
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

/* Return whether `k` only says that a file is executable (folder_names.h). In
 * the import of a file, a mark is a key like any other. */
static inline bool import_key_is_mark(const struct import_plan *p,
                                      const struct import_key *k)
{
    return p->is_folder && folder_name_marked(k->name).len > 0;
}

/* Return whether we would overwrite a value that is newer than the export. */
static inline bool import_key_is_newer(const struct import_key *k)
{
    return k->action == IMPORT_CHANGE && k->exported_at > 0 &&
           k->revision > k->exported_at;
}

/* Sort keys by their names. */
void import_keys_sort(struct import_key **keys, size_t n);

#endif /* SRC_CLI_COPIES_IMPORT_PLAN_H */
