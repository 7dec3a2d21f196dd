/* A watch response that we cannot make and send at once.
 *
 * The events of one revision belong into one response, which may be as large as
 * the store. Its length is sent first: by gRPC, and also in the head of an HTTP
 * chunk or a WebSocket frame. So we read the events twice. The watcher only
 * measures them, and a copy of it follows, as fast as the client reads.
 *
 * If the client accepts fragments, we cut the response where etcd does: before
 * the event that would make a message too long. The fragments leave one after
 * the other, because etcd's Go client drops whatever arrives between them. A
 * response that is not cut counts as a single fragment here.
 *
 * Counterpart: etcd server/etcdserver/api/v3rpc watch.go, sendFragments. */

#ifndef SRC_MODULES_ETCDAPI_LONG_RESPONSE_H
#define SRC_MODULES_ETCDAPI_LONG_RESPONSE_H

#include "src/modules/etcdapi/outbox.h"
#include "src/modules/etcdapi/watch_event.h"

struct long_response; /* opaque */

/* Begin a response with the events that `w` has just read, and empty `events`.
 * There must be at least one. The events of a fragment stay below
 * `fragment_max` bytes, unless it has only one. With SIZE_MAX, the response is
 * not cut. */
struct long_response *long_response_new(struct rpc_call *rpc,
                                        const struct watcher *w,
                                        const struct event_filter *filter,
                                        struct rope *events,
                                        size_t fragment_max);

/* Let `w` read further events, and measure them. Repeat this as long as `w` is
 * inside a revision. `scratch` is empty before and after the call. */
void long_response_measure(struct long_response *l, struct watcher *w,
                           struct rope *scratch);

/* Pass a measured response to `out`, which then owns it. `head` has the header
 * and the id of the watcher. If the response is longer than gRPC allows, we
 * free it and return false. */
MUST_CHECK bool long_response_send(struct long_response *l, struct outbox *out,
                                   struct bytes head);

/* Free a response that will not be sent. `l` may be NULL. */
void long_response_free(struct long_response *l);

#endif /* SRC_MODULES_ETCDAPI_LONG_RESPONSE_H */
