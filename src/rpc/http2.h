/* Serves HTTP/2 on the connections that a listener (src/net) accepts.
 *
 * nghttp2 implements the protocol itself, including frames, header compression
 * and flow control. We connect it to the event loop and enforce our limits. We
 * pass gRPC calls to the services (rpc.h), and all other requests to the
 * listener's callbacks.
 *
 * Counterpart: etcd's gRPC server, google.golang.org/grpc. Differs: we use one
 * thread, and make the services wait instead of queueing all their output. */

#ifndef SRC_RPC_HTTP2_H
#define SRC_RPC_HTTP2_H

#include "src/rpc/rpc.h"

struct http2; /* opaque; shared by all sessions on a listener */
struct http_conn;
struct http_listener_options;

/* Create the state that all sessions on a listener share. We copy `services`,
 * but the tables that it points to must stay valid. */
struct http2 *http2_new(const struct rpc_services *services);

/* Free `h`, which may be NULL. The listener must already be closed. */
void http2_free(struct http2 *h);

/* Start an HTTP/2 session on a connection. Use this as the
 * http_listener_options.http2 callback, with a struct http2 as its context. */
void http2_accept(void *http2, struct http_conn *c,
                  const struct http_listener_options *o);

#endif /* SRC_RPC_HTTP2_H */
