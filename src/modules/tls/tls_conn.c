/* Encrypts and decrypts the data of one TLS connection (see tls.h). It works on
 * buffers and never touches a socket.
 *
 * We give OpenSSL a custom BIO to access these buffers. Its standard memory BIO
 * would grow to the size of the largest input, and keep that memory until the
 * connection ends. */

/* Include OpenSSL first: it uses names that src/base/banned.h forbids. */
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/modules/tls/cert_expiry.h"
#include "src/modules/tls/tls_files.h"
#include "src/modules/tls/tls_internal.h"
#include "src/modules/tls/tls_rules.h"
#include "src/net/addr.h"

/* --- errors of OpenSSL --- */

/* Translate OpenSSL's error queue into one of our ERR_TLS_* codes. */
static int last_error_code(void)
{
    unsigned long last = ERR_peek_last_error();
    int alert = ERR_GET_REASON(last) - SSL_AD_REASON_OFFSET;

    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER) {
        return ERR_TLS_NOT_USED;
    }
    if (ERR_GET_LIB(last) != ERR_LIB_SSL || alert < 0 || alert > UINT8_MAX) {
        return ERR_TLS_FAILED;
    }
    switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:
        return ERR_TLS_ALERT_NO_CERT;
    case SSL_AD_UNKNOWN_CA:
        return ERR_TLS_ALERT_UNKNOWN_CA;
    default:
        return ERR_TLS_ALERT;
    }
}

/* Build a message for the last OpenSSL error. `rc` is the result of
 * last_error_code. We word alerts the way etcd does, for example "remote error:
 * tls: bad certificate". */
static char *last_error_text(int rc)
{
    static const char alert[] = " alert ";
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    const char *name;

    if (reason == nullptr) {
        reason = "unknown";
    }
    if (rc == ERR_TLS_NOT_USED) {
        return xasprintf("TLS: %s: %s", reason, err_str(rc));
    }
    name = strstr(reason, alert);
    return name != nullptr
               ? xasprintf("remote error: tls: %s", name + strlen(alert))
               : xasprintf("TLS: %s", reason);
}

/* Translate a certificate verification error from OpenSSL into our error
 * code. */
static int verify_error_code(long error)
{
    switch (error) {
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
        return ERR_TLS_UNKNOWN_CA;
    default:
        return ERR_TLS_BAD_CERT;
    }
}

/* --- certificate of the other end --- */

/* If we have connected to a member, tell cert_watch when that member's
 * certificate expires. */
static void note_member(const struct tls_conn *c, const X509 *cert)
{
    const struct tls_options *o = &c->t->o;
    char *subject;

    if (o->ends == nullptr || c->url == nullptr ||
        secret_is_self_issued(cert)) {
        return;
    }
    subject = tls_cert_subject(cert);
    cert_expiry_shown(o->ends,
                      &(struct cert_end){.kind = CERT_MEMBER,
                                         .port = o->what,
                                         .source = c->url,
                                         .subject = subject,
                                         .end_s = tls_cert_end_s(cert)},
                      o->now_s());
    xfree(subject);
}

/* Return whether we hold the dates of `cert` against it.
 *
 * One wrong clock must not lock out a certificate of the secret. The key of a
 * self-issued one never leaves a process that has the secret, so its dates
 * protect nothing. A user's does expire, but by the cluster's time and record
 * (src/modules/auth/login_expiry.h). */
static bool has_binding_dates(const struct tls_conn *c, const X509 *cert)
{
    /* A port that has only our CA's file, and no secret, checks no record. */
    return c->t->secret == nullptr ? !secret_is_self_issued(cert)
                                   : secret_issuer_of(cert) == 0;
}

static bool is_harmless_date(const struct tls_conn *c, int error,
                             const X509 *cert)
{
    return (error == X509_V_ERR_CERT_NOT_YET_VALID &&
            secret_issuer_of(cert) != 0) ||
           (error == X509_V_ERR_CERT_HAS_EXPIRED &&
            !has_binding_dates(c, cert));
}

/* Return whether the cluster has dropped the secret that has signed `cert`. If
 * we still sign with a dropped one, the operator has gone back to it, and the
 * record has yet to follow. */
static bool is_of_dropped_secret(const struct tls *t, const X509 *cert)
{
    return t->secret != nullptr &&
           secret_set_has(&t->dropped, secret_issuer_of(cert)) &&
           !secret_set_has(&t->dropped, secret_line_id(t->secret, 0));
}

/* Return the purpose that we demand of the other end's certificates. */
static enum tls_purpose purpose_of_other(const struct tls_conn *c)
{
    return c->url != nullptr || tls_expects_servers(&c->t->o) ? TLS_AS_SERVER
                                                              : TLS_AS_CLIENT;
}

/* Return why the extensions of a certificate in the other end's chain rule it
 * out, or nullptr. */
static const char *find_unfit_extension(const struct tls_conn *c, X509 *cert,
                                        bool is_leaf)
{
    int at = X509_get_ext_by_NID(cert, NID_netscape_cert_type, -1);

    /* OpenSSL counts this extension as handled, but we ignore what it says. */
    if (at >= 0 && X509_EXTENSION_get_critical(X509_get_ext(cert, at)) == 1) {
        return "its nsCertType is critical (issue it again without that)";
    }
    /* In place of etcd, we must also keep out what etcd has kept out. */
    if (!c->t->o.is_etcd) {
        return nullptr;
    }
    if (c->url == nullptr && !tls_rules_allows(cert, TLS_AS_CLIENT)) {
        return "it lacks the purpose clientAuth (issue it again with that)";
    }
    return is_leaf || tls_rules_is_ca(cert)
               ? nullptr
               : "this CA lacks basicConstraints (issue it again with them)";
}

/* Apply our own rules to the other end's certificate, which has a valid chain.
 * Returns why we refuse it, or NULL. */
static const char *find_objection(const struct tls_conn *c,
                                  const STACK_OF(X509) * chain)
{
    const struct tls *t = c->t;
    X509 *cert = sk_X509_value(chain, 0);
    const X509 *signer = sk_X509_value(chain, 1); /* NULL if there is none */
    enum certified_kind kind = t->o.is_for_members || t->o.names != nullptr
                                   ? secret_kind_of(t->secret, cert, signer)
                                   : CERTIFIED_BY_OWN_CA;

    if (kind != CERTIFIED_BY_OWN_CA) {
        return t->o.is_for_members && kind != CERTIFIED_NODE
                   ? "it is a client's, and this port is for members"
                   : nullptr;
    }
    if (tls_expects_servers(&t->o) && !tls_rules_has_host(cert)) {
        return "its subjectAltName names no host, so it is not a member's";
    }
    if (c->url == nullptr && http_filter_checks_hosts(&t->filter) &&
        !peer_allowlist_match(&t->members, cert)) {
        return "it names no member's host (a new machine must first be listed "
               "here, or added as a member)";
    }
    if (!tls_rules_has_name(&t->o, cert)) {
        return c->url != nullptr ? "none of its names is allowed"
                                 : "client certificate authentication failed: "
                                   "none of its names is allowed";
    }
    return nullptr;
}

/* Return what to do about a certificate from a secret that we do not trust. */
static const char *advice_for_other_secret(const struct tls *t)
{
    if (t->o.hosts != nullptr) {
        return t->o.is_for_members || t->o.now_s == nullptr
                   ? "give all members the same file for --secret"
                   : "the client needs a new login file";
    }
    if (t->o.cert != nullptr) {
        return "this client certificate is for another cluster, or the secret "
               "has been replaced: " SECRET_NEW_LOGIN_ADVICE;
    }
    return "use that secret, or a login file that it has signed";
}

/* Record why we refuse `cert`. `reason` is NULL if OpenSSL's `error` says
 * why. */
static void note_refusal(struct tls_conn *c, const X509 *cert, int error,
                         const char *reason)
{
    AUTO_FREE char *subject = tls_cert_subject(cert);
    uint64_t issuer = secret_issuer_of(cert);
    bool is_of_secret = issuer != 0;

    c->refusal = verify_error_code(error);
    xfree(c->why);
    if (is_of_secret && c->refusal == ERR_TLS_UNKNOWN_CA) {
        c->refusal = ERR_TLS_BAD_CERT; /* no advice about files of CAs */
        c->why = xasprintf("certificate: it comes from %s secret (%s): %s",
                           c->t->secret == nullptr ? "an unknown" : "another",
                           secret_name_of(issuer).text,
                           advice_for_other_secret(c->t));
    } else if (is_of_secret && reason == nullptr &&
               (error == X509_V_ERR_HOSTNAME_MISMATCH ||
                error == X509_V_ERR_IP_ADDRESS_MISMATCH)) {
        c->why = xstrdup("certificate: the node does not know this host as its "
                         "own: use its client URL, or add the host to --hosts");
    } else {
        c->why = xasprintf("certificate: %s: %s",
                           reason != nullptr ? reason : tls_verify_error(error),
                           subject);
    }
}

/* If a certificate is refused, we build the error message right here, because
 * OpenSSL cannot tell us later which certificate it was. */
int tls_on_verified(int ok, X509_STORE_CTX *v)
{
    const SSL *ssl =
        X509_STORE_CTX_get_ex_data(v, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_conn *c = SSL_get_app_data(ssl);
    X509 *cert = X509_STORE_CTX_get_current_cert(v);
    bool is_leaf = X509_STORE_CTX_get_error_depth(v) == 0;
    int error = X509_STORE_CTX_get_error(v);
    const char *reason = nullptr;

    if (cert == nullptr) {
        return ok;
    }
    /* OpenSSL calls us again for this certificate, after its other checks. */
    if (!ok && is_leaf && is_harmless_date(c, error, cert)) {
        X509_STORE_CTX_set_error(v, X509_V_OK);
        return 1;
    }
    if (ok && (!tls_rules_allows(cert, purpose_of_other(c)) ||
               (reason = find_unfit_extension(c, cert, is_leaf)) != nullptr)) {
        error = X509_V_ERR_INVALID_PURPOSE;
        ok = 0;
    }
    if (ok && is_leaf && is_of_dropped_secret(c->t, cert)) {
        error = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
        ok = 0;
    }
    if (ok && tls_rules_is_revoked(v, cert)) {
        error = X509_V_ERR_CERT_REVOKED;
        ok = 0;
    }
    if (ok && is_leaf &&
        (reason = find_objection(c, X509_STORE_CTX_get0_chain(v))) != nullptr) {
        error = X509_V_ERR_HOSTNAME_MISMATCH;
        ok = 0;
    }
    if (is_leaf && (ok || error == X509_V_ERR_CERT_HAS_EXPIRED)) {
        note_member(c, cert);
    }
    if (!ok) {
        X509_STORE_CTX_set_error(v, error);
        note_refusal(c, cert, error, reason);
    }
    return ok;
}

/* Decide when to verify the other end again. Normally that is when the first
 * certificate in its chain expires. We verify members more often, because
 * cert_watch forgets a certificate that it has not seen for CERT_SHOWN_S
 * seconds. */
static void note_end(struct tls_conn *c, const STACK_OF(X509) * chain)
{
    const struct tls_options *o = &c->t->o;

    c->end_s = o->ends != nullptr && c->url != nullptr && !o->trusts_all
                   ? o->now_s() + CERT_SHOWN_S / 2
                   : UINT64_MAX;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        const X509 *cert = sk_X509_value(chain, i);

        if (has_binding_dates(c, cert)) {
            c->end_s = min_u64(c->end_s, tls_cert_end_s(cert));
        }
    }
    c->t->first_end_s = min_u64(c->t->first_end_s, c->end_s);
}

/* After a handshake, schedule the next check of the other end's certificate. A
 * resumed handshake carries no certificates, so we keep the `end_s` that
 * find_session copied from the session. */
static void note_handshake(struct tls_conn *c)
{
    if (tls_conn_is_resumed(c)) {
        c->t->first_end_s = min_u64(c->t->first_end_s, c->end_s);
    } else {
        note_end(c, SSL_get0_verified_chain(c->ssl));
    }
}

/* --- resuming sessions --- */

/* Return whether the handshake began after the last reload. */
static bool has_current_files(const struct tls_conn *c)
{
    const SSL_CTX *ctx = SSL_get_SSL_CTX(c->ssl);

    return ctx == c->t->server || ctx == c->t->client;
}

/* OpenSSL calls this when it has sent or received a session ticket. We save the
 * session so that it can be resumed. We do not save TLS 1.2 sessions, because
 * their secret could be used to decrypt recorded traffic. */
static int on_new_session(SSL *ssl, SSL_SESSION *session)
{
    struct tls_conn *c = SSL_get_app_data(ssl);
    struct tls *t = c->t;
    unsigned len = 0;
    const uint8_t *id = SSL_SESSION_get_id(session, &len);

    if (SSL_version(ssl) < TLS1_3_VERSION || !has_current_files(c) ||
        t->o.now_s == nullptr) {
        return 0;
    }
    if (!c->is_open) {
        note_handshake(c);
    }
    if (c->url == nullptr) {
        tls_sessions_add(&t->accepted, (struct bytes){id, len}, session,
                         c->end_s);
    } else {
        tls_sessions_add(&t->dialed, text_bytes(c->url), session, c->end_s);
    }
    return 0; /* OpenSSL still frees its own reference */
}

/* Return a session that `c` may resume, or NULL. The session is borrowed. */
static SSL_SESSION *find_session(struct tls_conn *c,
                                 const struct tls_sessions *s, struct bytes key)
{
    const struct tls_options *o = &c->t->o;
    const struct tls_session *kept =
        o->now_s == nullptr ? nullptr : tls_sessions_find(s, key, o->now_s());

    if (kept == nullptr) {
        return nullptr;
    }
    c->end_s = kept->end_s;
    return kept->session;
}

static SSL_SESSION *on_ticket(SSL *ssl, const unsigned char *id, int len,
                              int *needs_reference)
{
    struct tls_conn *c = SSL_get_app_data(ssl);

    *needs_reference = 1;
    return find_session(c, &c->t->accepted, (struct bytes){id, (size_t)len});
}

/* SSL_OP_NO_TICKET does not disable tickets in TLS 1.3. It makes each ticket a
 * plain session id, which we look up in on_ticket. */
void tls_allow_resuming(SSL_CTX *ctx)
{
    static const unsigned char name[] = "raftexample";

    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_num_tickets(ctx, 1);
    (void)SSL_CTX_set_session_id_context(ctx, name, sizeof(name) - 1);
    (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_BOTH |
                                                  SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(ctx, on_new_session);
    SSL_CTX_sess_set_get_cb(ctx, on_ticket);
}

/* --- input and output of OpenSSL --- */

static size_t read_kept(struct tls_conn *c, char *data, size_t size)
{
    size_t n = min_size(c->kept.len - c->kept_done, size);

    memcpy(data, c->kept.data + c->kept_done, n);
    c->kept_done += n;
    if (c->kept_done == c->kept.len) {
        c->kept_done = 0;
        buf_release(&c->kept);
    }
    return n;
}

static size_t read_fed(struct tls_conn *c, char *data, size_t size)
{
    size_t n = min_size(c->fed.len, size);

    memcpy(data, c->fed.data, n);
    c->fed.data += n;
    c->fed.len -= n;
    return n;
}

static int read_input(BIO *bio, char *data, int size)
{
    struct tls_conn *c = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    if (c->kept.len > 0) {
        return (int)read_kept(c, data, (size_t)size);
    }
    if (c->fed.len > 0) {
        return (int)read_fed(c, data, (size_t)size);
    }
    BIO_set_retry_read(bio); /* not EOF: more input may arrive later */
    return -1;
}

static int write_output(BIO *bio, const char *data, int len)
{
    struct tls_conn *c = BIO_get_data(bio);

    buf_append(&c->out, data, (size_t)len);
    return len;
}

static long control(BIO *, int cmd, long num, void *)
{
    (void)num;
    return cmd == BIO_CTRL_FLUSH;
}

BIO_METHOD *tls_new_buffers(void)
{
    BIO_METHOD *m = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "buffers");

    ASSERT(m != nullptr);
    (void)BIO_meth_set_read(m, read_input);
    (void)BIO_meth_set_write(m, write_output);
    (void)BIO_meth_set_ctrl(m, control);
    return m;
}

/* --- TLS connections --- */

static struct tls_conn *new_conn(struct tls *t, SSL_CTX *ctx)
{
    struct tls_conn *c = xcalloc(1, sizeof(*c));
    BIO *buffers = BIO_new(t->buffers);

    c->t = t;
    c->n_loads = t->n_loads;
    c->end_s = UINT64_MAX; /* unknown until the handshake is complete */
    c->ssl = SSL_new(ctx);
    ASSERT(c->ssl != nullptr && buffers != nullptr);
    BIO_set_data(buffers, c);
    BIO_set_init(buffers, 1);
    SSL_set_bio(c->ssl, buffers, buffers);
    (void)SSL_set_app_data(c->ssl, c);
    return c;
}

struct tls_conn *tls_accept(struct tls *t, bool has_http2)
{
    struct tls_conn *c = new_conn(t, t->server);

    c->has_http2 = has_http2;
    SSL_set_accept_state(c->ssl);
    return c;
}

struct tls_conn *tls_connect(struct tls *t, const struct addr *to)
{
    static const unsigned char names[] = "\x08http/1.1";
    struct tls_conn *c = new_conn(t, t->client);
    const char *host = addr_server_name(to);
    char url[ADDR_URL_MAX];

    addr_print_url(to, url);
    c->url = xstrdup(url);
    if (!tls_expect_host(SSL_get0_param(c->ssl), host)) {
        (void)SSL_set_tlsext_host_name(c->ssl, host);
    }
    (void)SSL_set_alpn_protos(c->ssl, names, sizeof(names) - 1);
    (void)SSL_set_session(c->ssl, find_session(c, &t->dialed, text_bytes(url)));
    SSL_set_connect_state(c->ssl);
    (void)SSL_do_handshake(c->ssl); /* puts the ClientHello into c->out */
    return c;
}

void tls_conn_free(struct tls_conn *c)
{
    if (c != nullptr) {
        /* Mark the connection as shut down, so that its session can be resumed
         * even if the network has interrupted the connection. */
        SSL_set_shutdown(c->ssl, SSL_SENT_SHUTDOWN);
        SSL_free(c->ssl);
        buf_release(&c->kept);
        buf_release(&c->out);
        buf_release(&c->held);
        xfree(c->url);
        xfree(c->why);
        xfree(c);
        ERR_clear_error();
    }
}

void tls_conn_feed(struct tls_conn *c, struct bytes in)
{
    ASSERT(c->fed.len == 0);
    c->fed = in;
}

void tls_conn_keep(struct tls_conn *c)
{
    if (c->fed.len > 0) {
        buf_append(&c->kept, c->fed.data, c->fed.len);
        c->fed.len = 0;
    }
}

/* Return whether the other end has verified our certificate, and then objected
 * to it (find_objection). */
static bool has_objected(int rc)
{
    return rc == ERR_TLS_ALERT && ERR_GET_REASON(ERR_peek_last_error()) ==
                                      SSL_R_SSLV3_ALERT_BAD_CERTIFICATE;
}

/* Return what the operator can do about the error `rc` from last_error_code, or
 * NULL if we have no advice. */
static const char *advice_for_failure(const struct tls_conn *c, int rc)
{
    const struct tls *t = c->t;

    if (c->url != nullptr && http_filter_checks_hosts(&t->filter) &&
        has_objected(rc)) {
        return "if this machine is new, list it there, or add it as a "
               "member";
    }
    if (t->secret == nullptr || t->dials.cert != nullptr) {
        return nullptr;
    }
    if (rc == ERR_TLS_NOT_USED && t->o.covers_http) {
        return "start it with --secret, too, or add --insecure here until it "
               "has one";
    }
    if (rc != ERR_TLS_ALERT_UNKNOWN_CA) {
        return nullptr;
    }
    return t->o.is_for_members
               ? "the other end has another secret: give all members the same "
                 "file for --secret"
               : "the other end has another secret, or lacks the CA of ours";
}

/* Record why the connection is broken, and return the error code. If the
 * certificate of the other end was refused, tls_on_verified has already stored
 * the reason. */
static int record_failure(struct tls_conn *c)
{
    int rc = c->refusal;

    if (rc == 0) {
        rc = last_error_code();
        AUTO_FREE char *text = last_error_text(rc);
        const char *advice = advice_for_failure(c, rc);

        xfree(c->why);
        c->why = xasprintf("%s%s%s", text, advice == nullptr ? "" : ": ",
                           advice == nullptr ? "" : advice);
    }
    c->is_ended = true;
    ERR_clear_error();
    return rc;
}

static void write_held(struct tls_conn *c)
{
    AUTO_BUF held = c->held;

    c->held = (struct buf){};
    if (held.len > 0) {
        tls_conn_write(c, buf_bytes(&held));
    }
}

int tls_conn_read(struct tls_conn *c, uint8_t *p, size_t size)
{
    int n;
    int why;

    if (ERR_peek_error() != 0) {
        ERR_clear_error(); /* an old error would mislead SSL_get_error */
    }
    n = SSL_read(c->ssl, p, (int)size);
    why = n > 0 ? SSL_ERROR_NONE : SSL_get_error(c->ssl, n);
    if (!c->is_open && SSL_is_init_finished(c->ssl)) {
        c->is_open = true;
        note_handshake(c);
        c->t->must_check |= c->n_loads != c->t->n_loads;
        write_held(c);
    }
    switch (why) {
    case SSL_ERROR_NONE:
        return n;
    case SSL_ERROR_WANT_READ:
        return 0;
    case SSL_ERROR_ZERO_RETURN:
        return ERR_EOF;
    default:
        return record_failure(c);
    }
}

bool tls_conn_has_input(const struct tls_conn *c)
{
    return c->fed.len > 0 || c->kept.len > 0 || SSL_has_pending(c->ssl) == 1;
}

void tls_conn_write(struct tls_conn *c, struct bytes data)
{
    if (!c->is_open) {
        buf_append(&c->held, data.data, data.len);
        return;
    }
    while (data.len > 0) {
        size_t n = 0;

        if (SSL_write_ex(c->ssl, data.data, data.len, &n) != 1) {
            ERR_clear_error();
            return; /* the connection has ended; reading reports why */
        }
        data.data += n;
        data.len -= n;
    }
}

void tls_conn_end(struct tls_conn *c)
{
    if (!c->is_ended && c->is_open) {
        c->is_ended = true;
        (void)SSL_shutdown(c->ssl);
        ERR_clear_error();
    }
}

struct buf *tls_conn_out(struct tls_conn *c)
{
    return &c->out;
}

size_t tls_conn_held(const struct tls_conn *c)
{
    return c->held.len;
}

bool tls_conn_is_resumed(const struct tls_conn *c)
{
    return SSL_session_reused(c->ssl) == 1;
}

bool tls_conn_is_open(const struct tls_conn *c)
{
    return c->is_open;
}

/* --- checking open connections again --- */

bool tls_begin_check(struct tls *t)
{
    if (t == nullptr || t->o.now_s == nullptr ||
        (!t->must_check && t->o.now_s() < t->first_end_s)) {
        return false;
    }
    t->must_check = true;
    t->first_end_s = UINT64_MAX;
    return true;
}

void tls_end_check(struct tls *t)
{
    t->must_check = false;
}

bool tls_conn_is_checked(struct tls_conn *c)
{
    struct tls *t = c->t;

    t->first_end_s = min_u64(t->first_end_s, c->end_s);
    return !c->is_open ||
           (c->n_loads == t->n_loads && t->o.now_s() < c->end_s) ||
           SSL_get_verify_mode(c->ssl) == SSL_VERIFY_NONE ||
           SSL_get0_peer_certificate(c->ssl) == nullptr;
}

/* Verify the other end's certificate against the CAs and revocation lists that
 * we have now. We set this up the same way as OpenSSL does during a
 * handshake. */
bool tls_conn_check(struct tls_conn *c)
{
    X509_STORE_CTX *v = X509_STORE_CTX_new();
    SSL_CTX *ctx = c->url == nullptr ? c->t->server : c->t->client;
    X509_VERIFY_PARAM *param;
    int rc = v == nullptr
                 ? 0
                 : X509_STORE_CTX_init(v, SSL_CTX_get_cert_store(ctx),
                                       SSL_get0_peer_certificate(c->ssl),
                                       SSL_get_peer_cert_chain(c->ssl));

    ASSERT(rc == 1);
    param = X509_STORE_CTX_get0_param(v);
    X509_VERIFY_PARAM_set_auth_level(param, SSL_get_security_level(c->ssl));
    (void)X509_STORE_CTX_set_ex_data(v, SSL_get_ex_data_X509_STORE_CTX_idx(),
                                     c->ssl);
    (void)X509_STORE_CTX_set_default(v, c->url == nullptr ? "ssl_client"
                                                          : "ssl_server");
    (void)X509_VERIFY_PARAM_set1(param, SSL_get0_param(c->ssl));
    X509_VERIFY_PARAM_set_time(param, (time_t)c->t->o.now_s());
    X509_STORE_CTX_set_verify_cb(v, tls_on_verified);
    rc = X509_verify_cert(v);
    note_end(c, X509_STORE_CTX_get0_chain(v));
    X509_STORE_CTX_free(v);
    ERR_clear_error();
    c->n_loads = c->t->n_loads;
    return rc == 1;
}

/* We ignore a name that contains a NUL byte, because C string functions would
 * cut it short there. */
struct certified *tls_conn_certified(const struct tls_conn *c)
{
    X509 *cert = SSL_get0_peer_certificate(c->ssl);
    const X509_NAME *subject =
        cert == nullptr || SSL_get_verify_mode(c->ssl) == SSL_VERIFY_NONE
            ? nullptr
            : X509_get_subject_name(cert);
    int at = subject == nullptr
                 ? -1
                 : X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    unsigned char *utf8 = nullptr;
    struct certified *found = nullptr;
    int len;

    if (at < 0) {
        return nullptr;
    }
    len = ASN1_STRING_to_UTF8(
        &utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    if (len > 0 && memchr(utf8, '\0', (size_t)len) == nullptr) {
        found = certified_new(secret_kind_of(c->t->secret, cert, nullptr),
                              (struct bytes){utf8, (size_t)len});
        found->secret =
            found->kind == CERTIFIED_BY_OWN_CA ? 0 : secret_issuer_of(cert);
        (void)X509_digest(cert, EVP_sha256(), found->fingerprint, nullptr);
    }
    OPENSSL_free(utf8);
    return found;
}

const char *tls_conn_why(const struct tls_conn *c)
{
    return c->why == nullptr ? "" : c->why;
}

const char *tls_conn_advice_for_plain(const struct tls_conn *c)
{
    return c->t->o.is_for_members && c->t->o.covers_http
               ? "this port speaks HTTPS: a member needs --secret"
               : "this port speaks HTTPS: write https://";
}

void tls_conn_warn(struct tls_conn *c, const char *other_end, uint64_t now_ms)
{
    struct tls *t = c->t;
    struct log_limit *l =
        c->refusal != 0 ? &t->refused_limit : &t->broken_limit;

    if (c->url == nullptr) {
        log_warn_limited(t->o.lg, l, now_ms,
                         "rejected connection on %s endpoint from %s: %s",
                         t->o.what, other_end, tls_conn_why(c));
    } else {
        log_warn_limited(t->o.lg, l, now_ms, "%s %s: %s", t->o.what, other_end,
                         tls_conn_why(c));
    }
}
