/* Reports events that matter to an operator, such as a new leader.
 *
 * Any part of a node can record an event. The node does not store it, but
 * passes it to a listener, if one is set. In the server, the listener shows the
 * latest events on the web pages (src/modules/pages/last_events.h). */

#ifndef SRC_NODE_EVENTS_H
#define SRC_NODE_EVENTS_H

#include "src/base/common.h"

struct raftnode;

enum event_kind {
    EVENT_START,    /* this node has started */
    EVENT_LEADER,   /* the leader has changed, or was lost */
    EVENT_LOST,     /* we lost the connection to a member */
    EVENT_BACK,     /* a lost member is connected again */
    EVENT_MEMBERS,  /* a member was added or removed, or its vote has changed */
    EVENT_WRITES,   /* writes had to wait */
    EVENT_OUTAGE,   /* this node was down, or there was no majority */
    EVENT_WARNING,  /* a warning has begun */
    EVENT_RESOLVED, /* a warning has ended */
};

/* Size of the buffer for an event's text. Longer texts are truncated. */
#define EVENT_TEXT_SIZE 200

struct event_listener {
    void *ctx;
    /* Called on the thread of the node. `text` is borrowed for the call. */
    void (*hear)(void *ctx, enum event_kind kind, const char *text);
};

void events_listen(struct raftnode *rn, struct event_listener listener);

/* Pass an event to the listener. Nothing is logged. The web pages show the text
 * without a login, so it must not name keys, users or clients. */
void events_record(const struct raftnode *rn, enum event_kind kind,
                   const char *fmt, ...) PRINTF_LIKE(3, 4);

#endif /* SRC_NODE_EVENTS_H */
