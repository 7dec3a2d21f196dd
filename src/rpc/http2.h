/* HTTP/2 on the connections of a listener of src/net.
 *
 * nghttp2 implements the protocol: frames, header compression, flow control.
 * This folder connects it to the event loop and sets the limits. gRPC calls go
 * to services (rpc.h), and all other requests to the callbacks of the listener.
 *
 * Counterpart: the gRPC server of etcd, google.golang.org/grpc. Differs: one
 * thread, and output waits in the services rather than in queues. */

#ifndef SRC_RPC_HTTP2_H
#define SRC_RPC_HTTP2_H

#include "src/rpc/rpc.h"

struct http2; /* opaque: state that the sessions of a listener share */
struct http_conn;
struct http_listener_options;

/* Create the state that the sessions of a listener share. `services` is copied;
 * its tables are borrowed. */
struct http2 *http2_new(const struct rpc_services *services);

/* Free `h`, after the listener has closed. `h` may be NULL. */
void http2_free(struct http2 *h);

/* Make a connection an HTTP/2 session. Implements http_listener_options.http2,
 * whose context is the struct http2. */
void http2_accept(void *http2, struct http_conn *c,
                  const struct http_listener_options *o);

#endif /* SRC_RPC_HTTP2_H */
