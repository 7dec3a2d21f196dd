/* The command `undo`: shows what would change, asks for confirmation, and
 * restores the keys. Old values are from the members or an archive
 * (archive_undo.c). */

#ifndef SRC_CLI_UNDO_H
#define SRC_CLI_UNDO_H

#include "src/cli/changes.h"

struct undo {
    const struct command_line *c;

    /* If there is nothing to undo, `request` must have passed all changes of
     * the period to its filter. */
    struct history_period period;

    /* After a dry run, the revision at which the keys were listed. Otherwise
     * the revision of the first write. */
    uint64_t revision;

    /* Restore the keys, and pass them to `p`. With `is_dry`, change nothing.
     * Fail if a key has changed after the revision p->kept_after, unless that
     * is 0. */
    int (*request)(struct undo *u, bool is_dry, struct history_printer *p,
                   struct errmsg *em);
};

/* Return whether only some of the changes since --to are undone. */
bool undo_is_partial(const struct undo *u);

/* Run the command. The caller has set u->c and u->request. */
MUST_CHECK int undo_execute(struct undo *u, struct errmsg *em);

#endif /* SRC_CLI_UNDO_H */
