/* A table that records when each revision was made, and by whom.
 *
 * Consecutive revisions share a row if the same author made them in the same
 * second. The row stores the first of these revisions. Revisions that delete
 * the keys of a revoked lease get separate rows.
 *
 * Clocks can be wrong, so we do not always know the exact time. Each row
 * therefore stores a range, from `second` to `latest`. Neither end ever
 * decreases from one row to the next.
 *
 * The times come from the leader, which writes them to the log. If someone sets
 * the leader's clock, the leader also logs how far the clock jumped. We call
 * this a step. Every time that this leader wrote earlier may then be off by
 * that much. If the time goes backwards and no step was logged, we cannot tell
 * how large the error is, so we distrust the last leader's rows altogether. */

#ifndef SRC_KV_REVISION_TIMES_H
#define SRC_KV_REVISION_TIMES_H

#include "src/base/bounds.h"
#include "src/base/map.h"
#include "src/kv/time_corrections.h"

struct buf;

/* Longer author names are cut off. */
#define AUTHOR_MAX 64

/* Snapshots and archives have one mark for the keys of a lease that has ended.
 * The lease has expired if there is no author, and otherwise a client has
 * revoked it. So for a revocation by a client without a name, we store "-".
 * These two functions convert an author to its stored form, and back. */
struct bytes author_to_stored(struct bytes author, bool is_revocation);
struct bytes author_from_stored(struct bytes stored, bool ends_lease);

/* Tells how far we can trust the leader's time. CLOCK_USUAL is the normal case:
 * the clock has not jumped, and we know of no wrong time in the past. */
enum clock_kind {
    CLOCK_USUAL,
    /* Most clocks in the cluster agree on this time. If we have already
     * recorded a later time, then that recorded time was wrong. */
    CLOCK_AGREED,
    /* The leader's clock has jumped forward or back. Only logs of release 0.5
     * have this kind. */
    CLOCK_JUMPED,
    /* The remaining kinds report that the clock was set. It went forward from
     * `earliest` to `latest`, or the other way for the BACK kinds. With STEPPED
     * we keep using the old time, because the clock may still return to it.
     * With MOVED we use the new time from now on. */
    CLOCK_MOVED,
    CLOCK_STEPPED_BACK,
    CLOCK_MOVED_BACK,
    CLOCK_STEPPED,
};

/* The time that a leader adds to a log entry, in seconds since 1970. If the
 * members' clocks disagree, it is a range from the slowest clock to the
 * fastest.
 *
 * In the log, we pack it into one number as shown below.
 *
 *   bits 0-31   start of the range
 *   bits 32-60  length of the range in seconds; 0 if the clocks agree.
 *               All bits are 1 if the time is unknown
 *   bits 61-63  enum clock_kind */
struct clock_time {
    uint64_t earliest;
    uint64_t latest; /* UINT32_MAX if it is not known */
    enum clock_kind kind;
};
uint64_t clock_time_pack(const struct clock_time *t);
struct clock_time clock_time_unpack(uint64_t packed);

/* Return by how many seconds the clock was set: positive if forward, negative
 * if back, and 0 if `t` reports no step. If the step was too large to pack, we
 * take its size to be UINT32_MAX. */
int64_t clock_time_step(const struct clock_time *t);

/* The members' clocks may differ by this many seconds and still count as
 * equal. */
#define CLOCK_TOLERANCE 2

struct origin_author; /* an author's name, shared by all its rows */

struct origin_row {
    uint64_t revision;
    uint32_t second; /* earliest possible time in Unix seconds, or 0 */
    uint32_t latest; /* latest possible time */
    bool ends_lease; /* true if a lease ended and took its keys with it */
    struct origin_author *author; /* NULL if unknown */
};

struct revision_times {
    struct origin_row *rows; /* sorted by revision */
    size_t first;            /* index of the oldest row */
    size_t end;
    size_t cap;
    /* The time range that the next revision will get, in seconds since 1970.
     * Both ends are 0 if we record no times. */
    uint32_t second;
    uint32_t latest;
    /* Recorded times later than this second may be wrong. It is 0 if we trust
     * all of them. */
    uint32_t doubt;
    /* If the leader's clock turns out to be wrong, we distrust all times that
     * are later than this second. */
    uint32_t since;
    /* True if the leader's clock is behind a time that we have already
     * recorded. We do not know yet which of the two is wrong. */
    bool is_behind;
    /* If the leader's clock was set but may still return to its old time
     * (CLOCK_STEPPED), this is the step in seconds. Otherwise it is 0. We have
     * not applied it to the rows yet. */
    int64_t step;
    uint64_t term;                  /* term of the last entry that had a time */
    struct corrections corrections; /* fixes for times that were wrong */
    struct map authors;
};

void revision_times_init(struct revision_times *o);
void revision_times_release(struct revision_times *o);

/* Forget all times and authors. We keep the corrections, because archives still
 * need them. A correction that is still open is made to end at `revision`. */
void revision_times_clear(struct revision_times *o, uint64_t revision);

/* Take a new time from a log entry, and use it for the revisions after
 * `revision`. `packed` comes from clock_time_pack, and was written by the
 * leader of `term`. If it shows that earlier times were wrong, we correct
 * them. */
void revision_times_set_time(struct revision_times *o, uint64_t packed,
                             uint64_t term, uint64_t revision);

/* Copy all corrections to *out. If we still have doubts about some recorded
 * times, we append an open correction (CORRECTION_OPEN) that covers them. */
void revision_times_corrections(const struct revision_times *o,
                                struct corrections *out);

/* Add the next revision, made at the current time. `author` is empty if it is
 * unknown. */
void revision_times_add(struct revision_times *o, uint64_t revision,
                        struct bytes author, bool ends_lease);

/* Forget when, and by whom, the revisions before `revision` were made. */
void revision_times_forget(struct revision_times *o, uint64_t revision);

/* Return the row that covers `revision`, or NULL if there is none. */
const struct origin_row *revision_times_find(const struct revision_times *o,
                                             uint64_t revision);

/* Return the first row that starts after `revision`, or NULL. */
const struct origin_row *revision_times_next(const struct revision_times *o,
                                             uint64_t revision);

/* Return a copy of `row` that allows for a pending clock step (o->step). We do
 * not know yet whether the old or the new time is right, so we widen the row's
 * time range to cover both. */
struct origin_row revision_times_widen(const struct revision_times *o,
                                       const struct origin_row *row);

/* The answer to "which was the first revision made at this time or later?". If
 * times are uncertain, it can be any revision from `first` to `last`. */
struct revision_times_moment {
    /* Earliest possible result: the first revision that may have been made at
     * the requested time or later. NULL if all revisions are older. */
    const struct origin_row *first;
    /* Latest possible result: the first revision that was certainly made at the
     * requested time or later. NULL if there is none. */
    const struct origin_row *last;
};
struct revision_times_moment revision_times_at(const struct revision_times *o,
                                               uint64_t second);

/* Return the author's name, which is empty if unknown. It stays valid only as
 * long as `row` does. */
struct bytes origin_author_name(const struct origin_row *row);

/* Write the times and authors of the newest revisions to `b`, which must be
 * empty. We write at most ORIGINS_SAVED_MAX bytes, because every release can
 * read that much. */
#define ORIGINS_SAVED_MAX (1 * MiB)
void revision_times_encode(const struct revision_times *o, struct buf *b);

/* Append a list of the revisions whose exact time is unknown to `b`. */
void revision_times_encode_doubts(const struct revision_times *o,
                                  struct buf *b);

/* Load `o` from a snapshot. `in` comes from revision_times_encode, and `doubts`
 * from revision_times_encode_doubts. `doubts` is empty in snapshots from
 * releases up to 0.4. If the input is invalid, we return false and leave `o`
 * empty. */
bool revision_times_decode(struct revision_times *o, struct bytes in,
                           struct bytes doubts);

#endif /* SRC_KV_REVISION_TIMES_H */
