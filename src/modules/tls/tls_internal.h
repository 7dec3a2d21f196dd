/* The structs behind the opaque types in tls.h. They are shared by tls.c and
 * tls_conn.c. */

#ifndef SRC_MODULES_TLS_TLS_INTERNAL_H
#define SRC_MODULES_TLS_TLS_INTERNAL_H

#include <openssl/ssl.h>

#include "src/modules/tls/peer_allowlist.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/modules/tls/tls_sessions.h"
#include "src/net/tls_filter.h"
#include "src/server/file_watch.h"

struct tls {
    struct http_filter filter;
    struct tls_options o;
    /* Options for outgoing connections, which may use another certificate. */
    struct tls_options dials;
    struct secret *secret; /* loaded from o.secret, or NULL; owned */
    uint64_t issued_s;     /* when we issued our certificates with `secret` */
    struct secret_set dropped;     /* see tls_refuse_secrets */
    struct peer_allowlist members; /* only used if filter.expect is set */
    SSL_CTX *server;
    SSL_CTX *client;
    /* Sessions that can be resumed. We clear them on every reload, because
     * their certificates were verified against the old files. */
    struct tls_sessions accepted; /* looked up by session id */
    struct tls_sessions dialed;   /* looked up by the server's URL */
    BIO_METHOD *buffers;
    struct file_watch files;
    uint64_t n_loads;     /* how often the files were loaded */
    bool must_check;      /* some open connections must be verified again */
    uint64_t first_end_s; /* earliest end_s among all connections */
    struct log_limit refused_limit; /* rate limit for certificate warnings */
    struct log_limit broken_limit;  /* rate limit for other warnings */
};

struct tls_conn {
    struct tls *t;
    SSL *ssl;
    struct buf kept;  /* our copy of input that was left unread */
    size_t kept_done; /* bytes of `kept` that OpenSSL has read */
    struct bytes fed; /* new input, to be read after `kept`; borrowed */
    struct buf out;
    struct buf held;
    bool has_http2;
    bool is_open;
    bool is_ended;
    int refusal; /* ERR_TLS_* if we refused the other's certificate, or 0 */
    uint64_t n_loads; /* t->n_loads when we last verified the other end */
    uint64_t end_s;   /* Unix time of the next certificate check */
    char *url;        /* the URL we connected to; NULL on the server side */
    char *why;        /* error message after a failure, or NULL */
};

/* Return whether this is a peer port that only accepts server certificates. It
 * accepts others only from members that have a second certificate for outgoing
 * connections, and whose names are listed. */
static inline bool tls_expects_servers(const struct tls_options *o)
{
    return o->member_host != nullptr &&
           (o->dial_cert == nullptr || o->names == nullptr);
}

/* OpenSSL's verify callback. It is called for each certificate in the other
 * end's chain, starting with the CA. We add our checks for purposes,
 * revocation, allowed names and kinds of certificates. */
int tls_on_verified(int ok, X509_STORE_CTX *v);

/* Enable session resumption on `ctx`. The sessions are stored in struct tls,
 * not in OpenSSL's cache. */
void tls_allow_resuming(SSL_CTX *ctx);

/* Create the BIO method for tls.buffers. It lets OpenSSL read from and write to
 * the buffers in struct tls_conn. */
BIO_METHOD *tls_new_buffers(void);

#endif /* SRC_MODULES_TLS_TLS_INTERNAL_H */
