/* Tells a client who we take it for. The web pages ask for this with GET / and
 * "Accept: " IDENTITY_TYPE, to show who is logged in, and to notice when a
 * login has ended. We respond with:
 *
 *    {"kind":"user","name":"anna","can_log_in":true}
 *
 * - `kind` is what counts as the client's login: "user", "certificate",
 *   "none", or "token" for that of `raftexample view`.
 * - `name` is empty for "none" and "token".
 * - `can_log_in` is true if we would check a password or a token.
 *
 * If we do not accept the login, or need one, the status is 401, and there is
 * only `kind`. It is 503 while we cannot tell. */

#ifndef SRC_MODULES_AUTH_IDENTITY_H
#define SRC_MODULES_AUTH_IDENTITY_H

#include "src/net/gate.h"

#define IDENTITY_TYPE "application/vnd.raftexample.identity+json"

/* Respond to the request `x`. `gate` must stay valid until we have. */
void identity_answer(const struct http_gate *gate, struct http_exchange *x,
                     const struct http_head *head);

#endif /* SRC_MODULES_AUTH_IDENTITY_H */
