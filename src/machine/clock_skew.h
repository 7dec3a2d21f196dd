/* Compares the clocks of the members, so that one wrong clock does not give
 * wrong times to writes.
 *
 * Each member reports its time to the others. If a majority of the clocks are
 * within CLOCK_TOLERANCE of each other, we trust their time, even if our own
 * clock disagrees. */

#ifndef SRC_MACHINE_CLOCK_SKEW_H
#define SRC_MACHINE_CLOCK_SKEW_H

#include "src/base/common.h"

struct raftnode;

/* We log a warning if two clocks differ by more than this, or if a clock jumps
 * by more than this. */
#define CLOCKS_AGREE_MS 1000

/* Record a reading of another member's clock. `wall_ms` is the time that it
 * showed, in ms since 1970. The reading was taken `age_ms` ago. */
void machine_report_clock(struct raftnode *rn, uint64_t id, uint64_t wall_ms,
                          uint64_t age_ms);

/* Record that the clock of member `id` is within CLOCK_TOLERANCE of ours. We
 * treat the two clocks as equal until we have an exact reading. That way,
 * writes get a timestamp even if the reading is slow to arrive. */
void machine_confirm_clock(struct raftnode *rn, uint64_t id);

/* Store in *ahead_ms how far the clock of member `id` is ahead of ours. The
 * value is negative if that clock is behind. Returns false if we have no recent
 * reading. */
bool machine_clock_ahead(const struct raftnode *rn, uint64_t id,
                         int64_t *ahead_ms);

#endif /* SRC_MACHINE_CLOCK_SKEW_H */
