/* Compares the clocks of the members.
 *
 * Each member reports its time to the others. The time is certain if a majority
 * of the clocks agrees within CLOCK_TOLERANCE. The clock of this node may
 * differ. */

#ifndef SRC_MACHINE_CLOCKS_H
#define SRC_MACHINE_CLOCKS_H

#include "src/base/common.h"

struct raftnode;

/* Larger differences between clocks, and larger steps, cause a warning. */
#define CLOCKS_AGREE_MS 1000

/* Report that the clock of member `id` showed `wall_ms`, in ms since 1970,
 * `age_ms` ago. */
void machine_report_clock(struct raftnode *rn, uint64_t id, uint64_t wall_ms,
                          uint64_t age_ms);

/* Report that the clock of member `id` is within CLOCK_TOLERANCE of this node's
 * clock. Until it is measured, the two count as equal, so that writes have a
 * time even if probes are slow. */
void machine_confirm_clock(struct raftnode *rn, uint64_t id);

/* Get how far a member's clock is ahead of this node's clock. Negative if it is
 * behind. Returns false if this is unknown. */
bool machine_clock_ahead(const struct raftnode *rn, uint64_t id,
                         int64_t *ahead_ms);

#endif /* SRC_MACHINE_CLOCKS_H */
