/* The services of rpc.h as JSON over plain HTTP, for clients without gRPC: POST
 * /v3/...
 *
 * Request and response are JSON objects. A method with many responses writes a
 * line {"result":...} for each, as long as the client is connected. With
 * HTTP/1.1, each line is one chunk.
 *
 * Counterpart: github.com/grpc-ecosystem/grpc-gateway in etcd. */

#ifndef SRC_RPC_GATEWAY_H
#define SRC_RPC_GATEWAY_H

#include "src/rpc/rpc.h"

struct buf;
struct errmsg;
struct http_exchange;
struct http_head;

/* Return whether the gateway serves this request. */
bool gateway_serves(const struct http_head *head);

/* Return the method for the path of a request, or NULL. Sets *service to the
 * name of its service. */
const struct rpc_method *
gateway_find_method(const struct rpc_services *services,
                    const struct http_head *head, const char **service);

/* Pass the JSON objects in `text` to the service, until *is_over is set.
 * Returns ERR_MALFORMED, with the reason in `em`, if an object is not valid. */
MUST_CHECK int gateway_receive(struct rpc_call *call, struct bytes text,
                               const bool *is_over, struct errmsg *em);

/* Append the JSON object that ends a stream with an error. */
void gateway_put_stream_error(struct buf *b, enum rpc_status status,
                              const char *text);

/* Take over an exchange for which gateway_serves is true. Call this in the
 * callback on_request of the listener. `services` is borrowed until the
 * listener has closed. */
void gateway_take(const struct rpc_services *services, struct http_exchange *x,
                  const struct http_head *head);

/* Empty a buffer of a stream, and free it unless it is small. Streams may be
 * idle for a long time. */
void gateway_reset_buf(struct buf *b);

#endif /* SRC_RPC_GATEWAY_H */
