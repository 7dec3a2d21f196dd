/* The clients of a listener. All connections from one host address count as
 * one client. Nothing is recorded while requests run: the connections are
 * grouped when somebody needs the result. */

#ifndef SRC_NET_HTTP_CLIENTS_H
#define SRC_NET_HTTP_CLIENTS_H

#include "src/base/common.h"

struct http_conn;
struct http_listener;

/* Number of clients that are named for each of connections and memory. */
#define HTTP_TOP_CLIENTS 3

struct http_client_use {
    char host[64]; /* such as "10.0.0.7", "[::1]", or "localhost" for UNIX */
    size_t n_conns;
    size_t bytes; /* memory that its connections hold */
};

struct http_clients {
    size_t n_conns;
    size_t conns_max;
    uint64_t n_evicted; /* busy connections that were closed for new ones */
    size_t most_bytes;  /* highest `bytes` of a client */
    /* The clients with most connections, in descending order, and then the
     * other clients that hold most memory. */
    struct http_client_use top[2 * HTTP_TOP_CLIENTS];
    size_t n_top;
};

/* Group the connections of `l`. The time is linear in their number. */
void http_clients_count(const struct http_listener *l,
                        struct http_clients *out);

/* Return the address of the other end without its port. Borrowed. */
struct bytes http_conn_host(struct http_conn *c);

#endif /* SRC_NET_HTTP_CLIENTS_H */
