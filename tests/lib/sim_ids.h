/* Maps simulated machines to member ids.
 *
 * Tests number their machines from 1 to SIM_NODES_MAX, and use these numbers as
 * array indexes (sim_node.id). The code under test sees member ids instead,
 * which can use all 64 bits. Until sim_ids_draw is called, a machine's member
 * id equals its number. */

#ifndef TESTS_LIB_SIM_IDS_H
#define TESTS_LIB_SIM_IDS_H

#include "src/base/common.h"

#define SIM_NODES_MAX 8

enum sim_ids_kind {
    SIM_IDS_NUMBERS, /* 1, 2, 3 and so on */
    SIM_IDS_ANY,     /* from the whole range, like those of etcd */
    SIM_IDS_LOW_16,  /* 32 bits, of which the low 16 are equal */
    SIM_IDS_LOW_32,  /* 64 bits, of which the low 32 are equal */
    SIM_IDS_HIGHEST, /* just below 2^64, so that they are equal as doubles */
    SIM_IDS_KINDS,
};

/* Give the machines of this process new member ids, in a random order. No node
 * may be running. */
void sim_ids_draw(enum sim_ids_kind kind, uint64_t seed);

/* Return the member id of a machine, and the machine with a member id. Both
 * return 0 for 0. Unless the ids are SIM_IDS_NUMBERS, sim_machine_of aborts for
 * an unknown id, because the code under test must have changed it. */
uint64_t sim_id_of(uint64_t machine);
uint64_t sim_machine_of(uint64_t id);

/* Store the machines 1 to `n` in ascending order of their member ids. */
void sim_ids_sort(size_t n, uint64_t machines[SIM_NODES_MAX]);

#endif /* TESTS_LIB_SIM_IDS_H */
