/* Replays all the changes that led up to a run, oldest first. Unlike a single
 * replayer, a walk continues across gaps and restores. The commands `changes`,
 * `undo` and `view` use it. It leaves an old cluster at the state that was
 * restored, so it never passes the changes that a restore threw away.
 *
 * A walk is divided into *legs*. A leg is a stretch of one run that we can
 * replay without a break. Use it like this:
 *
 *     while (walk_next_leg(&w)) {
 *         while (walk_line(&w)) {
 *         }
 *         replayer_end(&w.replay);
 *     } */

#ifndef SRC_ARCHIVE_HISTORY_WALK_H
#define SRC_ARCHIVE_HISTORY_WALK_H

#include "src/archive/replayer.h"

/* Why the walk had to begin a new leg, which is a stretch without a break. */
enum walk_boundary {
    WALK_START,
    /* Nothing is missing. We started without a base, and have now reached one
     * that supplies the older keys. */
    WALK_BASE,
    WALK_GAP,     /* some changes are missing */
    WALK_RESTORE, /* we move on to a cluster that was restored */
};

struct walk {
    /* The caller sets these fields. Set up `replay` as if to replay only the
     * last run. */
    struct replayer replay;
    struct archive_moment since; /* begin before this moment, if possible */
    bool allows_partial; /* we may start without a base, and lack older keys */

    /* These fields describe the stretch (leg) that we are replaying now. */
    enum walk_boundary boundary;
    bool has_kept_store; /* we carried the store over from the previous leg */
    const struct run *left; /* the run that we replayed before, or NULL */
    struct point left_at;   /* the point at which we stopped in `left` */
    uint64_t limit;         /* stop after this revision */

    struct run_set todo; /* the runs still to replay, newest first */
    size_t next_base;    /* index of the first file that may be our next base */
    /* The caller's values of replay.at and replay.stop. We save them here,
     * because they only apply to the last run. */
    struct archive_moment at;
    struct point stop;
};

/* Return the last revision of `run` that a walk up to the run `last` would
 * replay, or 0 if that walk does not pass through `run`. */
uint64_t walk_last_revision(const struct runs *all, const struct run *last,
                            const struct run *run);

/* Work out which runs we have to replay. Call this after setting the caller's
 * fields. */
void walk_init(struct walk *w);

/* Release `w`. The caller must release w->replay separately. */
void walk_release(struct walk *w);

/* Start on the next unbroken stretch of changes. Returns false if the walk is
 * finished. */
bool walk_next_leg(struct walk *w);

/* Apply the next line. Returns false at the end of the current stretch. */
bool walk_line(struct walk *w);

/* Call this when walk_line has returned false. Returns true if the next run
 * starts exactly where we stopped, so that we can keep the same store. */
bool walk_keeps_store(const struct walk *w);

#endif /* SRC_ARCHIVE_HISTORY_WALK_H */
