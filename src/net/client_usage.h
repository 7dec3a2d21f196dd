/* Finds out which clients use the most connections and memory on a listener.
 * All connections from the same IP address count as one client.
 *
 * We keep no statistics while we serve requests. Instead, we group the
 * connections whenever somebody asks. */

#ifndef SRC_NET_CLIENT_USAGE_H
#define SRC_NET_CLIENT_USAGE_H

#include "src/base/common.h"

struct http_conn;
struct http_listener;

/* We report this many top clients by connections, and as many by memory. */
#define HTTP_TOP_CLIENTS 3

struct http_client_use {
    char host[64]; /* such as "10.0.0.7", "[::1]", or "localhost" for UNIX */
    size_t n_conns;
    size_t bytes; /* memory used by this client's connections */
};

struct http_clients {
    size_t n_conns;
    size_t conns_max;
    uint64_t n_evicted; /* busy connections closed to make room */
    size_t most_bytes;  /* memory used by the largest client */
    /* First come the clients with the most connections, in descending order.
     * They are followed by the clients that use the most memory among the
     * rest. */
    struct http_client_use top[2 * HTTP_TOP_CLIENTS];
    size_t n_top;
};

/* Group the connections of `l` by client, and fill in *out. This takes time
 * linear in the number of connections. */
void http_clients_count(const struct http_listener *l,
                        struct http_clients *out);

/* Return the other end's IP address, without the port. The result is
 * borrowed. */
struct bytes http_conn_host(struct http_conn *c);

#endif /* SRC_NET_CLIENT_USAGE_H */
