/* A cache of TLS 1.3 sessions, which later connections can resume [RFC 8446
 * 2.2]. Private to src/modules/tls.
 *
 * A resumed handshake needs no certificates and no signatures. This helps
 * clients that reconnect often, such as proxies and browsers, especially on
 * slow processors and with RSA keys.
 *
 * We keep the sessions in the server's memory, and a ticket is just a session
 * id. If we put the whole session into the ticket, we would need an encryption
 * key and would have to rotate it. We would also have to parse the client's
 * certificate on every resumption, and we would not have its chain for later
 * checks. */

#ifndef SRC_MODULES_TLS_TLS_SESSIONS_H
#define SRC_MODULES_TLS_TLS_SESSIONS_H

#include "src/base/buf.h"
#include "src/base/common.h"

struct ssl_session_st; /* SSL_SESSION */

/* Number of sessions that are kept. A new session replaces the oldest one. */
#define TLS_SESSIONS_MAX 128

struct tls_session {
    struct ssl_session_st *session; /* we hold a reference; NULL if unused */
    struct buf key;
    uint64_t end_s; /* Unix time from which it can no longer be resumed */
};

/* Initialize with zeros. */
struct tls_sessions {
    struct tls_session kept[TLS_SESSIONS_MAX];
    size_t next; /* index in `kept` for the next session */
};

/* Keep a reference to `session`. `key` is copied. */
void tls_sessions_add(struct tls_sessions *s, struct bytes key,
                      struct ssl_session_st *session, uint64_t end_s);

/* Return the newest session with this key that can be resumed at the time
 * `now_s`, or NULL. The result is valid until `s` is changed. */
const struct tls_session *tls_sessions_find(const struct tls_sessions *s,
                                            struct bytes key, uint64_t now_s);

/* Forget all sessions. */
void tls_sessions_reset(struct tls_sessions *s);

#endif /* SRC_MODULES_TLS_TLS_SESSIONS_H */
