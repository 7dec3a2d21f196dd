/* The last events of this node (src/node/events.h), from which the pages tell
 * what has happened lately. They are lost when the process ends. */

#ifndef SRC_MODULES_PAGES_LAST_EVENTS_H
#define SRC_MODULES_PAGES_LAST_EVENTS_H

#include "src/base/buf.h"
#include "src/node/events.h"

#define LAST_EVENTS 32

struct last_event {
    uint64_t at_ms; /* by a clock that does not go back */
    enum event_kind kind;
    char text[EVENT_TEXT_SIZE];
};

/* Initialize this with {0}. */
struct last_events {
    struct last_event ring[LAST_EVENTS];
    uint64_t n_added; /* since the start */
};

/* Add an event. If the ring is full, this replaces the oldest one. */
void last_events_add(struct last_events *all, uint64_t now_ms,
                     enum event_kind kind, const char *text);

/* Append the events as a JSON array, with the oldest one first. `wall_ms` is
 * the time since 1970. We date the events back from it, so their times are
 * right even if the wall clock was corrected in between. */
void last_events_put(const struct last_events *all, uint64_t now_ms,
                     uint64_t wall_ms, struct buf *b);

#endif /* SRC_MODULES_PAGES_LAST_EVENTS_H */
