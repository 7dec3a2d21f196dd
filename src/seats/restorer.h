/* Chooses which node restores its archive when all nodes are empty. The choice
 * matters because each machine may have its own archive directory, and a
 * machine that was down lacks the latest writes. All nodes see the same
 * reports, so they make the same choice. */

#ifndef SRC_SEATS_RESTORER_H
#define SRC_SEATS_RESTORER_H

#include "src/seats/census.h"

/* Each field is NULL if there is no such node. We may only restore if `chosen`
 * is set, and both `unknown` and `rival` are NULL. */
struct restorer {
    const struct contact *newest;  /* its archive has the highest revision */
    const struct contact *chosen;  /* first node that can restore that state */
    const struct contact *unknown; /* cannot tell what its archive holds */
    /* Its archive ends at a lower revision than `newest`, but at a later
     * time. */
    const struct contact *rival;
};

struct restorer restorer_find(struct contacts *all);

#endif /* SRC_SEATS_RESTORER_H */
