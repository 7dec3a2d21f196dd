/* Lets a test damage the memory of a node in a simulated cluster
 * (sim_cluster.h), and raise or clear the alarm CORRUPT that such damage leads
 * to. */

#ifndef TESTS_LIB_SIM_CORRUPTION_H
#define TESTS_LIB_SIM_CORRUPTION_H

#include "tests/lib/sim_cluster.h"

/* Flip a bit of the value of `key` in the memory of the member `id`. */
void sim_flip_bit(struct sim_cluster *c, uint64_t id, const char *key);

/* Let the leader begin or end the alarm CORRUPT for the member `id`. */
void sim_set_corrupt(struct sim_cluster *c, uint64_t id, bool is_on);

#endif /* TESTS_LIB_SIM_CORRUPTION_H */
