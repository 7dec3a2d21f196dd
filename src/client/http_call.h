/* A blocking HTTP client for commands. It builds on http_exchange.h, which
 * describes the endpoint, the request and the response. */

#ifndef SRC_CLIENT_HTTP_CALL_H
#define SRC_CLIENT_HTTP_CALL_H

#include "src/client/http_exchange.h"
#include "src/client/login.h"

/* Like http_exchange, but log in first if `to` has a login and no token. If the
 * token of that login has expired, we log in again, and repeat the request
 * once. */
MUST_CHECK int http_call(const struct endpoint *to, const struct http_call *c,
                         struct http_answer *out, struct errmsg *em);

/* Return whether the server has responded by refusing the TLS handshake. */
static inline bool http_call_is_tls_alert(int rc)
{
    return rc == ERR_TLS_ALERT || rc == ERR_TLS_ALERT_NO_CERT ||
           rc == ERR_TLS_ALERT_UNKNOWN_CA;
}

#endif /* SRC_CLIENT_HTTP_CALL_H */
