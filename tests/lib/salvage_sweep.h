/* Salvages a log after each fault of wal_sweep.h, once from the empty state and
 * once from each of its snapshots. Each of these results is checked, and the
 * one from the newest snapshot is counted:
 *
 *   same      every committed entry was saved
 *   repaired  an earlier state was saved
 *   refused   nothing was saved beyond the snapshot
 *   lost      an entry is not the one that was committed, the loss is
 *             understated, intact entries were given up, or a file changed */

#ifndef TESTS_LIB_SALVAGE_SWEEP_H
#define TESTS_LIB_SALVAGE_SWEEP_H

#include "tests/lib/wal_sweep.h"

/* Run the sweep, and replace s->counts. Prints each loss. */
void salvage_sweep_run(struct wal_sweep *s);

#endif /* TESTS_LIB_SALVAGE_SWEEP_H */
