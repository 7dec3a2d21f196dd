/* Decides which events a watch client gets, and encodes them for a
 * WatchResponse. Both watch.c and watch_long_response.c use this. */

#ifndef SRC_MODULES_ETCDAPI_WATCH_EVENT_H
#define SRC_MODULES_ETCDAPI_WATCH_EVENT_H

#include "proto/pb_wire.h"
#include "src/base/bounds.h"
#include "src/modules/etcdapi/internal.h"

/* How many changes we read for one watcher at a time. */
#define WATCHER_CHANGES 1024

/* Once a response reaches this size, we finish the current revision and add no
 * more. We stop earlier if the bytes that we have copied fill one piece
 * (payer_piece). Large values do not count towards that, because the response
 * only refers to them. */
#define RESPONSE_BYTES MiB

/* Field numbers of WatchResponse. */
enum {
    RESPONSE_ID = 2,
    RESPONSE_CREATED = 3,
    RESPONSE_CANCELED = 4,
    RESPONSE_COMPACTED = 5,
    RESPONSE_REASON = 6,
    RESPONSE_FRAGMENT = 7,
    RESPONSE_EVENTS = 11,
};

/* Field numbers of Event. */
enum {
    EVENT_TYPE = 1,
    EVENT_PAIR = 2,
    EVENT_BEFORE = 3,
};

/* Which events a client wants. */
struct event_filter {
    uint64_t compacted; /* compacted revision when the watch began */
    bool with_before;   /* include the previous value in each event */
    bool no_puts;
    bool no_deletions;
};

static inline bool event_is_wanted(const struct event_filter *f,
                                   const struct watch_event *e)
{
    return e->pair != nullptr && /* a WATCH_SYNCED event has no pair */
           !(e->kind == WATCH_DELETE ? f->no_deletions : f->no_puts);
}

/* Append an event to `r`, as a field of a WatchResponse. */
static inline void event_put(struct rope *r, const struct event_filter *f,
                             const struct watch_event *e)
{
    bool is_deletion = e->kind == WATCH_DELETE;
    uint64_t revision = e->pair->numbers.mod;
    struct kv_pair key_only = {.key = e->pair->key,
                               .numbers = {.mod = revision}};
    const struct kv_pair *pair = is_deletion ? &key_only : e->pair;
    /* We cannot send the previous value if it has been compacted away. */
    bool has_before =
        f->with_before && e->before != nullptr && revision > f->compacted;
    size_t size = (is_deletion ? pb_u64_size(1) : 0) + pair_size(pair, false) +
                  (has_before ? pair_size(e->before, false) : 0);

    pb_append_head(&r->text, RESPONSE_EVENTS, size);
    pb_append_u64(&r->text, EVENT_TYPE, is_deletion);
    lend_pair(r, EVENT_PAIR, pair, false);
    if (has_before) {
        lend_pair(r, EVENT_BEFORE, e->before, false);
    }
}

/* Return whether `r` has room for more events. */
static inline bool events_have_space(const struct rope *r)
{
    return rope_len(r) < RESPONSE_BYTES &&
           r->text.len < payer_piece(r->payer, RESPONSE_BYTES);
}

#endif /* SRC_MODULES_ETCDAPI_WATCH_EVENT_H */
