/* Replays one run: loads a base, and applies the lines after it to a store. */

#ifndef SRC_ARCHIVE_REPLAYER_H
#define SRC_ARCHIVE_REPLAYER_H

#include "src/archive/chain.h"
#include "src/archive/playback.h"
#include "src/archive/query.h"

/* The position of a line relative to a moment. */
enum line_order {
    ORDER_BEFORE, /* before the time, or up to the revision */
    ORDER_UNCERTAIN,
    ORDER_AFTER,
};

enum line_order line_order(const struct line *l,
                           const struct archive_moment *m);

/* Return whether all of a base is from before the moment. */
bool base_is_before(const struct archive_file *base,
                    const struct archive_moment *m);

/* Changes that may have been made before or after a requested time, because
 * their time is unknown or a clock was wrong. */
struct doubt {
    uint64_t first; /* first revision; 0: no changes */
    uint64_t last;
    int64_t from;  /* earliest time of the changes; 0 if unknown */
    int64_t until; /* latest time of the changes */
};

void doubt_add(struct doubt *d, const struct line *l);

struct replayer {
    /* Set by the caller. All other fields begin as zeros. */
    const struct runs *all;
    const struct run *run;
    struct archive_moment at; /* apply the lines up to this moment */
    struct point stop;  /* and not beyond this point, unless its sum is 0 */
    uint64_t inherited; /* apply the changes up to it, whatever their times */
    int64_t now;        /* as for run_last_second */
    playback_cb *cb;    /* NULL if changes are not needed */
    void *arg;
    struct buf *notes; /* receives warnings; may be NULL */

    /* The state so far. */
    struct kvstore *store; /* owned; NULL before a beginning was found */
    struct point point;
    int64_t second; /* time of the last change; 0 if unknown */
    int64_t until;  /* the state was current until then; 0 if unknown */
    const struct run_file *base;   /* from which `store` was made, or NULL */
    const struct run_file *source; /* the last file that was applied */
    bool is_reached;               /* the next line is after `at` or `stop` */
    bool lacks_ttl;     /* a lease may have LOST_TTL in place of its own */
    bool is_unproven;   /* an unproven file is newer than the beginning */
    struct doubt doubt; /* the last changes may have been made after `at` */

    struct chain chain;
    struct playback playback;
    struct line line; /* the last one that was applied */
    /* Last users of the old form that seem to be from after `at`. A member may
     * have noticed them late, which a later change from before `at` shows. */
    struct buf users;
};

enum replay_result {
    REPLAY_DONE,      /* for the last state, also check replayer_is_complete */
    REPLAY_NO_BASE,   /* the run has no state from before the moment */
    REPLAY_TOO_SHORT, /* the lines end before the moment */
    REPLAY_UNCERTAIN, /* see replayer.doubt */
    REPLAY_WRONG,     /* the lines do not fit to the state before them */
};

/* Restore the state at r->at, from the newest base that leads there. */
enum replay_result replayer_restore(struct replayer *r);

/* Return whether the replay has reached its moment, or the tip of the run. */
bool replayer_is_complete(const struct replayer *r);

void replayer_release(struct replayer *r);

/* --- the steps of replayer_restore, for walk.c --- */

/* Return whether `file` is a usable base from before r->at and r->stop. */
bool replayer_may_load(const struct replayer *r, const struct run_file *file);

/* Begin with a base. If it cannot be read, mark it as bad and return false. */
bool replayer_load(struct replayer *r, const struct run_file *base);

/* Begin at the first point of the run, with the empty store or the state of the
 * parent. Returns false if that state is unknown. */
bool replayer_load_first(struct replayer *r);

/* Begin at the first point of the run with r->store, which has its state. */
void replayer_keep_store(struct replayer *r);

/* Begin at the first point of the run with a store that lacks the older
 * keys. */
void replayer_begin_partial(struct replayer *r);

/* Apply the next line, unless it is after the revision `limit`. Returns false
 * if there is none to apply. */
bool replayer_line(struct replayer *r, uint64_t limit);

/* Complete the state after its last line. */
void replayer_end(struct replayer *r);

/* Return the result after replayer_end. */
enum replay_result replayer_result(const struct replayer *r);

#endif /* SRC_ARCHIVE_REPLAYER_H */
