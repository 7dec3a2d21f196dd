/* WebSockets for the streams of the JSON gateway [RFC 6455]: a client sends
 * requests and receives responses on the same connection.
 *
 * Each message of the client contains JSON objects. Each response is a message
 * {"result":...} in a single frame. The last message after a failure is
 * {"error":...}.
 *
 * Counterpart: github.com/tmc/grpc-websocket-proxy in etcd. Differs: only
 * methods that take many requests have WebSockets, and web pages of other sites
 * need the permission to send requests (--origins). */

#ifndef SRC_RPC_WEBSOCKET_H
#define SRC_RPC_WEBSOCKET_H

#include "src/rpc/rpc.h"

struct http_exchange;
struct http_head;

/* Take over the exchange if it opens a WebSocket for one of the services.
 * Otherwise return false. Call this in the callback on_request of the listener.
 * `services` is borrowed until the listener has closed. */
bool websocket_take(const struct rpc_services *services,
                    struct http_exchange *x, const struct http_head *head);

#endif /* SRC_RPC_WEBSOCKET_H */
