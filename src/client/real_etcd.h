/* Recognizes a server that runs etcd itself.
 *
 * People try our commands on etcd. It has the API under /v3/, but not our HTTP
 * API. We only ask after a failure, or where the answer changes what we do, so
 * that ordinary commands need no further request. */

#ifndef SRC_CLIENT_REAL_ETCD_H
#define SRC_CLIENT_REAL_ETCD_H

#include "src/client/http_call.h"

/* Return whether to->url is a client URL of etcd. Returns false if the server
 * does not respond. */
bool real_etcd_is_at(const struct endpoint *to);

/* Return whether a request that failed with `rc` has reached etcd. If the
 * server has not responded, we do not make the user wait for it again. */
bool real_etcd_has_refused(const struct endpoint *to, int rc);

#endif /* SRC_CLIENT_REAL_ETCD_H */
