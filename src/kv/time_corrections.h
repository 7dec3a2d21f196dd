/* Corrects the timestamps of past changes when a clock turns out to be wrong.
 *
 * A member may only notice a wrong clock after it has recorded times with it.
 * It then creates a correction, which names a revision and a time. The
 * correction affects every change up to that revision that was recorded after
 * that time.
 *
 * A correction does not need the changes themselves, so it still works after
 * the member has dropped them. Archives use corrections to fix the times in
 * files that are already written. */

#ifndef SRC_KV_TIME_CORRECTIONS_H
#define SRC_KV_TIME_CORRECTIONS_H

#include "src/base/common.h"

struct buf;

/* Used as `revision` while the clock may still be wrong. The correction then
 * applies to future changes too. */
#define CORRECTION_OPEN INT64_MAX

struct time_correction {
    uint64_t revision; /* last revision that has a wrong time */
    uint32_t after;    /* times up to this second are correct */
    /* The changes happened at this second or earlier. UINT32_MAX if unknown. */
    uint32_t until;
    /* A change really happened up to `width` seconds later than recorded, or up
     * to `back` seconds earlier. If both are 0, we only know that it happened
     * between `after` and `until`. */
    uint32_t width;
    uint32_t back;
};

/* Maximum number of corrections in a list. When the list is full, we merge two
 * corrections, which makes some times less precise. */
#define CORRECTIONS_MAX 32

struct corrections {
    struct time_correction items[CORRECTIONS_MAX]; /* oldest first */
    size_t n;
};

void corrections_add(struct corrections *c, const struct time_correction *item);

bool corrections_equal(const struct corrections *a,
                       const struct corrections *b);

/* Apply the correction `t` to one change. *second is the earliest time at which
 * the change may have happened, and *latest is the latest. The caller must
 * check that the change is not newer than t->revision. */
void correction_apply(const struct time_correction *t, int64_t *second,
                      int64_t *latest);

/* Apply all corrections to the change at `revision`. Pass the recorded earliest
 * and latest time in *second and *latest, using 0 for an unknown time. If the
 * recorded times already include a correction, we do not apply it again. */
void corrections_apply(const struct corrections *c, uint64_t revision,
                       int64_t *second, int64_t *latest);

/* Encode or decode a list of corrections. The field `back` is not part of this
 * encoding (revision_times.c stores it). corrections_decode advances `in` past
 * the list, and returns false if the bytes are invalid. */
void corrections_encode(const struct corrections *c, struct buf *b);
bool corrections_decode(struct corrections *c, struct bytes *in);

#endif /* SRC_KV_TIME_CORRECTIONS_H */
