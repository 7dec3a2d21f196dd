/* When each revision was made, and by whom.
 *
 * Consecutive revisions of one author in the same second share one row of a
 * table. The row contains the first revision. Revisions that deleted the keys
 * of revoked leases have rows of their own.
 *
 * Clocks can be wrong, so the exact time of a revision can be unknown. Each row
 * therefore has the earliest possible time of its revisions (`second`), and the
 * latest possible time (`latest`). Neither of them decreases from one row to
 * the next.
 *
 * The leader writes the time to the log. If its clock is set, it also writes
 * the size of this step: each time that this leader has written may then be
 * wrong by the step. If a time is lower than that of earlier rows without such
 * a step, the error is unknown, and the rows of the last leader are uncertain
 * altogether. */

#ifndef SRC_KV_REVISION_TIMES_H
#define SRC_KV_REVISION_TIMES_H

#include "src/base/bounds.h"
#include "src/base/map.h"
#include "src/kv/corrections.h"

struct buf;

/* Longer author names are cut off. */
#define AUTHOR_MAX 64

/* How reliable the time of the leader is. CLOCK_USUAL: its clock has not
 * jumped, and no earlier time is known to be wrong. */
enum clock_kind {
    CLOCK_USUAL,
    /* Most clocks in the cluster agree on this time. It is lower than a time
     * that was recorded earlier, so the earlier one was wrong. */
    CLOCK_AGREED,
    /* The leader's clock has jumped either way. Written by release 0.5. */
    CLOCK_JUMPED,
    /* The other kinds are steps of the clock, from `earliest` to `latest`, or
     * back from `latest` to `earliest`. With STEPPED, the clock may return, and
     * the old time still counts. With MOVED, the new time counts from now on.
     * Release 0.5 ignores the highest bit, and then doubts more. */
    CLOCK_MOVED,
    CLOCK_STEPPED_BACK,
    CLOCK_MOVED_BACK,
    CLOCK_STEPPED,
};

/* The time that a leader adds to a log entry, in seconds since 1970. If the
 * clocks of the members differ, this is a period: from the time of the slowest
 * clock to that of the fastest. It is packed into one number. Releases up to
 * 0.4 ignore numbers above 32 bits.
 *
 *   bits 0-31   beginning of the period
 *   bits 32-60  length of the period in seconds; 0 if the clocks agree.
 *               All bits are 1 if the time is unknown
 *   bits 61-63  enum clock_kind */
struct clock_time {
    uint64_t earliest;
    uint64_t latest; /* UINT32_MAX if it is not known */
    enum clock_kind kind;
};
uint64_t clock_time_pack(const struct clock_time *t);
struct clock_time clock_time_unpack(uint64_t packed);

/* Return the step in `t` in seconds, negative if it leads back, or 0. A step
 * that is too large to be packed counts as UINT32_MAX. */
int64_t clock_time_step(const struct clock_time *t);

/* Accepted difference between the clocks of members, in seconds. */
#define CLOCK_TOLERANCE 2

struct origin_author; /* name of an author, stored only once */

struct origin_row {
    uint64_t revision;
    uint32_t second; /* since 1970; 0: unknown */
    uint32_t latest; /* latest possible time of the revision */
    bool ends_lease; /* deletes the keys of a lease that has ended */
    struct origin_author *author; /* NULL if unknown */
};

struct revision_times {
    struct origin_row *rows; /* sorted by revision */
    size_t first;            /* index of the oldest row */
    size_t end;
    size_t cap;
    /* Earliest and latest possible time of the next revision, in seconds since
     * 1970. Both are 0 if no times are recorded. */
    uint32_t second;
    uint32_t latest;
    /* Recorded times after `doubt` may be wrong. 0: all times are reliable. */
    uint32_t doubt;
    /* If the leader's clock is wrong, recorded times after `since` are
     * unreliable. */
    uint32_t since;
    /* The leader's time is lower than a recorded time. Either may be wrong. */
    bool is_behind;
    /* Step of a clock that may still return (CLOCK_STEPPED), or 0. The rows do
     * not include it yet. */
    int64_t step;
    uint64_t term;                  /* term of the last log entry with a time */
    struct corrections corrections; /* corrections of recorded times */
    struct map authors;
};

void revision_times_init(struct revision_times *o);
void revision_times_release(struct revision_times *o);

/* Forget all times and authors, but not how to correct the times of the
 * revisions up to `revision`. */
void revision_times_clear(struct revision_times *o, uint64_t revision);

/* Set the time of the revisions after `revision` to `packed` (clock_time_pack),
 * written by the leader of `term`. Also corrects recorded times that were
 * wrong. */
void revision_times_set_time(struct revision_times *o, uint64_t packed,
                             uint64_t term, uint64_t revision);

/* Get all corrections of times. If recorded times may still be wrong, the last
 * correction covers them (CORRECTION_OPEN). */
void revision_times_corrections(const struct revision_times *o,
                                struct corrections *out);

/* Add the next revision, made at the current time. `author` is empty if it is
 * unknown. */
void revision_times_add(struct revision_times *o, uint64_t revision,
                        struct bytes author, bool ends_lease);

/* Forget when, and by whom, the revisions before `revision` were made. */
void revision_times_forget(struct revision_times *o, uint64_t revision);

/* Return the time and author of this revision, or NULL if they are unknown. */
const struct origin_row *revision_times_find(const struct revision_times *o,
                                             uint64_t revision);

/* Return the first element of o->rows whose revision is higher than `revision`,
 * or NULL. */
const struct origin_row *revision_times_next(const struct revision_times *o,
                                             uint64_t revision);

/* Return `row` with all times at which it may have been made, if a clock has a
 * step that may still be taken back. */
struct origin_row revision_times_widen(const struct revision_times *o,
                                       const struct origin_row *row);

/* The first revision that was made at a requested time or later. If times are
 * uncertain, it can be any from `first` to `last`. */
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

/* Return the author's name, or no bytes if it is unknown. The name may be freed
 * together with `row`. */
struct bytes origin_author_name(const struct origin_row *row);

/* Write the times and authors of the newest revisions to `b`, which is empty.
 * Writes at most ORIGINS_SAVED_MAX bytes: all releases can read that many. */
#define ORIGINS_SAVED_MAX (1 * MiB)
void revision_times_encode(const struct revision_times *o, struct buf *b);

/* Append a list of the revisions whose exact time is unknown to `b`. Releases
 * up to 0.4 ignore this part of a snapshot. */
void revision_times_encode_doubts(const struct revision_times *o,
                                  struct buf *b);

/* Read into `o` what revision_times_encode and revision_times_encode_doubts
 * have written. Snapshots of releases up to 0.4 have no `doubts`. Returns false
 * if the bytes are not valid; `o` is then empty. */
bool revision_times_decode(struct revision_times *o, struct bytes in,
                           struct bytes doubts);

#endif /* SRC_KV_REVISION_TIMES_H */
