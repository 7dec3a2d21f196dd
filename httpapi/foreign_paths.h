/* Recognizes requests that were meant for etcd's v2 API or for Consul, so that
 * we can refuse the dangerous ones.
 *
 * Clients of these products take a lock with a conditional write, and put the
 * condition into the URL's query string. To us, the query string is just part
 * of the key. If we accepted such writes, every client would think that it got
 * the lock. */

#ifndef HTTPAPI_FOREIGN_PATHS_H
#define HTTPAPI_FOREIGN_PATHS_H

#include "src/base/common.h"

/* Return whether a PUT or DELETE carries a condition in the style of etcd's v2
 * API or Consul. If it does not, we treat a path such as /v1/kv/a as an
 * ordinary key. */
bool foreign_api_has_condition(struct bytes target, struct bytes body);

/* Return whether the path belongs to etcd's v2 API or to Consul. */
bool foreign_api_has_path(struct bytes target);

#endif /* HTTPAPI_FOREIGN_PATHS_H */
