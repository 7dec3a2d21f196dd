/* Reads an archive as the commands `undo --from` and `view` do. We return a
 * checksum of the resulting keys (record_sum.keys), and the caller checks
 * whether it is right.
 *
 * As long as the archive's storage has no fault, these reads make no random
 * choices, so they do not change the course of a run. */

#ifndef TESTS_SIM_HINDSIGHT_H
#define TESTS_SIM_HINDSIGHT_H

#include "src/archive/view_history.h"
#include "tests/sim/places.h"

/* Undo the changes since `to` of the cluster `own`, whose keys are *keys.
 * Returns false if the command would refuse. */
bool hindsight_undo(struct place *p, struct archive_own own,
                    struct archive_moment to, uint64_t *keys);

/* Load the history around `got`, which was read from `folder`. */
void hindsight_open(struct place *p, const char *folder,
                    const struct archive_state *got, struct timeline *out);
void hindsight_close(struct timeline *t);

/* Return the revision that the view shows for a moment, or 0 if it refuses. */
uint64_t hindsight_show(const struct timeline *t, struct archive_moment at,
                        uint64_t *keys);

#endif /* TESTS_SIM_HINDSIGHT_H */
