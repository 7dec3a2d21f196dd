/* What tls.c and tls_conn.c share. */

#ifndef SRC_MODULES_TLS_TLS_INTERNAL_H
#define SRC_MODULES_TLS_TLS_INTERNAL_H

#include <openssl/ssl.h>

#include "src/modules/tls/tls.h"
#include "src/modules/tls/tls_sessions.h"
#include "src/net/filter.h"
#include "src/server/file_watch.h"

struct tls {
    struct http_filter filter;
    struct tls_options o;
    /* Options for outgoing connections, which may use another certificate. */
    struct tls_options dials;
    SSL_CTX *server;
    SSL_CTX *client;
    /* Sessions whose certificates were checked with the present files. */
    struct tls_sessions accepted; /* by the id in their ticket */
    struct tls_sessions dialed;   /* by the URL of the server */
    BIO_METHOD *buffers;
    struct file_watch files;
    uint64_t n_loads;     /* how often the files were loaded */
    bool must_check;      /* some connections were not checked since then */
    uint64_t first_end_s; /* lowest `end_s` of all connections */
    struct log_limit refused_limit; /* for log lines about bad certificates */
    struct log_limit broken_limit;  /* for log lines about other failures */
};

struct tls_conn {
    struct tls *t;
    SSL *ssl;
    struct buf kept;  /* earlier input from the socket */
    size_t kept_done; /* bytes of `kept` that OpenSSL has read */
    struct bytes fed; /* input from the socket after `kept`; borrowed */
    struct buf out;
    struct buf held;
    bool has_http2;
    bool is_open;
    bool is_ended;
    bool is_refused;  /* the certificate of the other end was refused */
    uint64_t n_loads; /* tls.n_loads at the last check of its certificate */
    uint64_t end_s;   /* when its certificate must be checked again */
    char *url;        /* URL that was dialed; NULL if accepted */
    char *why;        /* reason of the failure, or NULL */
};

/* Check one certificate in the chain of the other end. OpenSSL calls this for
 * each of them, from the CA down. */
int tls_on_verified(int ok, X509_STORE_CTX *v);

/* Let connections of `ctx` keep and resume the sessions of their struct tls. */
void tls_allow_resuming(SSL_CTX *ctx);

/* Create tls.buffers, through which OpenSSL uses the buffers of a connection.
 */
BIO_METHOD *tls_new_buffers(void);

#endif /* SRC_MODULES_TLS_TLS_INTERNAL_H */
