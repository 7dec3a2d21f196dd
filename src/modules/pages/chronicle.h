/* Watches the node's state, and records its changes as events
 * (src/node/events.h).
 *
 * We remember the leader, the members and the warnings from our last check, and
 * record an event for each difference. That way, the code that causes a change
 * does not have to report it. If a state comes and goes between two checks, we
 * record nothing. */

#ifndef SRC_MODULES_PAGES_CHRONICLE_H
#define SRC_MODULES_PAGES_CHRONICLE_H

#include "src/base/warning.h"

struct raftnode;

/* Initialize this with {0}. */
struct chronicle {
    uint64_t leader;
    /* Set once the node has been healthy. Until then it may still be replaying
     * old membership changes, so we do not report those. */
    bool is_settled;
    struct seen_member *members; /* owned */
    size_t n_members;
    size_t members_cap;
    struct warning_list warnings;
};

/* Record an event for each change to the leader or the members since the last
 * call. */
void chronicle_look_at_members(struct chronicle *c, const struct raftnode *rn);

/* Record an event for each kind of warning that has appeared or cleared since
 * the last call. We also log new warnings that are not logged anywhere else.
 * Takes ownership of `now`. */
void chronicle_look_at_warnings(struct chronicle *c, const struct raftnode *rn,
                                struct warning_list now);

void chronicle_release(struct chronicle *c);

#endif /* SRC_MODULES_PAGES_CHRONICLE_H */
