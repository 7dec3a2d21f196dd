/* Walks through the changes that have led to a run, oldest first, for
 * `changes`, `undo` and `view`.
 *
 * A walk consists of *legs*. Each leg is a replay inside one run, and between
 * two legs lies a gap or a restore:
 *
 *     while (walk_next_leg(&w)) {
 *         while (walk_line(&w)) {
 *         }
 *         replayer_end(&w.replay);
 *     }
 */

#ifndef SRC_ARCHIVE_WALK_H
#define SRC_ARCHIVE_WALK_H

#include "src/archive/replayer.h"

/* What lies before a leg. */
enum walk_boundary {
    WALK_START,
    WALK_BASE,    /* nothing, but a base replaces a store that lacked keys */
    WALK_GAP,     /* missing lines */
    WALK_RESTORE, /* the restore of the leg's cluster */
};

struct walk {
    /* Set by the caller. `replay` is set up as for the last run. */
    struct replayer replay;
    struct archive_moment since; /* begin before this moment, if possible */
    /* Follow a parent up to the time of the restore, and not only up to the
     * restored point. */
    bool has_lost_changes;
    bool allows_partial; /* a leg may begin without a base */

    /* About the current leg. */
    enum walk_boundary boundary;
    bool has_kept_store;    /* it goes on with the store of the previous leg */
    const struct run *left; /* the run of the previous leg, or NULL */
    struct point left_at;   /* the end of the previous leg */
    uint64_t limit;         /* last revision of the leg */

    struct run_set todo;      /* the remaining runs, newest first */
    size_t next_base;         /* index in the files of the current run */
    struct archive_moment at; /* replay.at and replay.stop for the last run */
    struct point stop;
};

/* Find the runs of the walk. */
void walk_init(struct walk *w);

/* Release `w`, except w->replay. */
void walk_release(struct walk *w);

/* Begin the next leg. Returns false if there is none. */
bool walk_next_leg(struct walk *w);

/* Apply the next line of the leg. Returns false at its end. */
bool walk_line(struct walk *w);

/* After a leg: return whether the next one will go on with the same store. */
bool walk_keeps_store(const struct walk *w);

#endif /* SRC_ARCHIVE_WALK_H */
