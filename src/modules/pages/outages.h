/* Records the outages that this node was part of as events (src/node/events.h).
 *
 * A running node notices that it reaches no majority. It cannot know whether
 * the others are down or it is cut off, so it speaks only of itself. It also
 * logs that, once for each outage.
 *
 * A node that has just started has no events from before. When it has a leader
 * again, it asks the other members what it has missed (downtime.h). */

#ifndef SRC_MODULES_PAGES_OUTAGES_H
#define SRC_MODULES_PAGES_OUTAGES_H

#include "src/modules/pages/peer_absences.h"

struct raftnode;
struct transport;

/* The same moment on two clocks. */
struct outages_time {
    int64_t ms;      /* monotonic */
    int64_t wall_ms; /* since 1970 */
};

/* All times are on the monotonic clock. */
struct outages {
    /* The arguments of the current call to outages_tick. */
    const struct raftnode *rn;
    struct transport *transport;
    struct outages_time now;
    /* From the last write to our log until our start. If we have no log yet, it
     * is only the moment of the start. */
    struct period down;
    /* The last period in which we were not part of a majority. */
    struct period alone;
    int64_t led_ms;       /* when we last had a leader, or else started */
    int64_t first_led_ms; /* when we first had one, if has_had_leader is set */
    bool has_had_leader;
    bool is_alone;  /* `alone` lasts until we have a leader again */
    bool is_told;   /* we have told that it has begun */
    bool is_asking; /* we have not told of our downtime yet */
};

/* Call this before the node opens its log in `wal_dir`. That is NULL if the
 * node stores nothing. */
void outages_init(struct outages *o, const char *wal_dir,
                  struct outages_time now);

void outages_tick(struct outages *o, const struct raftnode *rn,
                  struct transport *transport, struct outages_time now);

#endif /* SRC_MODULES_PAGES_OUTAGES_H */
