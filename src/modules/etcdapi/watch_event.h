/* The events of a WatchResponse: which ones a client gets, and their
 * encoding. */

#ifndef SRC_MODULES_ETCDAPI_WATCH_EVENT_H
#define SRC_MODULES_ETCDAPI_WATCH_EVENT_H

#include "proto/pb_wire.h"
#include "src/base/bounds.h"
#include "src/modules/etcdapi/internal.h"

/* Number of changes that are read for one watcher at once. */
#define WATCHER_CHANGES 1024

/* Once a response has this many bytes, or a piece besides the values that are
 * lent to it, only events of its last revision are added. */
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

/* Which events a client wants. */
struct event_filter {
    uint64_t compacted; /* compacted revision when the watch began */
    bool with_before;   /* events have the previous value, too */
    bool no_puts;
    bool no_deletions;
};

static inline bool event_is_wanted(const struct event_filter *f,
                                   const struct watch_event *e)
{
    return e->pair != NULL && /* not WATCH_SYNCED */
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
    /* Versions older than the compacted revision are gone. */
    bool has_before =
        f->with_before && e->before != NULL && revision > f->compacted;
    size_t size = (is_deletion ? pb_u64_size(1) : 0) + pair_size(pair, false) +
                  (has_before ? pair_size(e->before, false) : 0);

    pb_append_head(&r->text, RESPONSE_EVENTS, size);
    pb_append_u64(&r->text, 1, is_deletion);
    lend_pair(r, 2, pair, false);
    if (has_before) {
        lend_pair(r, 3, e->before, false);
    }
}

/* Return whether `r` can take further events. */
static inline bool events_have_space(const struct rope *r)
{
    return rope_len(r) < RESPONSE_BYTES &&
           r->text.len < payer_piece(r->payer, RESPONSE_BYTES);
}

#endif /* SRC_MODULES_ETCDAPI_WATCH_EVENT_H */
