/* `raftexample undo` puts keys back to an earlier state. It shows what would
 * change, asks for confirmation, and then writes.
 *
 * The old values come from the members' own history (cluster_undo.c), from an
 * archive (archive_undo.c), or from a backup (backup_undo.c). undo_command.c
 * chooses one of them. Each provides its own `request` function, and undo.c
 * runs the steps that they share. */

#ifndef SRC_CLI_HISTORY_UNDO_H
#define SRC_CLI_HISTORY_UNDO_H

#include "src/cli/common/key_prefix.h"
#include "src/cli/history/changes.h"

struct bulk_key;

struct undo {
    const struct command_line *c;
    bool is_from_backup; /* if set, `period` is not used */

    /* What the user asked to undo. We use `key` with --exact, and `prefix`
     * otherwise. undo_execute sets and releases both. */
    struct buf key;
    struct key_prefix prefix;
    /* Whether the user wants /teapot in an undo of /tea, or we are looking for
     * such keys (undo_overlap.h). If not, a member refuses to restore them. */
    bool takes_longer_names;

    /* The period to undo. If `request` finds nothing to undo, it must have
     * passed every change in the period through period.filter. We use those
     * counts to detect typos. */
    struct history_period period;

    /* After a dry run, this is the revision at which we listed the keys. After
     * a real run, it is the revision of the first write. */
    uint64_t revision;

    /* The writes that undo_plan_key has collected, sorted by name. */
    struct bulk_key **writes;
    size_t n_writes;
    size_t writes_cap;

    /* Print each key to restore with `p`. Unless `is_dry` is set, also restore
     * it, or leave that to undo_plan_key. If p->kept_after is not 0, do not
     * overwrite a key that has changed after that revision. */
    int (*request)(struct undo *u, bool is_dry, struct history_printer *p,
                   struct errmsg *em);
};

/* Return whether --by or --until limits the undo to some of the changes since
 * --to. */
bool undo_is_partial(const struct undo *u);

/* Return whether `key` is one of the keys that the user has named. */
bool undo_covers(const struct undo *u, struct bytes key);

/* Return the bytes with which all the keys begin that the undo covers. */
struct bytes undo_common_prefix(const struct undo *u);

/* Append the undo command `c` for `period`, leaving out its prefix. */
void undo_put_command(struct buf *b, const struct command_line *c,
                      const struct history_period *period);

/* Run the command. The caller has set u->c and u->request. */
MUST_CHECK int undo_execute(struct undo *u, struct errmsg *em);

/* With an archive or a backup, the command works out the old values itself.
 * `request` then calls this for each changed key, in the order of their names.
 * We print what the undo does with the key, and plan its write unless `is_dry`
 * is set. `ends_with_other` is for kv_undo_of. The bytes in `c` must stay valid
 * until undo_execute returns. */
MUST_CHECK int undo_plan_key(struct undo *u, const struct kv_change *c,
                             struct revision_origin origin,
                             bool ends_with_other, bool is_dry,
                             struct history_printer *p, struct errmsg *em);

#endif /* SRC_CLI_HISTORY_UNDO_H */
