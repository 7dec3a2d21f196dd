/* Detects whether a server is a real etcd, and not one of our nodes.
 *
 * People try our commands on etcd, which has the API under /v3/ but not our
 * HTTP API. Detecting it costs an extra request. So we only check after a
 * failure, or where the answer changes what we do. */

#ifndef SRC_CLIENT_ETCD_DETECTION_H
#define SRC_CLIENT_ETCD_DETECTION_H

#include "src/client/http_call.h"

/* Return whether to->url is a client URL of etcd. Returns false if the server
 * does not respond. */
bool real_etcd_is_at(const struct endpoint *to);

/* Return whether a request failed with `rc` because the server is a real etcd.
 * If the server did not respond at all, we return false without asking, so that
 * the user does not have to wait for it again. */
bool real_etcd_has_refused(const struct endpoint *to, int rc);

#endif /* SRC_CLIENT_ETCD_DETECTION_H */
