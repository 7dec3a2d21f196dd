/* Warns if the prefix of an undo is also the name of a key.
 *
 * Somebody who types `undo /prices/tea` probably means that key, but the undo
 * also changes /prices/teapot. We call this an overlap. Programs rely on the
 * name being a prefix, so we only print a note to stderr, with the command for
 * each meaning, and the undo goes on. */

#ifndef SRC_CLI_UNDO_OVERLAP_H
#define SRC_CLI_UNDO_OVERLAP_H

#include "src/cli/undo.h"

struct undo_overlap {
    const struct undo *undo;
    struct buf key; /* the name as a key is spelled; empty until we find it */
    struct buf longer; /* the first of the longer keys that would change */
    uint64_t n_longer;
};

/* Begin to observe the keys that a request passes to `p`. */
void undo_overlap_init(struct undo_overlap *o, const struct undo *u,
                       struct history_printer *p);
void undo_overlap_release(struct undo_overlap *o);

/* Call this after a dry run. It prints the note if there is an overlap. */
void undo_overlap_report(struct undo_overlap *o);

/* An undo with --yes has no dry run that the user sees. So we make a silent
 * one, in order to print the note before we write. Returns its error. */
MUST_CHECK int undo_overlap_look_ahead(struct undo *u, struct errmsg *em);

#endif /* SRC_CLI_UNDO_OVERLAP_H */
