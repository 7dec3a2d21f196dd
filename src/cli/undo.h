/* The command `undo`: shows what would change, asks for confirmation, and
 * restores the keys. Old values are from the members or an archive
 * (src/cli/archive_undo.c). */

#ifndef SRC_CLI_UNDO_H
#define SRC_CLI_UNDO_H

#include "src/cli/changes.h"

struct undo {
    const struct command_line *c;
    char to[HISTORY_MOMENT_SIZE];

    /* Results of the last request. */
    /* After a dry run, the revision at which the keys were listed. Otherwise
     * the revision of the first write. */
    uint64_t revision;
    uint64_t n;      /* keys to restore */
    uint64_t n_kept; /* keys left unchanged, because others overwrote them */

    /* Restore the keys, and print at most `shown_max` of them. With `is_dry`,
     * change nothing. If `unless_after` is not 0, fail if a key has changed
     * after this revision. */
    int (*request)(struct undo *u, bool is_dry, uint64_t unless_after,
                   uint64_t shown_max, struct errmsg *em);
};

/* Run the command. The caller has set u->c and u->request. */
MUST_CHECK int undo_execute(struct undo *u, struct errmsg *em);

#endif /* SRC_CLI_UNDO_H */
