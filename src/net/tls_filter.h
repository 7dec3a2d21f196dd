/* src/net uses TLS only through this interface, which is implemented in
 * src/modules/tls/http_tls.c.
 *
 * A filter sits between a socket and the HTTP code, and encrypts and decrypts
 * the data. Listeners and clients need one for https:// addresses.
 *
 *   socket --input, read--> http_conn_take --> the connection's on_input
 *   socket <----------------encrypt------------ the connection's output */

#ifndef SRC_NET_TLS_FILTER_H
#define SRC_NET_TLS_FILTER_H

#include "src/base/common.h"

struct addr;
struct certified;
struct http_conn;

/* TLS state of one connection. Only the TLS module writes to it. */
struct http_filtered {
    const struct http_filter *filter;
    size_t held;     /* bytes held back until the handshake completes */
    const char *why; /* error message if TLS has failed, or NULL */
    bool has_begun;  /* we have received the first bytes */
    bool is_open;    /* the handshake is complete */
    bool waits;      /* the handshake is postponed to a later turn */
};

struct http_filter {
    void *ctx;
    /* Counts how often the certificates have been reloaded. A reload does not
     * change the certificates of connections that are already open. */
    uint64_t n_reloads;
    /* The cluster has a secret, so we use TLS even for a URL with http://. The
     * URLs of members then need not change when an open cluster is closed. */
    bool covers_http;
    /* The cluster is being closed, and some members or clients cannot use TLS
     * yet. Listeners then accept plain connections, too. If the server at an
     * http:// URL does not speak TLS, we connect again without it. */
    bool allows_plain;
    /* Create the TLS state for an accepted connection. If `has_http2` is true,
     * we offer HTTP/2. If `takes_plain` is true, the client may also speak
     * plain HTTP without TLS. */
    struct http_filtered *(*accept)(void *ctx, bool has_http2,
                                    bool takes_plain);
    /* Create the TLS state for a connection to the server `to`. */
    struct http_filtered *(*connect)(void *ctx, const struct addr *to);
    /* A peer port may accept only certificates for the hosts of members. This
     * adds such a host. It is NULL if the port has no such rule. */
    void (*expect)(void *ctx, const char *host);
    /* Process bytes that were read from the socket. */
    void (*input)(struct http_conn *c, struct bytes in);
    /* Process input that we received earlier but had to put aside, either
     * because reading was paused, or because there were too many handshakes in
     * that turn. */
    void (*read)(struct http_conn *c);
    /* Encrypt the output of the connection in place, before it is written to
     * the socket. */
    void (*encrypt)(struct http_conn *c);
    /* Describe the other end's certificate. Returns NULL if there is none, or
     * if it has no common name. The caller must free the result. */
    struct certified *(*certified)(struct http_filtered *f);
    /* Free c->tls, just before the socket is closed. If all output has been
     * written, we first send a close_notify alert. */
    void (*close)(struct http_conn *c);
};

/* Return whether `f`, which may be NULL, has to know the hosts of members. */
static inline bool http_filter_checks_hosts(const struct http_filter *f)
{
    return f != nullptr && f->expect != nullptr;
}

/* Pass the host of a member's URL to f->expect, if there is one. We ignore a
 * malformed URL. */
void http_filter_expect(const struct http_filter *f, struct bytes url);

#endif /* SRC_NET_TLS_FILTER_H */
