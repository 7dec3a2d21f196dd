/* An hour in a small shop that keeps its configuration, its prices and its
 * stock in the store.
 *
 * Programs and people change keys. A script writes wrong prices, and anna
 * corrects one of them. Ben changes the weight of one route. */

#ifndef SCRIPTS_DEMO_SHOP_H
#define SCRIPTS_DEMO_SHOP_H

#include "tests/lib/sim_cluster.h"

#define SHOP_SECONDS 3600

/* Let the hour pass. The clocks of the nodes must be SHOP_SECONDS behind, and a
 * tick must be one second. */
void shop_open(struct sim_cluster *c);

#endif /* SCRIPTS_DEMO_SHOP_H */
