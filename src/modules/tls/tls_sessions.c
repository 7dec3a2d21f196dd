/* We keep the newest sessions in a ring buffer. A linear search is good enough,
 * since it costs less than 1 % of a handshake. */

/* Include OpenSSL first: it uses names that src/base/banned.h forbids. */
#include <openssl/ssl.h>

#include "src/modules/tls/tls_sessions.h"

static void forget(struct tls_session *kept)
{
    SSL_SESSION_free(kept->session);
    buf_release(&kept->key);
    kept->session = nullptr;
}

void tls_sessions_add(struct tls_sessions *s, struct bytes key,
                      SSL_SESSION *session, uint64_t end_s)
{
    struct tls_session *kept = &s->kept[s->next];

    forget(kept);
    (void)SSL_SESSION_up_ref(session);
    kept->session = session;
    kept->end_s = end_s;
    buf_append(&kept->key, key.data, key.len);
    s->next = (s->next + 1) % TLS_SESSIONS_MAX;
}

const struct tls_session *tls_sessions_find(const struct tls_sessions *s,
                                            struct bytes key, uint64_t now_s)
{
    for (size_t age = 1; age <= TLS_SESSIONS_MAX; age++) {
        const struct tls_session *kept =
            &s->kept[(s->next + TLS_SESSIONS_MAX - age) % TLS_SESSIONS_MAX];

        if (kept->session != nullptr && now_s < kept->end_s &&
            bytes_equal(buf_bytes(&kept->key), key) &&
            SSL_SESSION_is_resumable(kept->session) == 1) {
            return kept;
        }
    }
    return nullptr;
}

void tls_sessions_reset(struct tls_sessions *s)
{
    for (size_t i = 0; i < TLS_SESSIONS_MAX; i++) {
        forget(&s->kept[i]);
    }
}
