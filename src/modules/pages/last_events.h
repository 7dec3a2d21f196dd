/* Keeps this node's most recent events (src/node/events.h), so that the status
 * pages can show what has happened lately. They are kept only in memory. */

#ifndef SRC_MODULES_PAGES_LAST_EVENTS_H
#define SRC_MODULES_PAGES_LAST_EVENTS_H

#include "src/base/buf.h"
#include "src/node/events.h"

#define LAST_EVENTS 32

struct last_event {
    uint64_t at_ms; /* from a monotonic clock */
    enum event_kind kind;
    char text[EVENT_TEXT_SIZE];
};

/* Initialize this with {}. */
struct last_events {
    struct last_event ring[LAST_EVENTS];
    uint64_t n_added; /* total number of events ever added */
};

/* Add an event. If the ring is full, this replaces the oldest one. */
void last_events_add(struct last_events *all, uint64_t now_ms,
                     enum event_kind kind, const char *text);

/* Append the events as a JSON array, oldest first. `wall_ms` is the current
 * time since 1970. We compute each event's time from its age, so the times are
 * right even if the wall clock has been corrected since. That makes a time
 * vary a little between two calls, so each event also gets an id. It includes
 * `at_ms`, so that the ids of a restarted node are new. */
void last_events_put(const struct last_events *all, uint64_t now_ms,
                     uint64_t wall_ms, struct buf *b);

#endif /* SRC_MODULES_PAGES_LAST_EVENTS_H */
