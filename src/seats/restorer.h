/* Chooses the node that restores its archive when all nodes are empty. Each
 * machine may have a directory of its own, and that of a machine which was down
 * lacks the last writes. All nodes choose alike, from the same reports. */

#ifndef SRC_SEATS_RESTORER_H
#define SRC_SEATS_RESTORER_H

#include "src/seats/census.h"

/* Each field is NULL if there is no such node. A restore needs `chosen`, and
 * neither `unknown` nor `rival`. */
struct restorer {
    const struct contact *newest;  /* its archive has the highest revision */
    const struct contact *chosen;  /* first seat that can restore that state */
    const struct contact *unknown; /* its archive may have a newer state */
    const struct contact *rival;   /* has a lower revision, of a later time */
};

struct restorer restorer_find(struct contacts *all);

#endif /* SRC_SEATS_RESTORER_H */
