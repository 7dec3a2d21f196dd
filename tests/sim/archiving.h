/* The state that an ordinary run keeps for each member that has an archive.
 * archives.c drives the archives and injects their faults. archives_check.c
 * reads random revisions and times from them, both during the run and at its
 * end (I43). */

#ifndef TESTS_SIM_ARCHIVING_H
#define TESTS_SIM_ARCHIVING_H

#include "tests/sim/archivist.h"

struct host;
struct sim;

struct archiving {
    struct archivist archivist;
    struct sim *s;
    struct host *m;
    bool owns_place;     /* this is the first member that uses the place */
    uint64_t skipped_ms; /* added to the time of the archive */
    /* Second of the last revision. `has_lost_times` is set if a later revision
     * had an earlier one, because a leader without a clock has ended the times
     * (src/machine/revision_times.h). */
    int64_t second;
    bool has_lost_times;
};

/* Read some moments of the archive, and compare them. */
void archiving_check(struct archiving *g);

#endif /* TESTS_SIM_ARCHIVING_H */
