/* Watches the node's state, and records its changes as events
 * (src/node/events.h).
 *
 * We remember the leader and the members from our last check, and
 * record an event for each difference. That way, the code that causes a change
 * does not have to report it. If a state comes and goes between two checks, we
 * record nothing. */

#ifndef SRC_MODULES_PAGES_EVENT_RECORDER_H
#define SRC_MODULES_PAGES_EVENT_RECORDER_H

#include "src/base/buf.h"

struct raftnode;

/* Initialize this with {}. */
struct event_recorder {
    uint64_t leader;
    /* Set once the node has been healthy. Until then it may still be replaying
     * old membership changes, so we do not report those. */
    bool is_settled;
    struct seen_member *members; /* owned */
    size_t n_members;
    size_t members_cap;
};

/* Record an event for each change to the leader or the members since the last
 * call. `now_ms` comes from a monotonic clock. */
void event_recorder_look_at_members(struct event_recorder *c,
                                    const struct raftnode *rn, int64_t now_ms);

/* Append the last absence of each member that we have ever lost
 * (peer_absences.h). Each begins with a comma. */
void event_recorder_put_absences(const struct event_recorder *c, int64_t now_ms,
                                 struct buf *b);

void event_recorder_release(struct event_recorder *c);

#endif /* SRC_MODULES_PAGES_EVENT_RECORDER_H */
