/* A blocking HTTP client for commands. It builds on http_exchange.h, which
 * describes the endpoint, the request and the response. */

#ifndef SRC_CLIENT_HTTP_CALL_H
#define SRC_CLIENT_HTTP_CALL_H

#include "src/client/http_exchange.h"
#include "src/client/login.h"

/* Like http_exchange, but log in first if `to` has a login and no token. If the
 * token of that login has expired, we log in again and repeat the request once.
 * If the connection is refused, we try the spare URLs of `to`. */
MUST_CHECK int http_call(const struct endpoint *to, const struct http_call *c,
                         struct http_answer *out, struct errmsg *em);

#endif /* SRC_CLIENT_HTTP_CALL_H */
