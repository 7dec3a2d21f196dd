/* Warns if the prefix given to `undo` is also the name of a key.
 *
 * Somebody who types `undo /prices/tea` probably means that key, but the undo
 * also changes /prices/teapot. We call this an overlap. Scripts rely on the
 * argument being a prefix, so we don't refuse. We print a note to stderr with
 * the command for each meaning, and carry on. */

#ifndef SRC_CLI_HISTORY_UNDO_OVERLAP_H
#define SRC_CLI_HISTORY_UNDO_OVERLAP_H

#include "src/cli/history/undo.h"

struct undo_overlap {
    const struct undo *undo;
    struct buf key;    /* the key that equals the prefix, once found */
    struct buf longer; /* first longer key that the undo would change */
    uint64_t n_longer;
};

/* Start watching the keys that the undo prints with `p`. */
void undo_overlap_init(struct undo_overlap *o, const struct undo *u,
                       struct history_printer *p);
void undo_overlap_release(struct undo_overlap *o);

/* Call this after a dry run. It prints the note if there is an overlap. */
void undo_overlap_report(struct undo_overlap *o);

/* With --yes, there is normally no dry run. This makes a silent one, so that we
 * can still warn about an overlap before we write. Returns any error from the
 * dry run. */
MUST_CHECK int undo_overlap_look_ahead(struct undo *u, struct errmsg *em);

#endif /* SRC_CLI_HISTORY_UNDO_OVERLAP_H */
