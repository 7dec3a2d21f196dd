/* Lets JSON clients use streaming methods over a WebSocket [RFC 6455], so that
 * they can keep sending requests while they receive responses.
 *
 * Each message from the client holds one or more JSON objects. We send each
 * response as {"result":...} in a single frame. If the call fails, our last
 * message is {"error":...}.
 *
 * Counterpart: github.com/tmc/grpc-websocket-proxy in etcd. Differs: we only
 * offer WebSockets for methods that take a stream of requests, and web pages
 * from other sites must be allowed with --origins. */

#ifndef SRC_RPC_WEBSOCKET_H
#define SRC_RPC_WEBSOCKET_H

#include "src/rpc/rpc.h"

struct http_exchange;
struct http_head;

/* If this HTTP request opens a WebSocket for one of the services, take it over
 * and return true. Call this from the listener's on_request callback.
 * `services` must stay valid until the listener has closed. */
bool websocket_take(const struct rpc_services *services,
                    struct http_exchange *x, const struct http_head *head);

#endif /* SRC_RPC_WEBSOCKET_H */
