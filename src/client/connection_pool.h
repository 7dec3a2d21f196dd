/* The connections on which http_exchange sends its requests.
 *
 * Each command has a pool. The pool keeps a connection open for the next
 * request, and remembers the last address of each host, so that the command
 * depends neither on handshakes nor on name servers while nothing changes.
 * Without a pool, each request has a connection of its own.
 *
 * A caller may send a request from a callback of another one, for example to
 * renew a lease during a watch. An event loop cannot run inside itself, so each
 * connection has its own. */

#ifndef SRC_CLIENT_CONNECTION_POOL_H
#define SRC_CLIENT_CONNECTION_POOL_H

#include "src/net/http.h"

struct connection_pool; /* opaque */

struct connection {
    uv_loop_t loop;
    struct http_net *net;
    struct http_client *client; /* NULL until connection_aim */
    /* The request that is using the connection, or NULL. The callbacks of
     * `client` get the connection as their context, and find it here. */
    void *user;

    /* Private to connection_pool.c. */
    uv_prepare_t flusher;
    struct addr addr;             /* of `client` */
    uint64_t n_reloads;           /* of the TLS files when `client` began */
    uint64_t idle_since_ms;       /* when the last request ended */
    struct connection_pool *pool; /* NULL if it serves only one request */
    struct connection *next;      /* in the pool */
};

/* A firewall can forget an idle connection without telling us, and most
 * commands cannot repeat a request that is lost in this way. So a new pool only
 * reuses a connection whose last request has just ended. */
struct connection_pool *connection_pool_new(void);

/* From now on, reuse connections however long they have been idle. Call this
 * only if you can cope with a lost request. */
void connection_pool_keep_idle(struct connection_pool *pool);

/* Close the sockets of all idle connections, except for those to `addr`, which
 * may be NULL. We still remember the addresses. */
void connection_pool_keep_only(struct connection_pool *pool,
                               const struct addr *addr);

/* Close all connections. `pool` may be NULL. We do not wait for a name server
 * that is slow, so call this only when the process is about to end. */
void connection_pool_free(struct connection_pool *pool);

/* Return whether a request to `addr` would find an open connection. */
bool connection_pool_is_open_to(struct connection_pool *pool,
                                const struct addr *addr);

/* Look up the host of `addr` in the background, unless we have done so lately.
 * We can then connect to it even if all name servers have failed by then. */
void connection_pool_prepare(struct connection_pool *pool,
                             const struct addr *addr);

/* Return whether a name server still owes us an answer. */
bool connection_pool_is_resolving(const struct connection_pool *pool);

/* Get a connection for a request of `user` to `addr`. If `pool` is NULL, it is
 * a new one. */
MUST_CHECK int connection_take(struct connection_pool *pool,
                               const struct addr *addr, void *user,
                               struct connection **out, struct errmsg *em);

/* Make c->client a client with the options `o`. We keep the one that is there
 * if it talks to the same server, and its certificates are still current. */
void connection_aim(struct connection *c, const struct http_client_options *o);

/* Close the socket, because a request has failed or was cut short. */
void connection_drop(struct connection *c);

/* Return `c` to its pool, or free it if it has none. This runs the loop, so it
 * also completes the closing of any handles that the user has put there. */
void connection_give_back(struct connection *c);

#endif /* SRC_CLIENT_CONNECTION_POOL_H */
