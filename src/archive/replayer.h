/* A replayer rebuilds the state of a cluster from one run (timelines.h). It
 * loads a base, which is a full backup, and applies the later changes until it
 * reaches the requested moment. */

#ifndef SRC_ARCHIVE_REPLAYER_H
#define SRC_ARCHIVE_REPLAYER_H

#include "src/archive/change_chain.h"
#include "src/archive/playback.h"
#include "src/archive/point_in_time.h"

/* Whether a line comes before or after a requested time or revision. */
enum line_order {
    ORDER_BEFORE, /* a line at the requested revision counts as before */
    ORDER_UNCERTAIN,
    ORDER_AFTER,
};

enum line_order line_order(const struct line *l,
                           const struct archive_moment *m);

/* Return whether everything in `base` was written before the moment `m`. */
bool base_is_before(const struct archive_file *base,
                    const struct archive_moment *m);

/* A range of changes that we cannot place before or after a requested time,
 * because they have no timestamp or a clock was wrong. */
struct doubt {
    uint64_t first; /* first revision, or 0 if the range is empty */
    uint64_t last;
    int64_t from;  /* earliest time of the changes; 0 if unknown */
    int64_t until; /* latest time of the changes */
};

void doubt_add(struct doubt *d, const struct line *l);

struct replayer {
    /* The caller sets this first group of fields, and zeroes all the others. */
    const struct runs *all;
    const struct run *run;
    struct archive_moment at; /* apply the lines up to this moment */
    struct bytes prefix;      /* see playback.prefix */
    /* Stop at this point even if `at` is later. Ignored if stop.sum is 0. */
    struct point stop;
    int64_t now;     /* the current time, or 0; see run_last_second */
    playback_cb *cb; /* NULL if changes are not needed */
    void *arg;
    struct buf *notes; /* receives warnings; may be NULL */

    /* The state that we have rebuilt so far. */
    struct kvstore *store; /* NULL until we find a starting state; owned */
    struct point point;
    int64_t second; /* time of the last change; 0 if unknown */
    int64_t until;  /* nothing changed until this time; 0 if unknown */
    const struct run_file *base; /* the base that we started from, or NULL */
    /* The file that we last applied a change from. */
    const struct run_file *source;
    bool is_reached; /* we stopped because we reached `at` or `stop` */
    bool lacks_ttl;  /* a lease may have got LOST_TTL instead of its real TTL */
    /* The result may depend on a file that we only guessed to be in this run
     * (catalog_file.is_unproven). */
    bool is_unproven;
    /* Changes that we have applied, although they may have been made after
     * `at`. */
    struct doubt doubt;

    struct chain chain;
    struct playback playback;
    struct line line; /* the line that we read last */
    /* In the old format, a member stamped a change to users when it noticed it,
     * which may be too late. So if such a line seems to be after `at`, we keep
     * its users here. We apply them if a change from before `at` follows. */
    struct buf users;
};

enum replay_result {
    /* Success. If you asked for the last state, also check
     * replayer_is_complete. */
    REPLAY_DONE,
    REPLAY_NO_BASE,   /* we found no state to start from */
    REPLAY_TOO_SHORT, /* the run ends before the requested moment */
    REPLAY_UNCERTAIN, /* see replayer.doubt */
    REPLAY_WRONG,     /* a change contradicts the state before it */
};

/* Rebuild the state at r->at. We start from the newest base before that moment,
 * and try older ones if it does not work. */
enum replay_result replayer_restore(struct replayer *r);

/* Return whether the replay got as far as it could, either to the requested
 * moment or to the end of the run. */
bool replayer_is_complete(const struct replayer *r);

void replayer_release(struct replayer *r);

/* --- the steps of replayer_restore, for history_walk.c --- */

/* Return whether `file` is a base that we may start from. It must not be known
 * to be bad, and must not be later than r->at or r->stop. */
bool replayer_may_load(const struct replayer *r, const struct run_file *file);

/* Start the replay from `base`. If we cannot load it, mark it as bad and return
 * false. */
bool replayer_load(struct replayer *r, const struct run_file *base);

/* Start the replay at the beginning of the run, without a base. A new cluster
 * starts empty, and a restored cluster starts with its parent's state. Returns
 * false if neither applies, or if we cannot rebuild the parent's state. */
bool replayer_load_first(struct replayer *r);

/* Start the replay at the beginning of the run, and keep using r->store. It
 * must already hold the state at that point. */
void replayer_keep_store(struct replayer *r);

/* Start the replay at the beginning of the run with an empty store, although
 * the cluster already had keys. Those keys will be missing. */
void replayer_begin_partial(struct replayer *r);

/* Apply the next line. Returns false if there is none, or if it lies beyond
 * r->at, r->stop or the revision `limit`. */
bool replayer_line(struct replayer *r, uint64_t limit);

/* Call this after the last line, to clean up the store and set r->until. */
void replayer_end(struct replayer *r);

/* Return the outcome of the replay. Call replayer_end first. */
enum replay_result replayer_result(const struct replayer *r);

#endif /* SRC_ARCHIVE_REPLAYER_H */
