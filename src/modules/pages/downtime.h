/* Works out what happened while this node was down.
 *
 * The node itself only knows when it last wrote to its log, and in an idle
 * cluster that may be days before it stopped. So it asks the other members
 * (peer_absences.h). Those that kept running know when they lost the connection
 * with it. Each also knows when it was last without a majority, and if that was
 * at the same time for all of them, the cluster had none. There is no I/O here.
 */

#ifndef SRC_MODULES_PAGES_DOWNTIME_H
#define SRC_MODULES_PAGES_DOWNTIME_H

#include "src/modules/pages/peer_absences.h"

struct downtime {
    /* From our last sign of life until our start. */
    struct period down;
    /* Another member saw us go. Otherwise we may have run for longer. */
    bool is_witnessed;
    /* The time in which neither we nor any member that we have heard was part
     * of a majority. There was none if it ends before it begins. */
    struct period outage;
};

/* Begin with our own knowledge: the time from our last write until our start,
 * and the time at which we then found a leader. */
struct downtime downtime_of(struct period down, int64_t led_ms);

/* Add what member `id` reports in its status page, which is from `now_ms`.
 * Returns false if the page has no such report. */
bool downtime_hear(struct downtime *d, uint64_t own_id, uint64_t id,
                   struct bytes page, int64_t now_ms);

#endif /* SRC_MODULES_PAGES_DOWNTIME_H */
