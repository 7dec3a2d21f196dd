/* Tests how well a damaged log can be salvaged. We damage the log in every way
 * that wal_sweep.h does. Each time, we salvage it starting from the empty
 * state, and again starting from each of its snapshots.
 *
 * We check all of these results, but only count the result for the newest
 * snapshot, unless an earlier one is "lost":
 *
 *   same      every committed entry was saved
 *   repaired  an earlier state was saved
 *   refused   nothing was saved beyond the snapshot
 *   lost      a saved entry differs from the committed entry, the salvage
 *             understates the loss or drops intact entries, or a file changed
 */

#ifndef TESTS_LIB_SALVAGE_SWEEP_H
#define TESTS_LIB_SALVAGE_SWEEP_H

#include "tests/lib/wal_sweep.h"

/* Run the sweep, and replace s->counts. Prints each loss. */
void salvage_sweep_run(struct wal_sweep *s);

#endif /* TESTS_LIB_SALVAGE_SWEEP_H */
