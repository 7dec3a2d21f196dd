/* Turns changes of the node's state into events (src/node/events.h).
 *
 * We remember the leader, the members and the warnings as we saw them last, and
 * record an event for each difference. So the code that causes a change need
 * not report it. A state that ends before our next look leaves no event. */

#ifndef SRC_MODULES_PAGES_CHRONICLE_H
#define SRC_MODULES_PAGES_CHRONICLE_H

#include "src/base/warning.h"

struct raftnode;

/* Initialize this with {0}. */
struct chronicle {
    uint64_t leader;
    /* The node has been healthy once. Before that, it may still apply old
     * changes of the members, which are no news. */
    bool is_settled;
    struct seen_member *members; /* owned */
    size_t n_members;
    size_t members_cap;
    struct warning_list warnings;
};

/* Record what has become of the leader and the members since the last call. */
void chronicle_look_at_members(struct chronicle *c, const struct raftnode *rn);

/* Record which kinds of warnings have begun or ended since the last call, and
 * log those that nobody else logs. Takes over the list `now`. */
void chronicle_look_at_warnings(struct chronicle *c, const struct raftnode *rn,
                                struct warning_list now);

void chronicle_release(struct chronicle *c);

#endif /* SRC_MODULES_PAGES_CHRONICLE_H */
