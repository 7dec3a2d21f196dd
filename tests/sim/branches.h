/* The last run of each seed. Several clusters share one archive, while their
 * machines are copied, set back to old disk images, restored and replaced.
 * branches.c lists the events. */

#ifndef TESTS_SIM_BRANCHES_H
#define TESTS_SIM_BRANCHES_H

#include "tests/sim/check.h"

struct sim;

/* Run such clusters for some time, with the choices of *s. *s is initialised,
 * and does not run a cluster of its own. */
void branches_run(struct sim *s);

#endif /* TESTS_SIM_BRANCHES_H */
