/* The requests with which the web pages get and end a pass (logins.h). Both go
 * to / with "Accept: " PASS_TYPE, and need no other member.
 *
 * - GET has a user and a password, as HTTP Basic. We check them like any other
 *   password, with the same queue and the same log, and respond with
 *   {"token":PASS}. No other kind of login gets a pass.
 * - DELETE has "Authorization: Bearer PASS". We end the pass, and respond with
 *   204.
 *
 * If we do not accept the header, the status is 401. It is 503 while we cannot
 * tell. */

#ifndef SRC_MODULES_AUTH_PASS_REQUESTS_H
#define SRC_MODULES_AUTH_PASS_REQUESTS_H

#include "src/net/access_gate.h"

#define PASS_TYPE "application/vnd.raftexample.pass+json"

/* If the request is one of these, answer it and return true. `gate` must stay
 * valid until we have responded. */
bool pass_take_request(const struct http_gate *gate, struct http_exchange *x,
                       const struct http_head *head);

#endif /* SRC_MODULES_AUTH_PASS_REQUESTS_H */
