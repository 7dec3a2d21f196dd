/* Answers the request with which `raftexample init` permits a new cluster
 * (proto/init.h). A node with fixed ids calls this from module.c, and a process
 * with --members from src/modules/autopilot. */

#ifndef SRC_MODULES_INIT_REQUEST_H
#define SRC_MODULES_INIT_REQUEST_H

#include "proto/init.h"
#include "src/net/http.h"
#include "src/server/options.h"

/* Return whether a node with these options waits for `raftexample init` before
 * it creates an empty cluster. */
bool init_is_required(const struct options *o);

bool init_is_request(const struct http_head *h);

/* Return the permission that such a request gives. */
enum init_permission init_requested(const struct http_head *h);

/* Respond to such a request, and return whether the caller has to record the
 * permission. `may_be_new` is false if a member is known to have data. `reason`
 * says what the node is waiting for. */
MUST_CHECK bool init_answer(const struct options *o, struct http_exchange *x,
                            const struct http_head *h, bool may_be_new,
                            const char *reason);

#endif /* SRC_MODULES_INIT_REQUEST_H */
