/* Detects requests for etcd's v2 API and for Consul.
 *
 * Clients of these products take a lock with a conditional write. The condition
 * is in the query of the URL. In this program, the query is a part of the key,
 * so every client would get the lock. */

#ifndef HTTPAPI_FOREIGN_PATHS_H
#define HTTPAPI_FOREIGN_PATHS_H

#include "src/base/common.h"

/* Return whether a PUT or DELETE contains a condition of etcd's v2 API or of
 * Consul. Without a condition, a request for a path such as /v1/kv/a writes an
 * ordinary key. */
bool foreign_api_has_condition(struct bytes target, struct bytes body);

/* Return whether the path belongs to etcd's v2 API or to Consul. */
bool foreign_api_has_path(struct bytes target);

#endif /* HTTPAPI_FOREIGN_PATHS_H */
