/* Corrections of recorded times.
 *
 * A member may notice late that a clock was wrong. The times of earlier changes
 * are then corrected. A correction applies to all changes up to a revision
 * whose recorded time is after a given second, even if the member no longer has
 * these changes. Archives use it for the times that they have written. */

#ifndef SRC_KV_CORRECTIONS_H
#define SRC_KV_CORRECTIONS_H

#include "src/base/common.h"

struct buf;

/* Last revision of a correction that also applies to later changes, because the
 * clock may still be wrong. */
#define CORRECTION_OPEN INT64_MAX

struct time_correction {
    uint64_t revision; /* last revision with wrong times */
    uint32_t after;    /* recorded times up to this second are right */
    uint32_t until;    /* the changes were made by then; UINT32_MAX: unknown */
    /* The changes were made up to `width` seconds after the recorded time, or
     * up to `back` seconds before it. If both are 0, they were made at any time
     * since `after`. */
    uint32_t width;
    uint32_t back;
};

/* If there are more, two are joined, which makes some times less certain. */
#define CORRECTIONS_MAX 32

struct corrections {
    struct time_correction items[CORRECTIONS_MAX]; /* oldest first */
    size_t n;
};

void corrections_add(struct corrections *c, const struct time_correction *item);

bool corrections_equal(const struct corrections *a,
                       const struct corrections *b);

/* Apply one correction to the earliest and the latest possible time of a change
 * up to t->revision. */
void correction_apply(const struct time_correction *t, int64_t *second,
                      int64_t *latest);

/* Correct the time of a change. Before the call, *second and *latest are its
 * recorded earliest and latest possible time, or 0 if unknown. The recorded
 * times may include some of the corrections already. */
void corrections_apply(const struct corrections *c, uint64_t revision,
                       int64_t *second, int64_t *latest);

/* Convert the list to bytes and back, without the field `back`, which release
 * 0.5 lacks. corrections_decode removes the bytes from `in`. It returns false
 * if they are not valid. */
void corrections_encode(const struct corrections *c, struct buf *b);
bool corrections_decode(struct corrections *c, struct bytes *in);

#endif /* SRC_KV_CORRECTIONS_H */
