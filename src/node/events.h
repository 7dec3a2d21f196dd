/* Events that an operator wants to hear of, such as a new leader.
 *
 * Any part of a node can record one. The node does not keep it, but passes it
 * to its listener, if it has one. In the server, that is the module which shows
 * the last events on its pages (src/modules/pages/last_events.h). */

#ifndef SRC_NODE_EVENTS_H
#define SRC_NODE_EVENTS_H

#include "src/base/common.h"

struct raftnode;

enum event_kind {
    EVENT_START,    /* this node has started */
    EVENT_LEADER,   /* another member leads, or none */
    EVENT_LOST,     /* the connection with a member has ended */
    EVENT_BACK,     /* a lost member is connected again */
    EVENT_MEMBERS,  /* a member was added or removed, or its vote has changed */
    EVENT_WRITES,   /* writes had to wait */
    EVENT_WARNING,  /* a warning has begun */
    EVENT_RESOLVED, /* a warning has ended */
};

/* Size of the text of an event. We cut a longer one. */
#define EVENT_TEXT_SIZE 200

struct event_listener {
    void *ctx;
    /* Called on the thread of the node. `text` is borrowed for the call. */
    void (*hear)(void *ctx, enum event_kind kind, const char *text);
};

void events_listen(struct raftnode *rn, struct event_listener listener);

/* Record an event, without logging it. Pages show the text without a login, so
 * it must not name keys, users or clients. */
void events_record(const struct raftnode *rn, enum event_kind kind,
                   const char *fmt, ...) PRINTF_LIKE(3, 4);

#endif /* SRC_NODE_EVENTS_H */
