/* Lets the simulators start with a cluster that looks old, without simulating
 * its whole life.
 *
 * The members start from a snapshot such as a long-lived cluster would have.
 * Once they have elected a leader, the simulator skips hours or months in which
 * nothing happens. We mostly set large counters just below a power of two, so
 * that a type that is too small overflows during the run. */

#ifndef TESTS_LIB_SIM_AGE_H
#define TESTS_LIB_SIM_AGE_H

#include "src/node/raftnode.h"

struct kvstore;
struct persist;

struct sim_age {
    bool is_old; /* if false, all other fields are 0 */
    uint64_t uptime_ms;
    struct entry_id last; /* last entry of the snapshot */
    uint64_t revision;
    uint64_t n_former;     /* number of removed members */
    uint64_t first_former; /* lowest of their consecutive ids */
    enum cluster_stage stage;
    struct cluster_identity identity;
};

/* Return an age. A third of the seeds, including 0, give a new cluster. */
struct sim_age sim_age_draw(uint64_t seed);

/* Return the store of the snapshot, which the caller must free. */
struct kvstore *sim_age_store(const struct sim_age *age);

/* Write the snapshot to an empty log without workers. Its tables of terms and
 * of corrected times are full. `voters` must have ascending ids. */
void sim_age_write(const struct sim_age *age, struct persist *disk,
                   const struct raftnode_peer *voters, size_t n_voters);

/* Add `ticks` to the uptime of a node, as if heartbeats had been exchanged all
 * that time. The caller advances the clocks. */
void sim_age_skip(struct raftnode *rn, uint64_t ticks);

#endif /* TESTS_LIB_SIM_AGE_H */
