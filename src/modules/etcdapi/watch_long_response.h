/* Sends a watch response that is too long to build in memory.
 *
 * All events from one revision must go into one response, which can be as large
 * as the store. But we have to send its length first, whether we use gRPC, an
 * HTTP chunk or a WebSocket frame. So we read the events twice. First the
 * watcher only measures them. Then a copy of the watcher reads them again and
 * sends them, as fast as the client reads.
 *
 * If the client accepts fragments, we split the response where etcd does,
 * before the event that would make a message too long. We send the fragments
 * back to back, because etcd's Go client drops anything that arrives between
 * them. The code treats an unsplit response as a single fragment.
 *
 * Counterpart: etcd server/etcdserver/api/v3rpc watch.go, sendFragments. */

#ifndef SRC_MODULES_ETCDAPI_WATCH_LONG_RESPONSE_H
#define SRC_MODULES_ETCDAPI_WATCH_LONG_RESPONSE_H

#include "src/modules/etcdapi/stream_outbox.h"
#include "src/modules/etcdapi/watch_event.h"

struct long_response; /* opaque */

/* Start a response with the events that `w` has just read. We take them out of
 * `events`, which must hold at least one.
 *
 * We keep the events in each fragment below `fragment_max` bytes, unless a
 * single event is larger. Pass SIZE_MAX to never split the response. */
struct long_response *long_response_new(struct rpc_call *rpc,
                                        const struct watcher *w,
                                        const struct event_filter *filter,
                                        struct rope *events,
                                        size_t fragment_max);

/* Read some more events from `w` and measure them. Keep calling this until `w`
 * has reached the end of a revision. `scratch` must be empty, and we leave it
 * empty. */
void long_response_measure(struct long_response *l, struct watcher *w,
                           struct rope *scratch);

/* Hand a fully measured response over to `out`, which takes ownership. `head`
 * holds the encoded header and watch id. If the response is longer than gRPC
 * allows, we free it and return false. */
MUST_CHECK bool long_response_send(struct long_response *l, struct outbox *out,
                                   struct bytes head);

/* Free a response that will not be sent. `l` may be NULL. */
void long_response_free(struct long_response *l);

#endif /* SRC_MODULES_ETCDAPI_WATCH_LONG_RESPONSE_H */
