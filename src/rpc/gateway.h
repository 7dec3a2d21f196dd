/* The gateway serves RPC methods (rpc.h) as JSON over plain HTTP, for clients
 * that do not speak gRPC. They send a POST request to /v3/...
 *
 * The request and the response are JSON objects. If a method streams responses,
 * we write one {"result":...} line for each, for as long as the client stays
 * connected. With HTTP/1.1, each line is one chunk.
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

/* Return whether the request's path is that of a stream in etcd's API. This is
 * for a port that has no services yet, and must still refuse in the right
 * form. */
bool gateway_asks_for_stream(const struct http_head *head);

/* Find the method that matches the request's path, and set *service to the name
 * of its service. Returns NULL if there is no such method. */
const struct rpc_method *
gateway_find_method(const struct rpc_services *services,
                    const struct http_head *head, const char **service);

/* Parse the JSON objects in `text`, and pass each one to the service as a
 * request. We stop early if *is_over becomes true, which means that the call
 * has ended. If the text is invalid, returns ERR_MALFORMED with the reason in
 * `em`. */
MUST_CHECK int gateway_receive(struct rpc_call *call, struct bytes text,
                               const bool *is_over, struct errmsg *em);

/* Append the JSON error object with which we end a stream that has failed.
 * `reason` is that of struct rpc_call, and may be NULL. */
void gateway_put_stream_error(struct buf *b, enum rpc_status status,
                              const char *text, const char *reason);

/* Append the line with which we refuse to begin a stream. It has the same
 * error, and also the fields `message` and `code` of any failed response. */
void gateway_put_stream_refusal(struct buf *b, enum rpc_status status,
                                const char *text, const char *reason);

/* Take over an HTTP request for which gateway_serves returned true. Call this
 * from the listener's on_request callback. `services` must stay valid until the
 * listener has closed. */
void gateway_take(const struct rpc_services *services, struct http_exchange *x,
                  const struct http_head *head);

/* Empty a stream's buffer. A stream can stay idle for a long time, so we also
 * free the buffer unless it is small. */
void gateway_reset_buf(struct buf *b);

#endif /* SRC_RPC_GATEWAY_H */
